# shellcheck shell=bash disable=SC2154
# Sourced by packaging/test-cluster: signatures are enforced, also during an update of a marked node. It needs Ringpull's image.
# It adds two nodes, with containerd 1.6 and 2, installs a release of its own there, and uninstalls it. The nodes stay.

say "signatures"
verifiers=/var/lib/image-verifier/bin gate=/var/lib/ringpull-signed/gate
PATH=$system_path lab add > "$work/old" &
adding_old=$!
PATH=$containerd2:$PATH lab add > "$work/new" &
adding_new=$!

cosign=$(type -P cosign3 || packaging/program cosign cosign=3)
cosign() { lab node 0 env -C "$work" "HOME=$work" COSIGN_PASSWORD= "$cosign" "$@" > "$work/cosign.log" 2>&1 || fail "$(< "$work/cosign.log")"; }
for image in team/signed team/unsigned system/agent; do lab image $image 1; done
lab image team/slow 8
lab image system/weights 16
cosign generate-key-pair
cosign sign --yes --key cosign.key --use-signing-config=false --tlog-upload=false registry.example/team/{signed,slow}:1
lab node 0 skopeo copy --quiet "docker://registry.example/team/ringpull:$tag" docker://registry.example/team/ringpull:next
system create configmap signing-keys "--from-file=$work/cosign.pub" > /dev/null
wait $adding_old && wait $adding_new || fail "the two nodes do not start"
old=$(sed 's/^node-//' "$work/old") new=$(sed 's/^node-//' "$work/new")

# The manual's values cover Ringpull's own image, which is not signed. The init container holds the next Pod back.
awk '/^## In Kubernetes/ { found = 1 } found && /^```/ { yaml = /yaml/; next } found && yaml; found && /^## [^I]/ { exit }' \
  docs/reference/signatures.md > "$work/policy.yaml"
awk '$0 == "### Karpenter" { found = 1 } found && /^```/ { if (++fences == 4) exit; next } fences == 3' docs/reference/autoscaling.md > "$work/karpenter.yaml"
cat > "$work/signed.yaml" << YAML
image: {repository: registry.example/team/ringpull, tag: "$tag"}
nodeSelector: {signed: "yes"}
state: ${gate%/*}
updateStrategy: {rollingUpdate: {maxUnavailable: 100%}}
verifier: {directory: $verifiers}
startupTaint: {enabled: true, key: example.com/signed, replicas: 1, nodeSelector: {kubernetes.io/hostname: node-1}}
initContainers:
  - name: gate
    image: registry.example/pause:1
    command: [sh, -c, "while test -e /state/gate; do sleep 0.2; done"]
    volumeMounts: [{name: state, mountPath: /state}]
config: {store: {quota: 1 GiB, min_free: 1 GiB}}
YAML
signed_helm() { lab node 0 helm --namespace kube-system "$@" > "$work/helm.log" 2>&1 || fail "$(< "$work/helm.log")"; }
signed_out() { system rollout status ds/ringpull-signed --timeout=240s > /dev/null || fail "the Pods with the verifier do not become ready"; }
kubectl label node "node-$old" "node-$new" signed=yes > /dev/null
kubectl taint node "node-$old" "node-$new" example.com/signed:NoSchedule > /dev/null
signed_helm install ringpull-signed packaging/chart --values="$work"/{policy,karpenter,signed}.yaml --set-file "ca=$work/ca.crt"
signed_out
until_true "the verifier is not installed" lab node "$new" test -x $verifiers/ringpull
taints() { kubectl get node "node-$1" -o 'jsonpath=[{.spec.taints[*].key}]'; }
until_true "a node that enforces the policy keeps the taint" says '[]' taints "$new"
until_true "no event says why containerd 1.6 keeps the taint" says 'runs no verifier' events "node-$old"

pods unsigned team/unsigned "$old $new"
pods signed team/signed "$new"
until_true "no event says why a Pod is refused" \
  says 'the signature policy refuses registry.example/team/unsigned:1: it has no signature' events "unsigned-$new"
running signed
until_true "the mirror is not confirmed" says "mirror  confirmed" ringpull "$new" status
until_true "containerd 1.6 is not reported" says 'containerd 1.6 has requested an image' ringpull "$old" status

say "an image volume" # here, because these nodes always include one with containerd 2
pods modelcar system/weights "$old"
pods weights pause "$new" 'volumes: [{name: model, image: {reference: "registry.example/system/weights:1"}}]' 'volumeMounts: [{name: model, mountPath: /model}]'
running modelcar
running weights
one_copy "an image as a container and as a volume" "$(sent system/weights)" 16
layer=$(lab node 0 skopeo inspect --format '{{index .Layers 1}}' docker://registry.example/system/weights:1)
lab node 0 curl -sSf "https://registry.example/v2/system/weights/blobs/$layer" | tar -xO ./random | same_bytes "weights-$new" 'cat /model/random' ||
  fail "an image volume has other bytes than its image"
kubectl delete pod "modelcar-$old" "weights-$new" --wait=false > /dev/null

say "signatures, while a marked node is updated and switched off during a pull"
holder=$(system get pods -l app.kubernetes.io/name=ringpull-holder --field-selector "spec.nodeName=node-$new" -o name)
system wait --for=condition=Ready --timeout=120s "$holder" > /dev/null || fail "the holder does not start"
kubectl taint node "node-$new" karpenter.sh/disrupted:NoSchedule > /dev/null
lab node "$new" touch $gate
pods slow team/slow "$new"
until_true "the slow pull does not start" says Pulling events "slow-$new"
signed_helm upgrade ringpull-signed packaging/chart --reuse-values --set image.tag=next,containerd.bypass=true
until_true "the next Pod does not wait" says 'next running' system get pods -l app.kubernetes.io/instance=ringpull-signed \
  --field-selector "spec.nodeName=node-$new" \
  -o 'go-template={{range .items}}{{(index .spec.containers 0).image}}{{range .status.initContainerStatuses}}{{if .state.running}} running{{end}}{{end}}{{end}}'
pods meanwhile team/unsigned "$new"
pods agent system/agent "$new"
until_true "no event says why a Pod is refused during the update" says 'until Ringpull runs on this node again' events "meanwhile-$new"
running agent
lab node "$new" rm $gate
signed_out
running slow
digest=$(lab node 0 skopeo inspect --format '{{.Digest}}' docker://registry.example/team/unsigned:1)
says 'it has no signature' lab node "$new" $verifiers/ringpull -name registry.example/team/unsigned:1 -digest "$digest" ||
  fail "the verifier does not reach a daemon with containerd.bypass"
[[ $(taints "$old") = '[example.com/signed]' ]] || fail "a node that enforces nothing has lost the taint"
[[ $(kubectl get pod "unsigned-$new" "meanwhile-$new" -o 'jsonpath={.items[*].status.phase}') = 'Pending Pending' ]] || fail "an unsigned Pod has started"
only_switched_off() { says containerd.bypass ringpull "$new" status && [[ $(ringpull "$new" status | grep -c '^  - ') = 1 ]]; }
until_true "the switch is not the only problem after the update" only_switched_off
says 'unchecked pulls cleared: 1' ringpull "$old" setup containerd --clear-unchecked || fail "the pull of containerd 1.6 was not counted"

say "the holder delays the removal of the marked node"
# Karpenter evicts the Pods that do not tolerate its taint, and terminates the node when they are gone.
[[ $(system get pods -l app.kubernetes.io/instance=ringpull-signed --field-selector "spec.nodeName=node-$new" -o 'jsonpath={range .items[*]}pod/{.metadata.name} {.spec.tolerations[*].key}{"\n"}{end}' |
  grep -v karpenter.sh/disrupted | cut -d ' ' -f 1) = "$holder" ]] || fail "Karpenter would not wait for the holder alone"
lab image system/late 1
layer=$(lab node 0 skopeo inspect --format '{{index .Layers 1}}' docker://registry.example/system/late:1)
lab node "$new" curl -sSf -o /dev/null "http://127.0.0.2:330/v2/system/late/blobs/$layer?ns=registry.example"
has_layer() { lab node "$1" test -f "${gate%/*}/blobs/${layer/://}"; }
until_true "the marked node does not store a layer" has_layer "$new"
! has_layer "$old" || fail "the layer has a second copy before the eviction"
system delete "$holder" --timeout=120s > /dev/null || fail "the holder does not end"
has_layer "$old" || fail "the holder has ended before the handover"

say "signatures, without a Pod and after uninstalling"
kubectl delete pod -l 'app in (unsigned, meanwhile, signed, agent, slow)' --wait=false > /dev/null
kubectl label node "node-$new" signed- > /dev/null
until_true "the kubelet keeps the Pod's volume" lab node "$new" bash -c '! compgen -G "/var/lib/kubelet/pods/*/volumes/*/ringpull-verifier"'
# Two minutes later.
lab node "$new" sed -i 's/ .*/ -120/' "${verifiers%/*}/ringpull-seen"
pods orphan team/unsigned "$new"
until_true "a node without a Pod does not refuse an unsigned image" says 'until Ringpull runs on this node again' events "orphan-$new"
kubectl delete pod "orphan-$new" --wait=false > /dev/null
[[ $(system get endpointslices -l kubernetes.io/service-name=ringpull-signed-verifier -o 'jsonpath={.items[*].addressType}:{..addresses}') = IPv4: ]] ||
  fail "the verifier's Service has endpoints, or no EndpointSlice"
refuses() { says 'until Ringpull runs' lab node "$new" $verifiers/ringpull -name registry.example/team/unsigned:1 -digest "$layer"; }
refuses && refuses || fail "kube-proxy's late refusal is taken for an uninstallation"
# With these routes, connect() fails at once, as it does with Cilium and with Calico's eBPF mode.
service=$(system get service ringpull-signed-verifier -o 'jsonpath={.spec.clusterIP}')
for route in unreachable prohibit; do
  lab node "$new" ip route add $route "$service"
  refuses || fail "a route of the type $route is taken for an uninstallation"
  lab node "$new" ip route del $route "$service"
done
signed_helm uninstall ringpull-signed
kubectl taint node "node-$old" example.com/signed- > /dev/null
pods freed team/unsigned "$new"
running freed
lab node "$new" test ! -e $verifiers/ringpull || fail "the verifier has not removed itself"
kubectl delete pod "freed-$new" --wait=false > /dev/null
