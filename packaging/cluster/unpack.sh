# shellcheck shell=bash
# Pods run from snapshots that Ringpull has made, for a public and a private image. Needs containerd.unpack=true, and a Pod of the
# chart on node-2. Leaves only the Secret unpack-login.

say "unpacking"
unpacked() { metric 2 'ringpull_unpack_layers_total{result="unpacked"}'; }
no_lease() { ! says ringpull-unpack lab node 2 ctr -n k8s.io leases ls -q; }
kubectl create secret docker-registry unpack-login --docker-server=registry.example --docker-username=kube --docker-password=secret > /dev/null
for repository in team private; do
  lab image $repository/unpacked 50
  before=$(unpacked)
  pods "unpacked-$repository" $repository/unpacked 2 'imagePullSecrets: [{name: unpack-login}]'
  running "unpacked-$repository"
  layer=$(lab node 0 skopeo inspect --creds kube:secret --format '{{index .Layers 1}}' "docker://registry.example/$repository/unpacked:1")
  (($(unpacked) > before)) || { ringpull 2 trace "$layer" >&2; fail "Ringpull has not unpacked the $repository image"; }
  ! says "$layer" lab node 2 ctr -n k8s.io content ls -q || fail "containerd has downloaded a layer that was unpacked"
  expected=$(lab node 0 curl -sSfu kube:secret "https://registry.example/v2/$repository/unpacked/blobs/$layer" | tar -xO ./random | sha256sum)
  [[ $(kubectl exec "unpacked-$repository-2" -- cat /random | sha256sum) = "$expected" ]] || fail "a Pod reads other bytes than its image has"
done
until_true "the unpacker keeps a lease" no_lease
kubectl delete pod unpacked-team-2 unpacked-private-2 --wait=false > /dev/null
