# shellcheck shell=bash
# Selects, runs, times and records the stages of .ci/run, .ci/long and .ci/benchmarks. The script defines the function "stages", and calls "main".

listing=no
chosen=()
cache=${RINGPULL_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/ringpull-test}

# Prints the commit that is checked out. Fails if any file differs from it, because a result then says nothing about the commit.
clean_commit() { [[ -z $(git --no-optional-locks status --porcelain 2>&1) ]] && git rev-parse HEAD; }

# record STAGE RESULT: notes whether the stage has passed on the commit with which this run began, unless files have changed since.
record() {
  [[ $commit && $(clean_commit) == "$commit" ]] || return 0
  mkdir -p "$cache/passed/$1"
  if [[ $2 == ok ]]; then touch "$cache/passed/$1/$commit"; else rm -f "$cache/passed/$1/$commit"; fi
}

# Prints, for each stage, the latest commit of this branch on which it has passed.
print_passed() {
  local name latest
  for name in "$@"; do
    latest=$(git rev-list HEAD | grep -m 1 -Fxf <(ls "$cache/passed/$name" 2> /dev/null))
    printf '%-28s %s\n' "$name" "$(if [[ $latest ]]; then git log -1 --format='%h %s' "$latest"; else echo never; fi)"
  done
}

selected() { [[ " ${chosen[*]} " == *" $1 "* ]]; }

# stage NAME COMMAND...: runs the command if the stage is selected, and keeps its output for the summary.
stage() {
  if [[ $listing == yes ]]; then
    echo "$1"
  elif selected "$1"; then
    (always "$@" > >(tee "$results/$1.log") 2>&1)
  fi
}

# always NAME COMMAND...: a stage that prepares for later ones, and so runs with every selection.
always() {
  local name=$1 start=$SECONDS result=ok
  shift
  if [[ $listing == yes ]]; then
    echo "$name"
    return
  fi
  echo "=== $name: $*"
  "$@" || result=FAILED
  record "$name" $result
  printf '%-28s %6d s  %s\n' "$name" $((SECONDS - start)) $result | tee -a "$results/table"
}

# side_by_side FIRST SECOND: runs the stages of two functions at the same time, and prints the second's output at the end.
# Only one of the two may compile with Maven.
side_by_side() {
  local second
  if [[ $listing == yes ]]; then
    "$1"
    "$2"
    return
  fi
  "$2" > "$results/$2" 2>&1 &
  second=$!
  "$1"
  wait $second
  cat "$results/$2"
}

# Sets chosen to the stages that the arguments select.
choose() {
  local all name pattern count
  mapfile -t all < <(listing=yes stages)
  case ${1:-} in
    '') chosen=("${all[@]}") ;;
    -h | --help) usage_line; exit ;;
    --list) printf '%s\n' "${all[@]}"; exit ;;
    --passed) print_passed "${all[@]}"; exit 0 ;;
    --resume)
      (($# == 1)) || usage "--resume takes no stage"
      [[ $commit ]] || usage "--resume needs a clone without uncommitted changes"
      for name in "${all[@]}"; do [[ -e $cache/passed/$name/$commit ]] || chosen+=("$name"); done
      ((${#chosen[@]})) || { echo "every stage has passed on $commit"; exit 0; } ;;
    *)
      for pattern in "$@"; do
        count=${#chosen[@]}
        # shellcheck disable=SC2053 # it is a pattern
        for name in "${all[@]}"; do [[ $name != $pattern ]] || chosen+=("$name"); done
        ((${#chosen[@]} > count)) || usage "there is no stage $pattern"
      done ;;
  esac
}

usage_line() { echo "usage: $0 [--list | --passed | --resume | STAGE_OR_PATTERN...]"; }

usage() {
  printf '%s: %s\n%s\n' "$0" "$1" "$(usage_line)" >&2
  exit 2
}

# Repeats the first errors of each failed stage, because a CI system may keep only the end of the output.
print_errors() {
  local name
  while read -r name _; do
    [[ -e $results/$name.log ]] || continue
    printf '\n%s has failed:\n' "$name"
    grep -aE -m 3 -B 2 '^(FAILED|\[ERROR\] .)' "$results/$name.log" || tail -n 5 "$results/$name.log"
  done < <(grep -v ' ok$' "$results/table") | cut -c 1-300
}

# Runs the selected stages, and prints their times. Exits with 0 only if each of them has run and passed.
main() {
  local name status=0
  commit=$(clean_commit)
  choose "$@"
  results=$(mktemp -d) || exit
  stages
  echo
  echo "stage                          time  result   (scale $RINGPULL_TEST_SCALE, $(nproc) cores, load $(cut -d' ' -f1-3 /proc/loadavg))"
  for name in "${chosen[@]}"; do
    grep -q "^$name " "$results/table" || printf '%-28s %8s  FAILED\n' "$name" 'no end' >> "$results/table"
    grep -q "^$name .* ok$" "$results/table" || status=1
  done
  cat "$results/table"
  printf '%-28s %6d s\n' total $SECONDS
  print_errors
  ! grep -qv ' ok$' "$results/table" || status=1
  rm -r "$results"
  exit $status
}
