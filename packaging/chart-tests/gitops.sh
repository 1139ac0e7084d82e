# shellcheck shell=bash disable=SC2154 # packaging/test-chart sources this file
# The chart as Flux, Argo CD and a parent chart render it.

mkdir -p "$work/parent/charts"
cp -rL packaging/chart "$work/parent/charts/ringpull"
sed -i 's/^version: .*/version: 1.0.0+0123456789ab/' "$work/parent/charts/ringpull/Chart.yaml"
cat > "$work/parent/Chart.yaml" << YAML
apiVersion: v2
name: parent
version: 1.0.0
dependencies: [{name: ringpull, version: 1.0.0, alias: cache, condition: cache.enabled}]
YAML
chart=$work/parent has cache.enabled=true,global.team=platform 'kind: DaemonSet' 'helm.sh/chart: "cache-1.0.0_0123456789ab"'

renders /etc/k0s/containerd.d/certs.d --api-versions helm.k0sproject.io/v1beta1
renders /etc/containerd/certs.d --api-versions nodemanagement.gke.io/v1alpha1 # sites may rely on it
renders /own --api-versions k3s.cattle.io/v1 --set containerd.hostsDir=/own
! "$helm" template ringpull packaging/chart --api-versions k3s.cattle.io/v1 > /dev/null 2>&1 || fail "K3s is taken for kubeadm"

# Argo CD waits for all Pods of a hook's DaemonSet, unless it has this strategy.
has image.pullFirst=true 'updateStrategy: {type: OnDelete}'
has image.pullFirst=true,startupTaint.enabled=true,startupTaint.key=boot 'kind: Job' '- key: boot'
