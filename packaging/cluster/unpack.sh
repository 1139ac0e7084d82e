# shellcheck shell=bash
# Pods run from snapshots that Ringpull has made, for a public and a private image. Needs update_chart, and Pods of the chart
# on node-1 and node-2. Leaves only the Secret unpack-login.

say "unpacking"
unpacked() { metric 2 'ringpull_unpack_layers_total{result="unpacked"}'; }
no_lease() { ! says ringpull-unpack lab node 2 ctr -n k8s.io leases ls -q; }
token=$(lab node 0 curl -sSfu kube:secret https://registry.example/token | sed 's/.*"token": *"\([^"]*\)".*/\1/')
registry() { lab node 0 curl -sSf -H "Authorization: Bearer $token" "https://registry.example/v2/$1" "${@:2}"; }
digests() { registry "$1/manifests/1" -H 'Accept: application/vnd.oci.image.manifest.v1+json' | grep -o 'sha256:[0-9a-f]*'; }
last_layer() { digests "$1" | tail -n 1; }
for node in 1 2; do
  [[ $(lab node $node df --output=pcent /var/lib) == *8[2-4]% ]] || fail "the disk of node $node is not 82 to 84 % full"
  pod=$(system get pods -l app.kubernetes.io/name=ringpull --field-selector spec.nodeName=node-$node -o name)
  until_true "the unpacker does not start" says 'ready: ' system logs "$pod" -c unpacker
done
lab image private/ahead 8
kubectl label node node-1 gpu=private > /dev/null # it prefetches while node-2 is tested
kubectl create secret docker-registry unpack-login --docker-server=registry.example --docker-username=kube --docker-password=secret > /dev/null
for repository in team private; do
  lab image $repository/unpacked 50
  before=$(unpacked)
  pods "unpacked-$repository" $repository/unpacked 2 'imagePullSecrets: [{name: unpack-login}]'
  running "unpacked-$repository"
  layer=$(last_layer $repository/unpacked)
  (($(unpacked) > before)) || { ringpull 2 trace "$layer" >&2; fail "Ringpull has not unpacked the $repository image"; }
  # Ringpull writes the layer into the content store later, but without the label that containerd's own extraction sets.
  ! lab node 2 ctr -n k8s.io content ls | grep "^$layer.*containerd.io/uncompressed" || fail "containerd has downloaded a layer that was unpacked"
  registry "$repository/unpacked/blobs/$layer" | tar -xO ./random | same_bytes "unpacked-$repository-2" 'cat /random' ||
    fail "a Pod reads other bytes than its image has"
done
until_true "the unpacker keeps a lease" no_lease

say "a private image is prefetched and unpacked"
# A snapshot is named by its chain ID.
chain=
config=$(digests private/ahead | sed -n 1p)
diffs=$(registry "private/ahead/blobs/$config" | grep -o 'sha256:[0-9a-f]*')
for diff in $diffs; do
  if [[ -z $chain ]]; then chain=$diff; else chain=sha256:$(printf '%s %s' "$chain" "$diff" | sha256sum | cut -d ' ' -f 1); fi
done
until_true "the private image is not prefetched and unpacked" lab node 1 ctr -n k8s.io snapshots info "$chain"
before=$(sent private/ahead)
# This Pod comes first, because kubelet gives an image that it has pulled to every Pod with the default imagePullPolicy.
pods stranger private/ahead 1
until_true "a Pod without the pull secret is not refused" says ErrImagePull events stranger-1
[[ $(kubectl get pod stranger-1 -o 'jsonpath={.status.phase}') = Pending ]] || fail "a Pod without the pull secret has started"
kubectl delete pod stranger-1 --wait=false > /dev/null
pods owner private/ahead 1 'imagePullSecrets: [{name: unpack-login}]'
running owner
(($(sent private/ahead) - before < 1 << 20)) || fail "a prefetched image came from the registry again"
! says "$(last_layer private/ahead)" lab node 1 ctr -n k8s.io content ls -q || fail "containerd has downloaded a layer that was unpacked"
ringpull 2 pull --everywhere registry.example/private/ahead:1 > /dev/null || fail "a rollout from the Pod does not use prefetchPullSecret"
kubectl label node node-1 gpu- > /dev/null
kubectl delete pod owner-1 unpacked-team-2 unpacked-private-2 --wait=false > /dev/null
