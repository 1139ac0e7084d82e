# shellcheck shell=bash disable=SC2154 # work and helm are set by test-chart
# The CSI driver's part of the chart.

has csi.enabled=true '!ringpull-pv' '!--limit' 'csi, --probe, --kubelet-dir=/var/lib/kubelet]'
has 'csi.enabled=true,csi.limits.team=200 GiB' '"--limit=team=200 GiB"'
has csi.persistentVolumes=true '!CSIDriver'
has csi.enabled=true,csi.persistentVolumes=true 'name: ringpull-pv' 'volumeLifecycleModes: [Persistent]'
# Installed charts have this object, and the API server refuses an update or a rollback that changes its modes.
[[ $(sed -n '/^kind: CSIDriver/,/^---/p' "$work/rendered" | grep -E '^  (name|volumeLifecycleModes):' | grep -A 1 'name: ringpull$') = *'[Ephemeral]' ]] ||
  fail "the modes of the CSIDriver ringpull have changed"
for wrong in csi.limits.team=200 csi.limits.team=much; do
  ! "$helm" template ringpull packaging/chart --set "$wrong" > "$work/rendered" 2>&1 || fail "$wrong is accepted"
done
