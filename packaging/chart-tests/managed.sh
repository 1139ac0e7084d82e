# shellcheck shell=bash disable=SC2154 # packaging/test-chart sources this file
# Nodes that run no DaemonSet, and GKE's quota.

has 'image.pullFirst=true,drain.onCordon=true,drain.karpenter=true,tolerations=null,affinity=null'
[[ $(grep -c 'affinity: .*"fargate".*"virtual-kubelet"' "$work/rendered") = $(grep -cE '^kind: (DaemonSet|Job)' "$work/rendered") ]] ||
  fail "a DaemonSet or a Job selects virtual nodes"

# Terms are alternatives, so each needs the rules. An empty one selects no node, and must stay empty.
cat > "$work/affinity.yaml" << YAML
affinity:
  nodeAffinity:
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 7, preference: {}}]
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        - matchExpressions: [{key: gpu, operator: Exists}]
        - matchFields: [{key: metadata.name, operator: In, values: [login]}]
        - {}
YAML
affinity=$("$helm" template ringpull packaging/chart --values "$work/affinity.yaml" | grep ' affinity: ')
[[ $affinity = *'"weight":7'*'"gpu"'*fargate*matchExpressions*fargate*'["login"]}]},{}]'* ]] || fail "the value affinity is not kept: $affinity"

has distribution=gke 'kind: ResourceQuota' 'values: [system-node-critical]'
has distribution=gke,priorityClassName=own '!ResourceQuota'
has distribution=eks '!ResourceQuota'
[[ $("$helm" template ringpull packaging/chart --namespace kube-system --set distribution=gke) != *ResourceQuota* ]] || fail "kube-system gets a second quota"
