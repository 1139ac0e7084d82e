# shellcheck shell=bash disable=SC2154 # mode and work are set by the test
# Runs the examples of docs/guide/kubernetes.md in the cluster.

# Sets archive and tag. With the mode "packaged", an existing image is used.
build_image() {
  archive=daemon/target/packages-test/ringpull-$(packaging/version release)-linux-amd64.oci.tar
  [[ $mode = packaged && -e $archive ]] || ./ringpull package --fast --out "${archive%/*}" image
  tag=$(packaging/version | tr + _)
}

# [example=N] manual HEADING: prints the first example below that heading, or the Nth.
manual() {
  awk -v heading="## $1" -v last=$((2 * ${example:-1})) \
    '$0 == heading { found = 1 } found && /^```/ { if (++fences == last) exit; next } fences == last - 1' docs/guide/kubernetes.md
}

# [example=N] follow HEADING OPTION...: runs that example, with these further options for helm.
follow() {
  local commands
  commands=$(manual "$1" | sed "s|^./ringpull package --push|packaging/push $archive|")
  lab node 0 env "TAG=$tag" bash -euc "options=(\"\$@\"); helm() { command helm \"\$@\" \"\${options[@]}\"; }; $commands" manual "${@:2}" > "$work/manual.log" 2>&1 ||
    { cat "$work/manual.log"; fail "the manual's commands under $1"; }
}

# model NAME NODES [SPEC [VOLUME]]: starts Pods with the manual's volume. VOLUME is a sed script that changes it.
model() {
  local volume
  volume=$(manual 'Mount a model' | grep -o 'csi: {.*' | sed "s|hf://[^\"]*|hf://team/Model-7B|; ${4:-}")
  pods "$1" pause "$2" "volumes: [{name: model, $volume}], ${3:-}" 'volumeMounts: [{name: model, mountPath: /model}]'
}

# reads POD FILE: checks that the Pod sees the hub's file.
reads() { same_bytes "$1" "cat /model/$2" < "$work/$2" || fail "$1 does not read $2"; }
