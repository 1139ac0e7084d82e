#!/bin/bash -p
# Written by "ringpull setup pyxis", which also sets the variables below. pyxis runs this as the job's user, and has no fallback. So
# this script runs "enroot import" if Ringpull fails or is gone. Delete it only when no plugstack.conf names it and no step runs.

# Empty after "ringpull setup pyxis --undo".
program=''
socket=''
# The first is in use. Running steps may still have files in the others.
caches=''
limit=''
user_limit=''
# Empty: as in containerd's image verifier.
when_down=''
verifier=''
bypassed=''

shopt -s nullglob
export PATH=${PATH:+$PATH:}/usr/local/bin:/usr/bin:/bin
cache=${caches%% *}
step=${SLURM_JOB_ID//[^0-9]/}.${SLURM_STEP_ID//[^0-9]/}
spare=ringpull-importer.$EUID.$step
# Where pyxis imports without an importer.
runtime=${PYXIS_RUNTIME_PATH:-/run/pyxis}/$EUID

# pyxis discards standard error unless the importer fails, so the line also goes to the system log.
report() {
  local line=${1//[[:cntrl:]]/ }
  printf 'ringpull-importer: %s\n' "$line" >&2
  timeout 2 logger -t ringpull-importer -p user.warning -- "step $step of user $EUID: $line" 2> /dev/null
}

# One lstat decides, so another user cannot swap a link in between two checks.
is_own() { [[ -O $1 && $(stat -c '%u %A' -- "$1" 2> /dev/null) == "$EUID drwx--"[-S]--- ]]; }

# Prints the longest start of a path in which no user can replace a folder or another user's entry, with root's links resolved. A disk
# may have been mounted since the setup.
safe_part() {
  local rest=${1#/}/ path='' next
  while [[ -n $rest ]]; do
    next=$path/${rest%%/*} rest=${rest#*/}
    case $(stat -c '%u %A' -- "$next") in
      '0 d'????-??-? | '0 d'????????t) ;;
      '0 l'*) if ! next=$(realpath -e -- "$next") || [[ $(safe_part "$next") != "$next" ]]; then break; fi ;;
      *) break ;;
    esac
    path=$next
  done
  echo "$path"
} 2> /dev/null

# Prints the safe path of /tmp or /var/tmp, or fails. With Slurm's job_container/tmpfs they belong to the job's user.
temporary_place() {
  local place
  place=$(safe_part "$1")
  if [[ $place == "${1%/*}" ]] && is_own "$1"; then echo "$1"; else [[ -k $place ]] && echo "$place"; fi
}

# Prints the user's folder whose path is $1 and a number, and creates it if it is missing. Names that another user has taken are skipped.
own_folder() {
  local number=0 own
  while own=$1.$((number++)) && ! is_own "$own"; do
    [[ -e $own || -L $own ]] && ! is_own "$own" && continue
    if mkdir -m 700 "$own"; then is_own "$own" || return; else [[ -e $own ]] || return; fi
    is_own "$own" && break
  done
  echo "$own"
}

# Sets folder to a new folder for this step. Only root can create a cache that users share safely. If that is missing, cache is set to
# one for this user on the same disk, or else to a temporary one for this step.
create_folder() {
  local place own
  place=$(safe_part "$cache/pyxis-private")
  if [[ $place == */pyxis-private && (-z $program || $(stat -c '%u %A' -- "${place%/*}/pyxis-shared") == '0 d'??????rw[xt]) ]]; then
    own=$(own_folder "$place/$EUID") && folder=$(mktemp -d "$own/$step.XXXXXX") && cache=${place%/*} && return
  fi
  [[ -n $program ]] || return
  [[ -k $place ]] && own=$(own_folder "$place/ringpull-user-$EUID") && use_cache "$own" && return
  for place in /var/tmp /tmp; do
    place=$(temporary_place "$place") && own=$(mktemp -d "$place/$spare.XXXXXX") && use_cache "$own" && return
  done
} 2> /dev/null

use_cache() { mkdir -p "$1/pyxis-shared" && folder=$(mktemp -d "$1/$step.XXXXXX") && cache=$1 substitute=yes; }

# Prints ENROOT_CONFIG_PATH as enroot finds it: the variable, else the first setting in its files. A value may contain shell code and
# earlier keys, and is empty if it names a variable that is not set.
config_path() {
  local enroot files key value path
  enroot=$(type -P enroot)
  files=${enroot%/bin/enroot}/etc/enroot
  [[ -d $files ]] || files=/etc/enroot
  for files in "$files/enroot.conf" "$files"/enroot.conf.d/*.conf; do
    while [[ -z ${ENROOT_CONFIG_PATH:-} ]] && IFS=$' \t=' read -r key value; do
      [[ $key =~ ^ENROOT_[A-Z_]+_PATH$ && -z ${!key:-} ]] && local "$key=$(set -u && eval "echo $value")"
    done < "$files"
  done
  path=${ENROOT_CONFIG_PATH:-${XDG_CONFIG_HOME:-${HOME:-$(echo ~)}/.config}/enroot}
  [[ $path == /* ]] || path=$PWD/$path
  printf %s "$path"
} 2> /dev/null

# The job's options for Java and bash are not meant for Ringpull, and Java does not start in a folder that it cannot read.
run_ringpull() {
  local credentials
  credentials=$(config_path)/.credentials
  cd / && exec env -u BASH_ENV -u SHELLOPTS -u JAVA_TOOL_OPTIONS -u _JAVA_OPTIONS -u JDK_JAVA_OPTIONS "$program" importer \
    --socket="$socket" --credentials="$credentials" --cache="$cache" --limit="$limit" --user-limit="$user_limit" \
    ${folder:+"--step=$folder"} -- "$1"
}

refuses_when_down() {
  if [[ -n $when_down ]]; then [[ $when_down == refuse ]]; else grep -qsx when_down=refuse "$verifier"; fi
}

# Prints the folder for enroot's file: the step's, or a new one on another file system with more free space. pyxis' runtime_path counts
# only if the site has moved it out of /run.
fallback_folder() {
  local places=(${folder:+"$folder"} /var/tmp) place device blocks size best=/var/tmp best_device='' most=-1
  [[ $(realpath -q "$runtime") != /run/* ]] && is_own "$runtime" && places+=("$runtime")
  for place in "${places[@]}"; do
    read -rd '' device blocks size < <(stat -c %d "$place/" && stat -f -c '%a %S' "$place/")
    if [[ -w $place && -n $size && $device != "$best_device" ]] && ((blocks * size > most)); then
      best=$place best_device=$device most=$((blocks * size))
    fi
  done 2> /dev/null
  if [[ $best == "$folder" ]]; then echo "$folder"; else mktemp -d "$best/$spare.XXXXXX"; fi
}

get() {
  local uri=$1 name=${1%@sha256:*} shown=$1 folder='' substitute='' output code reason=''
  # The user's part of a URI may have a password.
  [[ $name != *@* ]] || shown=${uri%%://*}://${uri#"${name%@*}"@}
  create_folder
  if [[ -z $program ]]; then
    reason='Ringpull is not set up for pyxis on this node'
  elif [[ $uri != docker://* ]]; then
    reason='Ringpull imports only from registries'
  else
    # The exit code 10 and the line "answered" are described in the class ImporterCommand.
    output=$'\n'$(run_ringpull "${uri#docker://}" 2>&1)
    code=$?
    [[ $output != *$'\nringpull: '* ]] || reason=${output##*$'\nringpull: '}
    if ((code == 0)) && [[ -n $folder && -s $folder/image.sqsh ]]; then
      [[ -z $reason ]] || report "$shown: ${reason%$'\nanswered'}"
      [[ -z $substitute ]] ||
        report "the cache ${caches%% *} is missing, full or unsafe, so this step uses $cache. As root, run: ringpull setup pyxis"
      echo "$folder/image.sqsh"
      return
    fi
    reason=${reason:-$program exited with code $code:$output}
    reason=${reason:0:1000}
    if ((code == 10)); then
      report "refusing $shown: $reason"
      return 1
    elif [[ $output$'\n' != *$'\nanswered\n'* ]]; then
      if refuses_when_down; then
        report "refusing $shown: its signature cannot be checked, and this node has --when-down=refuse: $reason"
        return 1
      fi
      reason="no signature was checked: $reason"
    fi
  fi
  report "using enroot import for $shown: $reason"
  folder=$(fallback_folder) || return
  enroot import --output "$folder/enroot.sqsh" "$uri" >&2 || return
  [[ $uri != docker://* ]] || touch -c "$bypassed" 2> /dev/null
  echo "$folder/enroot.sqsh"
}

release() {
  local cache place own folder surplus folders=({/var/tmp,"$(temporary_place /tmp)","$runtime"}/"$spare".*)
  for cache in $caches; do
    # Root may have created the cache since the step began.
    place=$(safe_part "$cache/pyxis-private")
    while [[ -n $place ]]; do
      for own in "$place/ringpull-user-$EUID".* "$place/$EUID".*; do
        [[ $own != "$place/$EUID".* || $place == */pyxis-private ]] && is_own "$own" && folders+=("$own/$step".*)
      done
      place=${place%/*}
    done
  done
  for folder in "${folders[@]}"; do
    is_own "$folder" || continue
    # A file that exceeds a limit is cached only until its last step ends.
    surplus=$(readlink "$folder/surplus")
    rm -rf -- "$folder"
    [[ -z $surplus ]] || find "$surplus" -maxdepth 0 -links 1 -delete 2> /dev/null
  done
  return 0
}

case $#:${1:-} in
  2:get) get "$2" ;;
  1:release) release ;;
  *)
    echo "usage: $0 get URI | release" >&2
    exit 2
    ;;
esac
