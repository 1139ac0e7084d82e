# shellcheck shell=bash disable=SC2154
# Sourced by packaging/test-chart: the image verifier.

policy='config.policy[0].images={registry.example/*}'
has '' '!verifier'
has "$policy" '- --verifier=off' '!hostPath: {path: /bin}'
has verifier.enabled=true '- --verifier=allow' '--kubelet-dir=/var/lib/kubelet"' '"--image=localhost/ringpull:' \
  'path: "/opt/containerd/image-verifier",' '{name: ringpull-verifier, emptyDir: {}}' '!verifier-config' \
  '(RINGPULL_VERIFIER_SERVICE_HOST)/7746'
has 'verifier.enabled=true,verifier.whenDown=refuse,verifier.exempt={cni.example/agent},distribution=k3s' '- --verifier=refuse' \
  '"--exempt=cni.example/agent"' 'path: /var/lib/rancher/k3s/agent/etc/containerd,'
has verifier.enabled=true,containerd.manage=false 'name: verifier-config, mountPath: /etc/containerd,'
has "verifier.enabled=true,distribution=talos,$policy" '- --verifier=off' '!verifier-files'
has verifier.enabled=true,distribution=gke,verifier.directory=/home/kubernetes/verifier/bin 'path: "/home/kubernetes/verifier",'
[[ $("$helm" template ringpull packaging/chart --set verifier.enabled=true --kube-version v1.33.1-gke.1 2>&1) = *'set verifier.directory'* ]] ||
  fail "a directory under /opt is accepted on GKE"
for wrong in 'config.policy.images={*}' 'config.policy[0].image={*}' \
  verifier.whenDown=deny 'verifier.exempt={cni.example/agent:1}' 'verifier.exempt={cni.example/*}' verifier.directory=/opt/bin; do
  ! "$helm" template ringpull packaging/chart --set "$wrong" > "$work/rendered" 2>&1 || fail "$wrong is accepted"
done

# "helm template" leaves out the notes, so a copy of the chart has them in an object.
cp -r packaging/chart "$work/notes"
{ echo '{{- define "notes" }}' && cat packaging/chart/templates/NOTES.txt && echo '{{ end }}'; } > "$work/notes/templates/_notes.tpl"
echo '{kind: Notes, text: {{ include "notes" . | toJson }}}' > "$work/notes/templates/notes.yaml"
chart=$work/notes has "$policy" 'Set verifier.enabled=true'
chart=$work/notes has "$policy,config.policy[0].mode=warn,config.policy[1].models={hf://team/*}" '!WARNING'
chart=$work/notes has "$policy,verifier.enabled=true" '!WARNING' 'containerd 2.1 or newer' 'set verifier.whenDown=refuse'
chart=$work/notes has "$policy,verifier.enabled=true,distribution=eks" 'WARNING: EKS sets discard_unpacked_layers' 'config_path = '
chart=$work/notes has "$policy,verifier.enabled=true,distribution=talos" 'WARNING' 'needs bash'
chart=$work/notes has containerd.bypass=true,distribution=gke 'set containerd.bypass=false' '!Add the mirror' '!still checks'
chart=$work/notes has containerd.bypass=true,verifier.enabled=true 'The verifier still checks'
