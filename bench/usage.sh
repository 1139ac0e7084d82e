# shellcheck shell=bash disable=SC2016 # the backticks are those of the table
# Prints the help of bench/run, and checks its arguments. Both come from the table in scenarios.txt.

scenarios() { sed -n 's/^| `\([a-z-]*\)[` ].*/\1/p' bench/scenarios.txt | sort -u; }

rows_of() { grep "^| \`$1[\` ]" bench/scenarios.txt; }

usage() {
  echo "usage: bench/run $(scenarios | paste -sd '|') [--json] [--rounds N] [OPTION]..."
  echo "bench/run SCENARIO --help lists a scenario's options."
}

# check_usage SCENARIO [OPTION]...: exits after the help, or if an argument is unknown. A scenario itself would ignore a misspelt option.
check_usage() {
  local word known
  if [[ ${1:-} =~ ^(-h|--help)$ ]]; then
    usage
    exit 0
  elif ! grep -qxF -- "${1:-}" <(scenarios); then
    usage >&2
    exit 1
  elif [[ " $* " =~ " "(-h|--help)" " ]]; then
    rows_of "$1" | tr -d '`' | awk -F ' *[|] *' '{ print "bench/run " $2 ": " $3 "\noptions: " ($4 ? $4 : "none") "\n" }'
    echo '--rounds N repeats the measurement. With --json, the last line is a JSON object.'
    exit 0
  fi
  known=$(echo --json --rounds && rows_of "$1" | cut -d '|' -f 2,4 | grep -oE -- '--[a-z-]+' || true)
  for word in "${@:2}"; do
    [[ $word = -* && " ${known//$'\n'/ } " != *" $word "* ]] || continue
    echo "bench/run: $1 has no option $word. See bench/run $1 --help" >&2
    exit 1
  done
}
