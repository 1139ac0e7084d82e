# shellcheck shell=bash disable=SC2154 # packaging/test-chart sources this file
# The two releases for a mixed cluster, with the values that the manual gives.

for release in ringpull ringpull-rdma; do
  sed -n "/^# $release.yaml/,/^\`/p" docs/reference/rdma.md | sed '$d' > "$work/$release.yaml"
  "$helm" template $release packaging/chart --namespace ringpull --set csi.enabled=true --values "$work/$release.yaml" > "$work/$release.rendered"
done
for line in '"key":"example.com/rdma","operator":"NotIn"' 'clusterIP: None' 'secretName: ringpull,'; do
  grep -qF "$line" "$work/ringpull.rendered" || fail "the release for nodes without RDMA lacks $line"
done
if grep -E 'rdma/hca|rdma = ' "$work/ringpull.rendered"; then fail "the release for nodes without RDMA needs an adapter"; fi
for line in 'example.com/rdma: "true"' 'rdma/hca_shared_devices_a: 1' 'secretName: ringpull,' 'ringpull.ringpull.svc' \
  'rdma_traffic_class = 32' 'dnsPolicy: ClusterFirstWithHostNet'; do
  grep -qF "$line" "$work/ringpull-rdma.rendered" || fail "the release for nodes with RDMA lacks $line"
done
twice=$(awk '/^kind:/ { kind = $2 } /^  name:/ { print kind, $2 }' "$work"/ringpull{,-rdma}.rendered | sort | uniq -d)
[[ -z $twice ]] || fail "both releases of a mixed cluster create $twice"
