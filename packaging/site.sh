# shellcheck shell=bash disable=SC2154 # some variables are packaging/test's
# The last part of packaging/test: three clean nodes, and a registry with a private address and a CA of its own. The README's two
# commands must lead to one copy from the registry, and status must then tell the truth.

registry=registry.site:5000 bytes=50000000
certs=/etc/containerd/certs.d/$registry
declare -A pid_of

# on NAME COMMAND...
on() { machine=${pid_of[$1]} in_machine "${@:2}"; }

# on_all FUNCTION: calls it for all nodes at once, with the node's name.
on_all() {
  local -A job
  for node in node-{1,2,3}; do
    "$1" "$node" > "$work/$node.out" 2>&1 < /dev/null &
    job[$node]=$!
  done
  for node in node-{1,2,3}; do
    wait "${job[$node]}" || { cat "$work/$node.out"; machine=${pid_of[$node]} fail "$1 on $node"; }
  done
}

# cri_pull NODE IMAGE: pulls as the kubelet does.
cri_pull() { on "$1" /shared/cri /run/containerd/containerd.sock ImageService PullImage <<< "{\"image\": {\"image\": \"$2\"}}" > /dev/null; }

# The bridge counts only what the registry's own machine sends.
sent() { on registry cat /proc/net/dev | awk '$1 == "br0:" { print $10 }'; }

say "a site: three nodes and a private registry"
cp "$(packaging/cri/build)" "$work/shared/"
boot registry
pid_of[registry]=$machine
in_machine sh -ec 'systemctl stop docker-registry; ip link add br0 type bridge; ip address add 10.77.0.9/24 dev br0; ip link set br0 up'
# With setsid, the registry has a scheduler group of its own, like each node.
in_machine setsid --wait bash /shared/tls-registry.sh /shared/site 10.77.0.9 $bytes
in_machine CURL_CA_BUNDLE=/shared/site/ca.crt REGISTRY=https://10.77.0.9:5000 bash /shared/image.sh team/early 5000000 > "$work/early"
for number in 1 2 3; do
  boot node-$number
  pid_of[node-$number]=$machine
  nsenter --target "${pid_of[registry]}" --net ip link add port$number master br0 up type veth peer name eth0 netns "$machine"
  in_machine sh -ec "hostname node-$number; ip address add 10.77.0.$number/24 dev eth0; ip link set eth0 up; mkdir -p $certs; cp /shared/site/ca.crt $certs/"
  printf '10.77.0.%s\n' '1 node-1' '2 node-2' '3 node-3' '9 registry.site' | in_machine tee -a /etc/hosts > /dev/null
done
# The three usual ways to trust a registry: only its CA, a hosts.toml that names the CA, and one with a host table too.
printf 'server = "https://%s"\nca = "ca.crt"\n' $registry | on node-2 tee $certs/hosts.toml > /dev/null
printf 'server = "https://%s"\n\n[host."https://%s"]\n  ca = "%s/ca.crt"\n' $registry $registry $certs | on node-3 tee $certs/hosts.toml > /dev/null
checksums() { on "$1" find /etc/containerd -type f -exec sha256sum {} + | sort; }
original=$(checksums node-3)
on node-1 ctr -n k8s.io images pull --hosts-dir /etc/containerd/certs.d $registry/team/early:1 > /dev/null

say "the two commands"
installation() { on "$1" apt install -qq -y "/shared/$deb"; }
on_all installation
on node-1 ringpull secret --file /shared/ring.secret
for node in node-{1,2,3}; do
  machine=${pid_of[$node]}
  options=(--unpack)
  [[ $node != node-1 ]] || options=() # it follows the advice of join later
  in_machine ringpull join node-1 node-2 --secret-file /shared/ring.secret "${options[@]}" > "$work/$node.join" || { cat "$work/$node.join"; fail "$node does not join"; }
done
root_services() { on "$1" systemctl is-active ringpull-unpacker ringpull-helper | xargs || true; }
[[ $(root_services node-1) = 'inactive inactive' ]] || fail "join has started a root service without --unpack"
[[ $(root_services node-3) = 'active active' ]] || fail "join --unpack has not started the root services"
[[ $(on node-2 stat -c %U:%a /etc/ringpull/secret) = ringpull:600 ]] || fail "others than the daemon can read the secret"
sees_all() { on "$1" curl -sf 127.0.0.1:7748/metrics | grep -x 'ringpull_members_eligible 3.0'; }
for node in node-{1,2,3}; do eventually "$node does not see all nodes" sees_all "$node"; done

say "one copy"
# All nodes share one disk. If it stalls while it writes the installations, leases are revoked and the registry sends their bytes again.
sync --file-system "$work"
before=$(sent)
pulling() { cri_pull "$1" $registry/team/image:1; }
on_all pulling
percent=$((($(sent) - before) * 100 / bytes))
echo "the registry sent $percent % of one image to three nodes"
if ((percent < 100 || percent >= 115)); then
  for node in node-{1,2,3}; do on "$node" sh -c "hostname; ringpull trace $registry/team/image:1; journalctl -n 10 -u ringpull" || true; done
  grep . /proc/pressure/* || true
  fail "the registry did not send one copy"
fi
healthy() { on "$1" ringpull status; }
on_all healthy

say "status tells the truth"
machine=${pid_of[node-3]}
# reports KIND TEXT: status and the log show this problem and no other, and /readyz and the metric show its kind.
reports() {
  eventually "/readyz misses: $2" has_problem "$1"
  in_machine ringpull status > "$work/status.log" && fail "status misses: $2"
  [[ $(grep -c '^  - ' "$work/status.log") = 1 && $(< "$work/status.log") == *"$2"* ]] || { cat "$work/status.log"; fail "status for: $2"; }
  in_machine curl -sf 127.0.0.1:7748/readyz | grep -F "problem: $1 (" || fail "/readyz misses: $2"
  in_machine curl -sf 127.0.0.1:7748/metrics | grep -Fx "ringpull_problems{kind=\"$1\"} 1.0" > /dev/null || fail "the metric misses: $2"
  eventually "the log misses: $2" logged_once "$2"
}
has_problem() { [[ $(in_machine curl -sf 127.0.0.1:7748/readyz) == *"problem: $1 "* ]]; }
# Only the running daemon counts. An earlier one may have noticed that join had edited its configuration.
logged_once() { [[ $(in_machine journalctl "_PID=$(in_machine systemctl show -P MainPID ringpull)" | grep WARN | grep -cF "$1") = 1 ]]; }
in_machine sed -i 's/^#tag_stale_max = .*/tag_stale_max = "1 h"/' /etc/ringpull/ringpull.toml
reports config 'ringpull.toml was edited'
in_machine systemctl restart ringpull
eventually "node-3 does not return to the ring" sees_all node-3
in_machine ringpull status > "$work/status.log" && ! grep setup "$work/status.log" || { cat "$work/status.log"; fail "a false alarm after a restart"; }
in_machine rm /etc/containerd/certs.d/_default/hosts.toml
reports client '_default/hosts.toml was deleted'
in_machine ringpull setup containerd > "$work/setup.log" || { cat "$work/setup.log"; fail "setup containerd"; }
in_machine sh -ec 'mkdir /etc/containerd/certs.d/quay.example; echo "server = \"https://quay.example\"" > /etc/containerd/certs.d/quay.example/hosts.toml'
reports client 'setup containerd --force quay.example'
logged_once '_default/hosts.toml was deleted' || fail "the log repeats a problem"
# The daemon cannot read this directory, whose settings may name a cache. Root can.
in_machine chmod 700 /etc/containerd/certs.d/quay.example
in_machine touch /etc/containerd/certs.d
eventually "the daemon misses an unreadable directory" logged_once 'cannot read the settings in /etc/containerd/certs.d/quay.example'
[[ $(in_machine ringpull status || true) == *quay.example* ]] || fail "root's status misses a bypass"
in_machine rm -r /etc/containerd/certs.d/quay.example

say "leave"
in_machine ringpull leave || fail "node-3 does not leave"
[[ $(root_services node-3) = 'inactive inactive' ]] || fail "leave has not stopped the root services"
in_machine grep -r ringpull /etc/containerd && fail "containerd's configuration still mentions Ringpull"
[[ $(checksums node-3) = "$original" ]] || { diff <(echo "$original") <(checksums node-3); fail "containerd's configuration was not restored"; }

say "images that containerd had before"
machine=${pid_of[node-1]}
advice=$(grep -o 'systemctl enable --now .*' "$work/node-1.join") || fail "join does not say how to share containerd's images"
in_machine sh -c "$advice" 2> /dev/null
is_shared() { on node-2 ringpull holders --json "$(< "$work/early")" | grep node-1; }
eventually "the advice of join does not share containerd's image" is_shared
before=$(sent)
cri_pull node-2 $registry/team/early:1
(($(sent) - before < 1000000)) || fail "the registry sent an image that node-1 has"
