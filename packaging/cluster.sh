# shellcheck shell=bash
# A Kubernetes cluster for packaging/test-cluster and packaging/test-node. src/test/lab/kubelab starts it.

say() { printf '\n--- %s (%d s)\n' "$*" $SECONDS; }

not_run() {
  echo "not run: the chart in a cluster, for want of $*"
  [[ ${CI:-} != true ]] || { echo "FAILED: a test that cannot run is a failure in CI" >&2; exit 1; }
  exit 0
}

# Puts Kubernetes and Helm on the PATH. Debian 12's containerd works with Kubernetes up to 1.34.
install_programs() {
  local server helm
  server=$(packaging/program kube-apiserver kubernetes-server=1.34 kubernetes-client=1.34 etcd coredns) &&
    helm=$(packaging/program helm kubernetes-helm) || not_run "Kubernetes and Helm, or micromamba"
  PATH=${server%/*}:${helm%/*}:$PATH
}

lab() { src/test/lab/kubelab "$@"; }
kubectl() { lab kubectl "$@"; }
system() { kubectl --namespace kube-system "$@"; }
events() { kubectl get events --field-selector "involvedObject.name=$1" -o 'jsonpath={.items[*].message}'; }
at_hub() { lab node 0 "$@"; }

fail() {
  printf 'FAILED: %s\n' "$*" >&2
  lab sent /blobs/ >&2 || true
  kubectl get pods --all-namespaces -o wide >&2 || true
  kubectl get events --all-namespaces --field-selector type=Warning 2>&1 | tail -n 20 >&2 || true
  system logs -l app.kubernetes.io/name=ringpull --all-containers --prefix --tail 20 >&2 || true
  exit 1
}

# start_cluster NODES: starts the cluster without its DNS, and ends it when the script ends.
# The disks of these nodes are as full as kubelet's default thresholds keep them.
start_cluster() {
  work=$(mktemp -d)
  export KUBELAB=$work/lab KUBELAB_DNS=0 KUBELAB_FULL=82
  trap 'lab down; rm -rf "$work"' EXIT
  lab up "$1" > /dev/null
  lab node 0 cat /etc/ssl/certs/lab.pem > "$work/ca.crt"
}

# [timeout=SECONDS] until_true WHAT COMMAND...: running and rolled_out read that variable too.
# The default outlasts the two minutes for which kubelet may back off before it mounts or unmounts a volume again.
until_true() {
  local end=$((SECONDS + ${timeout:-240}))
  until "${@:2}" > /dev/null 2>&1; do
    ((SECONDS < end)) || fail "$1"
    sleep 0.5
  done
}

# says TEXT COMMAND...: whether the command's output contains the text.
says() { [[ $("${@:2}" 2>&1) == *"$1"* ]]; }

# same_bytes POD COMMAND [NAMESPACE]: whether the command, run in the Pod, prints the bytes of the standard input.
# It compares hashes, because kubectl exec can drop the end of a long output and still exit with 0 (Kubernetes issue 124571).
same_bytes() {
  local expected actual
  expected=$(sha256sum) &&
    actual=$(kubectl --namespace "${3:-default}" exec "$1" -- sh -o pipefail -c "$2 | sha256sum") &&
    [[ $actual = "$expected" ]]
}

# ringpull NODE ARGUMENT...: runs a command in the chart's Pod on that node.
ringpull() {
  system exec "$(system get pods -l app.kubernetes.io/name=ringpull --field-selector "spec.nodeName=node-$1" -o name)" -- ringpull "${@:2}"
}

# metric NODE NAME: the sum of a metric's series, as an integer.
metric() { lab node "$1" curl -sf http://127.0.0.1:7748/metrics | awk -v name="$2" 'index($1, name) == 1 { sum += $NF } END { printf "%.0f", sum }'; }

# pods NAME IMAGE NODES [SPEC [CONTAINER]]: starts the Pods NAME-NODE. SPEC and CONTAINER are further keys, in YAML.
pods() {
  local node
  for node in $3; do
    echo "--- {apiVersion: v1, kind: Pod, metadata: {name: $1-$node, labels: {app: $1}}, spec: {nodeName: node-$node,
      automountServiceAccountToken: false, containers: [{name: main, image: 'registry.example/$2:1', ${5:-}}], ${4:-}}}" | sed 's/^--- /---\n/'
  done | kubectl create -f - > /dev/null
}

running() { kubectl wait --for=condition=Ready --timeout="${timeout:-240}s" pod -l "app=$1" > /dev/null || fail "the Pods $1 do not start"; }

rolled_out() { system rollout status ds/ringpull --timeout=$((2 * ${timeout:-240}))s > /dev/null || fail "the chart's Pods do not become ready"; }

# sent REPOSITORY: the bytes of blobs that the registry has sent.
sent() { sent_for "/$1/blobs/"; }

# sent_for PATTERN: the bytes that the registry and the object store have sent for the matching paths.
sent_for() { lab sent "$1" | awk '{ sum += $NF } END { printf "%.0f", sum }'; }

# one_copy WHAT BYTES MIB: checks that an origin sent about one copy.
one_copy() {
  local percent=$((100 * $2 / ($3 << 20)))
  echo "$1: the origin sent $percent % of one copy"
  ((percent >= 100 && percent <= 125)) || fail "$1 did not cost one copy"
}
