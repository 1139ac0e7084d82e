# shellcheck shell=bash disable=SC2154 # work and tag are set by test-cluster
# A Job in the restricted profile publishes from node 3, with the example of docs/guide/kubernetes.md. Needs its values of csi.publish.

training() { kubectl --namespace training "$@"; }

start_publishing() {
  say "a Job without root publishes"
  kubectl create namespace training > /dev/null
  kubectl label namespace training pod-security.kubernetes.io/enforce=restricted > /dev/null
  until_true "the namespace gets no service account" training get serviceaccount default
  example=2 manual 'Publish from a Pod' | sed "s/\$TAG/$tag/; s|team/trainer|pause|; s|^\( *\)restartPolicy: Never|&\n\1nodeName: node-3|
    s|\[python, .*|[sh, -c, 'seq 500000 > /out/weights']|" > "$work/train.yaml"
  kubectl create -f "$work/train.yaml" > /dev/null
  # This one waits through the updates, in place of a long training.
  sed 's/name: train}/name: long}/; s/node-3/node-1/; s/args: .*/args: [--on-stop]/' "$work/train.yaml" | kubectl create -f - > /dev/null
  pods stranger pause 1 'volumes: [{name: ringpull, csi: {driver: ringpull, volumeAttributes: {publish: "true"}}}]' \
    'volumeMounts: [{name: ringpull, mountPath: /run/ringpull}]'
  training wait --for=condition=Complete --timeout=180s job/train > /dev/null ||
    fail "the Job does not publish: $(training logs -l job-name=train 2>&1)"
  until_true "another namespace is not refused" says csi.publish events stranger-1
  [[ $(kubectl get pod stranger-1 -o 'jsonpath={.status.phase}') = Pending ]] || fail "a Pod of another namespace has a socket"
  kubectl delete pod stranger-1 --wait=false > /dev/null
  versions=$(ringpull 1 ls --everywhere --json ring://acme/canary)
  jq -e '.entries[0].pinned_nodes == 2 and (.versions[0].pod | startswith("training/train-"))' <<< "$versions" > /dev/null ||
    fail "the version lacks its second copy, or its Pod: $versions"
}

# Called when the daemons and the drivers have restarted, and node 3 has left the ring.
finish_publishing() {
  say "a Deployment loads the checkpoint without the trainer's node"
  kubectl create -f - > /dev/null << YAML
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: canary}, spec: {selector: {matchLabels: {app: canary}}, template: {
  metadata: {labels: {app: canary}}, spec: {nodeName: node-1, automountServiceAccountToken: false,
    containers: [{name: main, image: "registry.example/pause:1", volumeMounts: [{name: model, mountPath: /model}]}],
    volumes: [{name: model, csi: {driver: ringpull, readOnly: true, volumeAttributes: {source: "ring://acme/canary"}}}]}}}}
YAML
  says 'may not publish' training exec job/long -c publish -- ringpull add /out --name acme/policy ||
    fail "after the updates, a Pod's socket does not refuse another name"
  kubectl rollout status --timeout=120s deployment/canary > /dev/null || fail "the Deployment does not get the checkpoint"
  seq 500000 | same_bytes deployment/canary 'cat /model/weights' || fail "the Deployment reads other bytes"
  until_true "ls does not name the Pod" says 'of Pod default/canary-' ringpull 2 ls --mounts --everywhere ring://acme/canary
  kubectl delete deployment canary --wait=false > /dev/null
  training delete job long --cascade=foreground --timeout=60s > /dev/null || fail "a Pod with a socket does not end"
  ! lab node 1 grep -F ringpull-publish /proc/1/mountinfo || fail "a socket is still mounted after its Pod has ended"
}
