#!/bin/bash
# Written by Ringpull. containerd runs this before each pull. It asks the daemon whether the [[policy]] tables allow the image.
# To remove it, run "ringpull setup containerd --verify --undo". If the Helm chart has installed it, it deletes itself after the chart.
host='@HOST@' port='@PORT@'
when_down=@WHEN_DOWN@
# Only a Pod changes these: the kubelet's directory, HOST/PORT of the chart's Service and of the API server's, the images that are never
# refused while the daemon is down, and for each enforcing table the regular expressions of its images and of its exceptions.
kubelet='' service='' api='' exempt=() covered=('.') excepted=('^$')

exec 2> /dev/null
export LC_ALL=C
SECONDS=0
files=${0%/*/*}/ringpull
name='' digest='' answer='' orphan=''
while (($# >= 2)); do
  case $1 in
    -name) name=$2 ;;
    -digest) digest=$2 ;;
  esac
  shift 2
done
if [[ -z $name || -z $digest || $name$digest == *[^[:graph:]]* ]]; then
  echo 'the name or the digest is missing, or has an invalid character'
  exit 1
fi
repository=${name%%@*}
[[ ${repository##*/} != *:* ]] || repository=${repository%:*}

# Whether an enforcing table may cover the image. Only the daemon knows all spellings of a registry, so an unusual one counts as covered.
is_covered() {
  local plain='^([a-z0-9-]+(\.[a-z0-9-]+)*)(:([1-9][0-9]{0,4}))?/([a-z0-9._/-]+)$' server path other i
  ((${#covered[@]})) || return 1
  [[ $repository =~ $plain && ${BASH_REMATCH[1]} != *.docker.* ]] || return 0
  server=${BASH_REMATCH[1]}:${BASH_REMATCH[4]:-443} path=${BASH_REMATCH[5]} other=${BASH_REMATCH[5]}
  if [[ $server == docker.io:* && ${path#library/} != */* ]]; then
    other=${path#library/} path=library/${path#library/}
  fi
  for i in "${!covered[@]}"; do
    [[ $server/$path =~ ${excepted[i]} || $server/$other =~ ${excepted[i]} ]] && continue
    [[ $server/$path =~ ${covered[i]} || $server/$other =~ ${covered[i]} ]] && return 0
  done
  return 1
}

is_exempt() {
  local image
  for image in "${exempt[@]}"; do
    [[ $image != "${repository,,}" && $image != "${repository,,}@$digest" ]] || return 0
  done
  return 1
}

# Appends the pull to the list that the daemon reports. The format and the limits are those of the class UncheckedPulls.
record() {
  local list=$files-unchecked size
  [[ -e $list ]] || { (umask 027 && : >> "$list") && chgrp ringpull "$list"; }
  size=$(wc -c < "$list")
  if ((size < 256 << 10)); then
    printf '%(%s)T %s %s\n' -1 "${name:0:512}" "${digest:0:135}" >> "$list"
  elif ((size < 1 << 20)); then
    echo >> "$list"
  fi
}

# Connects to HOST/PORT, and prints "open", "silent" or the error. A refusal by this node's own firewall can take just over a second.
probe() {
  local result=''
  exec 4< <({ : <> "/dev/tcp/$1" && echo open; } 2>&1)
  read -r -t 2 -u 4 result
  (($? <= 128)) || { result=silent; kill $!; }
  echo "$result"
}

# The chart's Service has no endpoints, so the node itself answers for it, with an error that depends on the network plugin. The
# address of a deleted Service leads nowhere.
leads_nowhere() { [[ $(probe "$service") == @(silent|*'Network is unreachable') ]]; }

# Whether the chart's Service was deleted. A node that does not reach the API server's Service either has only lost its network.
is_uninstalled() {
  [[ -n $service ]] || return 0
  [[ $(probe "$api") == open ]] && leads_nowhere && leads_nowhere && [[ $(probe "$api") == open ]]
}

# Whether the chart's Pod has left this node. The kubelet has a directory for each volume of a Pod, also while the Pod cannot start. During
# an update there is briefly none, so the Pod must have been missing for two minutes since it was last seen in this boot.
has_no_pod() {
  local volumes=("$kubelet"/pods/*/volumes/kubernetes.io~empty-dir/ringpull-verifier) boot now seen_boot='' seen=''
  read -r boot < /proc/sys/kernel/random/boot_id
  IFS=. read -r now _ < /proc/uptime
  if [[ -d ${volumes[0]} ]]; then
    echo "$boot $now" > "$files-seen"
    return 1
  fi
  orphan=yes
  read -r seen_boot seen < "$files-seen"
  if [[ $seen_boot == "$boot" && $seen =~ ^-?[0-9]+$ ]]; then
    ((now - seen >= 120))
  else
    ! echo "$boot $now" > "$files-seen"
  fi
}

ask() {
  exec 3<> "/dev/tcp/$host/$port" || return
  printf 'GET /verify HTTP/1.1\r\nHost: localhost\r\nUser-Agent: ringpull-verifier\r\nRingpull-Image: %s\r\nRingpull-Digest: %s\r\nConnection: close\r\n\r\n' \
    "$name" "$digest" >&3
  IFS= read -r -d '' -u 3 answer
  printf %s "$answer"
}

if [[ -n $kubelet ]] && has_no_pod && is_uninstalled; then
  rm -f "$0" "$files-seen" "$files-orphan"
  is_covered && record
  echo 'ringpull was uninstalled, so its verifier has removed itself'
  exit 0
fi

# In a subshell, because a connection attempt has no timeout. containerd waits 10 seconds in all, of which the probes took 8 at most.
exec 4< <(ask)
IFS= read -r -d '' -t $((SECONDS < 8 ? 9 - SECONDS : 1)) -u 4 answer
(($? <= 128)) || kill $!

case $answer in
  'HTTP/1.1 200 '*) code=0 ;;
  '')
    printf %s "ringpull does not answer at $host:$port, so the signature was not checked"
    is_covered || exit 0
    if [[ $when_down == allow ]] || is_exempt; then
      record
      exit 0
    fi
    echo ". The pull is refused until Ringpull runs on this node again. To pull unchecked instead, delete $0 on the node"
    exit 1
    ;;
  *) code=1 ;;
esac
# The daemon runs, but its Pod was not found. It reports this file as a problem.
[[ -z $orphan ]] || : > "$files-orphan"
printf %s "${answer#*$'\r\n\r\n'}"
exit $code
