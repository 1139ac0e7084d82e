# shellcheck shell=bash disable=SC2154 # work and helm are set by test-chart
# The CSI driver's part of the chart.

has csi.enabled=true '!ringpull-pv' '!--limit' '!--publish' '!csi-sockets' 'mountPath: /run/ringpull-csi}' 'csi, --probe, --kubelet-dir=/var/lib/kubelet]'
has 'csi.enabled=true,csi.limits.team=200 GiB' '"--limit=team=200 GiB"'
has 'csi.enabled=true,csi.publish.team={acme/canary,envs/*},csi.publishLimits.team.size=1 TiB,csi.publishLimits.team.names=20' \
  '"--publish=team=acme/canary"' '"--publish=team=envs/*"' '"--publish-limit=team.size=1 TiB"' '"--publish-limit=team.names=20"' \
  '/run/ringpull-csi, mountPropagation: Bidirectional' '/run/ringpull-csi/sockets, mountPropagation: HostToContainer'
has 'csi.publish.team={acme/canary}' '!csi-sockets'
has csi.persistentVolumes=true '!CSIDriver'
has csi.enabled=true,csi.persistentVolumes=true 'name: ringpull-pv' 'volumeLifecycleModes: [Persistent]'
# Installed charts have this object, and the API server refuses an update or a rollback that changes its modes.
[[ $(sed -n '/^kind: CSIDriver/,/^---/p' "$work/rendered" | grep -E '^  (name|volumeLifecycleModes):' | grep -A 1 'name: ringpull$') = *'[Ephemeral]' ]] ||
  fail "the modes of the CSIDriver ringpull have changed"
for wrong in csi.limits.team=200 csi.limits.team=much 'csi.publish.team={*/canary}' 'csi.publish.team={hf://a/b}' csi.publishLimits.team.keep=0; do
  ! "$helm" template ringpull packaging/chart --set "$wrong" > "$work/rendered" 2>&1 || fail "$wrong is accepted"
done
