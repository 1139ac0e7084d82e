# shellcheck shell=bash disable=SC2154
# Sourced by packaging/test-cluster: signatures are enforced, also during an update. It needs Ringpull's image in the registry, and no
# Pod of the chart on node 3. It installs a release of its own there and on a new node with containerd 2, and uninstalls it. The new
# node stays. Run it last, because the first release's nodes may still contact node 3, and report its other secret.

say "signatures"
verifiers=/var/lib/image-verifier/bin gate=/var/lib/ringpull-signed/gate
# The hosts share /opt with this machine, so containerd gets another directory.
bin_dir="[plugins.'io.containerd.image-verifier.v1.bindir']"$'\n'"bin_dir = '$verifiers'"
lab node 3 tee -a /etc/containerd/config.toml <<< "$bin_dir" > /dev/null
containerd2=$(.ci/containerd)
mkdir "$work/containerd2"
cat > "$work/containerd2/containerd" << SH
#!/bin/bash
grep -q $verifiers /etc/containerd/config.toml || echo "$bin_dir" >> /etc/containerd/config.toml
exec $containerd2/containerd "\$@"
SH
chmod +x "$work/containerd2/containerd"
PATH=$work/containerd2:$containerd2:$PATH lab add > "$work/added" &
adding=$!

cosign=$(type -P cosign3 || packaging/program cosign cosign=3)
cosign() { lab node 0 env -C "$work" "HOME=$work" COSIGN_PASSWORD= "$cosign" "$@" > "$work/cosign.log" 2>&1 || fail "$(< "$work/cosign.log")"; }
for image in team/signed team/unsigned system/agent; do lab image $image 1; done
cosign generate-key-pair
cosign sign --yes --key cosign.key --use-signing-config=false --tlog-upload=false registry.example/team/signed:1
lab node 0 skopeo copy --quiet "docker://registry.example/team/ringpull:$tag" docker://registry.example/team/ringpull:next
system create configmap signing-keys "--from-file=$work/cosign.pub" > /dev/null
wait $adding || fail "the node with containerd 2 does not start"
new=$(sed 's/^node-//' "$work/added")

# The manual's values cover Ringpull's own image, which is not signed. The init container holds the next Pod back.
awk '/^## In Kubernetes/ { found = 1 } found && /^```/ { yaml = /yaml/; next } found && yaml; found && /^## [^I]/ { exit }' \
  docs/signatures.md > "$work/policy.yaml"
cat > "$work/signed.yaml" << YAML
image: {repository: registry.example/team/ringpull, tag: "$tag"}
nodeSelector: {signed: "yes"}
state: ${gate%/*}
updateStrategy: {rollingUpdate: {maxUnavailable: 100%}}
verifier: {directory: $verifiers}
initContainers:
  - name: gate
    image: registry.example/pause:1
    command: [sh, -c, "while test -e /state/gate; do sleep 0.2; done"]
    volumeMounts: [{name: state, mountPath: /state}]
config: {store: {quota: 1 GiB, min_free: 1 GiB}}
YAML
signed_helm() { lab node 0 helm --namespace kube-system "$@" > "$work/helm.log" 2>&1 || fail "$(< "$work/helm.log")"; }
signed_out() { system rollout status ds/ringpull-signed --timeout=240s > /dev/null || fail "the Pods with the verifier do not become ready"; }
kubectl label node node-3 "node-$new" signed=yes > /dev/null
signed_helm install ringpull-signed packaging/chart --values "$work/policy.yaml" --values "$work/signed.yaml" --set-file "ca=$work/ca.crt"
signed_out
until_true "the verifier is not installed" lab node "$new" test -x $verifiers/ringpull

pods unsigned team/unsigned "3 $new"
pods signed team/signed "$new"
until_true "no event says why a Pod is refused" \
  says 'the signature policy refuses registry.example/team/unsigned:1: it has no signature' events "unsigned-$new"
running signed
until_true "containerd 1.6 is not reported" says 'containerd 1.6 has requested an image' ringpull 3 status

say "signatures, while the daemon is updated"
lab node "$new" touch $gate
signed_helm upgrade ringpull-signed packaging/chart --reuse-values --set image.tag=next
until_true "the next Pod does not wait" says 'next running' system get pods -l app.kubernetes.io/instance=ringpull-signed \
  --field-selector "spec.nodeName=node-$new" \
  -o 'go-template={{range .items}}{{(index .spec.containers 0).image}}{{range .status.initContainerStatuses}}{{if .state.running}} running{{end}}{{end}}{{end}}'
pods meanwhile team/unsigned "$new"
pods agent system/agent "$new"
until_true "no event says why a Pod is refused during the update" says 'until Ringpull runs on this node again' events "meanwhile-$new"
running agent
lab node "$new" rm $gate
signed_out
[[ $(kubectl get pod "unsigned-$new" "meanwhile-$new" -o 'jsonpath={.items[*].status.phase}') = 'Pending Pending' ]] || fail "an unsigned Pod has started"
until_true "status reports a problem after the update" ringpull "$new" status
says 'unchecked pulls cleared: 1' ringpull 3 setup containerd --clear-unchecked || fail "the pull of containerd 1.6 was not counted"

say "signatures, after uninstalling"
kubectl delete pod -l 'app in (unsigned, meanwhile, signed, agent)' --wait=false > /dev/null
signed_helm uninstall ringpull-signed
until_true "the kubelet keeps the Pod's volume" lab node "$new" bash -c '! compgen -G "/var/lib/kubelet/pods/*/volumes/*/ringpull-verifier"'
# Two minutes later.
lab node "$new" sed -i 's/ .*/ -120/' "${verifiers%/*}/ringpull-seen"
pods freed team/unsigned "$new"
running freed
lab node "$new" test ! -e $verifiers/ringpull || fail "the verifier has not removed itself"
kubectl delete pod "freed-$new" --wait=false > /dev/null
