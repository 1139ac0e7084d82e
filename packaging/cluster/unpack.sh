# shellcheck shell=bash
# Pods run from snapshots that Ringpull has made, for a public and a private image. Needs containerd.unpack=true, and a Pod of the
# chart on node-2. Leaves only the Secret unpack-login.

say "unpacking"
unpacked() { metric 2 'ringpull_unpack_layers_total{result="unpacked"}'; }
no_lease() { ! says ringpull-unpack lab node 2 ctr -n k8s.io leases ls -q; }
token=$(lab node 0 curl -sSfu kube:secret https://registry.example/token | sed 's/.*"token": *"\([^"]*\)".*/\1/')
registry() { lab node 0 curl -sSf -H "Authorization: Bearer $token" "https://registry.example/v2/$1" "${@:2}"; }
pod=$(system get pods -l app.kubernetes.io/name=ringpull --field-selector spec.nodeName=node-2 -o name)
until_true "the unpacker does not start" says 'ready: ' system logs "$pod" -c unpacker
kubectl create secret docker-registry unpack-login --docker-server=registry.example --docker-username=kube --docker-password=secret > /dev/null
for repository in team private; do
  lab image $repository/unpacked 50
  before=$(unpacked)
  pods "unpacked-$repository" $repository/unpacked 2 'imagePullSecrets: [{name: unpack-login}]'
  running "unpacked-$repository"
  layer=$(registry $repository/unpacked/manifests/1 -H 'Accept: application/vnd.oci.image.manifest.v1+json' | grep -o 'sha256:[0-9a-f]*' | tail -n 1)
  (($(unpacked) > before)) || { ringpull 2 trace "$layer" >&2; fail "Ringpull has not unpacked the $repository image"; }
  ! says "$layer" lab node 2 ctr -n k8s.io content ls -q || fail "containerd has downloaded a layer that was unpacked"
  registry "$repository/unpacked/blobs/$layer" | tar -xO ./random | same_bytes "unpacked-$repository-2" 'cat /random' ||
    fail "a Pod reads other bytes than its image has"
done
until_true "the unpacker keeps a lease" no_lease
kubectl delete pod unpacked-team-2 unpacked-private-2 --wait=false > /dev/null
