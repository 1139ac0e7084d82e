# shellcheck shell=bash disable=SC2154 # work is set by test-cluster
# A Pod with the real transformers starts on an early volume, while the hub still sends the weights. It must compute the same output as
# with a local folder. The Pod runs this machine's Python, from host paths.

say "transformers on an early volume"
python=$(type -P torch-transformers) || not_run "torch-transformers, which .ci/long installs"
python=$(dirname "$(readlink -f "$python")")/python
expected=$(env -i HF_HUB_OFFLINE=1 "HOME=$work" "$python" packaging/cluster/generate.py "$work/llama" create | grep '^output ')
shards=("$work"/llama/*.safetensors)
((${#shards[@]} > 1)) || fail "the model has only one shard"
hub "replace?$work/llama" > /dev/null

volumes='' mounts='' number=0
for path in /lib /lib64 "${python%/bin/python}" "$("$python" -c 'import sys; print(sys.base_prefix)')" "$PWD/packaging/cluster"; do
  volumes+=", {name: host-$((++number)), hostPath: {path: '$path'}}"
  mounts+=", {name: host-$number, mountPath: '$path', readOnly: true}"
done
pods llama pause 1 "restartPolicy: Never, volumes: [{name: model, csi: {driver: ringpull, readOnly: true,
    volumeAttributes: {source: 'hf://team/Slow', early: 'true', layout: hub-cache}}}$volumes]" \
  "command: ['$python', '$PWD/packaging/cluster/generate.py', team/Slow], volumeMounts: [{name: model, mountPath: /hub}$mounts], env: [
    {name: NODE, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}, {name: POD_UID, valueFrom: {fieldRef: {fieldPath: metadata.uid}}},
    {name: HF_ENDPOINT, value: 'http://\$(NODE):331/_mount/\$(POD_UID)'}, {name: HF_HUB_CACHE, value: /hub},
    {name: HF_HUB_DISABLE_TELEMETRY, value: '1'}, {name: USER, value: root}]"

has_ended() { [[ $(kubectl get pod llama-1 -o 'jsonpath={.status.phase}') =~ Succeeded|Failed ]]; }
is_configured() { says configured kubectl logs llama-1 || has_ended; }
timeout=300 until_true "the Pod does not start before its weights have arrived" is_configured
# This takes longer than the ten seconds for which huggingface_hub waits for a HEAD.
hub 'await?3' > /dev/null || fail "the weights are not being downloaded"
! has_ended || fail "the loader does not wait for its weights: $(kubectl logs llama-1)"
says "1 incomplete" ringpull 1 status || fail "status does not show the early volume"
hub hurry > /dev/null
until_true "the loader does not finish" has_ended
kubectl logs llama-1 | tee "$work/llama.log"
grep -qFx "$expected" "$work/llama.log" || fail "the Pod does not compute the same output as with a local folder"
kubectl delete pod llama-1 --timeout=60s > /dev/null || fail "the early volume is not released"
