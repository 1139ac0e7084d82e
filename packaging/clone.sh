# shellcheck shell=bash disable=SC2034,SC2154 # some variables are the launcher's
# The launcher sources this file in a clone. It installs missing tools, builds, and adds the commands `test`, `format` and `package`.

temurin="Eclipse Temurin has one, for Debian 12 too: https://adoptium.net/installation/linux/
Or unpack an archive from https://adoptium.net/temurin/releases/ and set RINGPULL_JAVA to its folder."
apache="Unpack Maven from https://maven.apache.org/download.cgi and put its bin folder first on the PATH."

# True if a source file is newer than both the jar and the last build. Maven does not touch a jar whose content is unchanged.
stale() {
  [[ ! -f $jar || ! -d $app/lib ]] && return
  local newer=(-newer "$jar")
  [[ -f $app/.built ]] && newer+=(-newer "$app/.built")
  [[ -n $(cd "$here" && find pom.xml proto native daemon/pom.xml daemon/src/main -name target -prune -o -type f "${newer[@]}" -print -quit) ]]
}

# True if mvn is as new as pom.xml requires. Otherwise sets old_maven to its version, if it exists.
has_maven() {
  old_maven=
  type -P mvn >/dev/null || return
  [[ $(JAVA_HOME=${jdk:-} mvn -B --version 2>/dev/null) =~ Maven\ (([0-9]+)\.([0-9]+)\.([0-9]+)) ]] || return 0
  ((BASH_REMATCH[2] * 1000000 + BASH_REMATCH[3] * 1000 + BASH_REMATCH[4] >= 3008007)) && return
  old_maven=${BASH_REMATCH[1]}
  return 1
}

# Finds the tools that a command line needs and this machine lacks. Sets missing to their names, and apt and dnf to their packages.
look_for_tools() {
  missing=() apt=() dnf=() # one or more packages per entry
  find_java || lack "a $wanted${found:+; found only$found}" openjdk-25-jdk-headless 'java-25-openjdk-devel java-25-openjdk-jmods'
  has_maven || lack "Maven 3.8.7 or newer${old_maven:+; found only $old_maven}" maven maven
  # The daemon also works without its C libraries, but more slowly.
  if [[ $1 == test || $1 == package ]] && [[ -z $(type -P cc gcc clang) ]]; then
    lack 'a C compiler' 'gcc libc6-dev' gcc
  fi
  if [[ $1 == package ]]; then
    PATH=$PATH:/usr/sbin type -P ip >/dev/null || lack ip iproute2 iproute
    [[ " $* " != *" --push "* ]] || type -P skopeo >/dev/null || lack skopeo 'skopeo ca-certificates' skopeo
  fi
  [[ ${#missing[@]} == 0 ]]
}

has_rdma_headers() {
  local compiler
  compiler=${CC:-$(type -P cc || type -P gcc || type -P clang)} || return
  "$compiler" -E -include infiniband/verbs.h -include rdma/rdma_cma.h -x c /dev/null >/dev/null 2>&1
}

# Offers to install RDMA's headers. Only a release requires them; for other packages, packaging/build prints a warning.
ask_for_rdma() {
  missing=() apt=() dnf=()
  lack "the headers of rdma-core" 'libibverbs-dev librdmacm-dev ibverbs-providers' rdma-core-devel
  (bring_tools 'RDMA needs these files') || [[ " $* " != *" --release "* ]] || die "a release must include RDMA"
}

lack() {
  missing+=("$1") apt+=("$2") dnf+=("$3")
}

# True if apt's package lists exist and have no JDK 25.
apt_has_no_jdk() {
  apt-cache show maven >/dev/null 2>&1 && ! apt-cache show openjdk-25-jdk-headless >/dev/null 2>&1
}

# Installs the missing tools from the distribution's packages, if it has them and the user agrees. Otherwise prints the command to run.
bring_tools() {
  local command answer
  printf 'ringpull: %s:\n' "$1" >&2
  printf '  %s\n' "${missing[@]}" >&2
  if [[ $(rpm --eval '%{?rhel}' 2>/dev/null) == 9 && " ${dnf[*]} " == *" maven "* ]]; then
    # EL 9's default Maven is 3.6.3.
    command="dnf module reset -y maven && dnf module enable -y maven:3.9 && dnf install -y --best ${dnf[*]}"
  elif [[ -n $old_maven ]]; then
    die "$apache"
  elif type -P apt-get >/dev/null; then
    if [[ ${apt[0]} == openjdk* ]] && apt_has_no_jdk; then
      die "the packages of this system have no JDK 25. $temurin${apt[1]:+
The rest: apt-get install --no-install-recommends ${apt[*]:1}}"
    fi
    command="apt-get update && apt-get install -y --no-install-recommends ${apt[*]}"
  elif type -P dnf >/dev/null; then
    command="dnf install -y ${dnf[*]}"
  else
    die "install these tools, then try again. For the JDK: $temurin"
  fi
  if ((EUID != 0)); then
    die "run this as root, then try again:
  $command"
  elif [[ $yes == no && ! -t 0 ]]; then
    die "run this, then try again, or let ./ringpull --yes do it:
  $command"
  elif [[ $yes == no ]]; then
    printf 'This installs it:\n  %s\nRun that? [y/N] ' "$command" >&2
    read -r answer
    [[ $answer == [yY]* ]] || die "nothing is installed"
  fi
  DEBIAN_FRONTEND=noninteractive bash -c "$command" >&2 </dev/null || die "the installation failed. If no JDK 25 is available: $temurin
If no recent Maven is available: $apache"
  hash -r
}

build() {
  local log=$app/build.log seconds=0 pid
  mkdir -p "$app" || die "cannot write $app"
  exec 9>"$app/.lock"
  flock 9
  if stale || [[ $old == without-rdma ]]; then
    touch "$app/.building"
    printf 'ringpull: building; the first time Maven downloads the libraries, which takes minutes' >&2
    (cd "$here" && JAVA_HOME=$jdk exec mvn -B -q -ntp -Dmaven.test.skip=true -pl daemon -am package) >"$log" 2>&1 </dev/null 9>&- &
    pid=$!
    trap 'kill $pid; exit 130' INT TERM # background jobs ignore Ctrl-C
    while kill -0 $pid 2>/dev/null; do
      sleep 0.5
      ((++seconds % 4 == 0)) && printf . >&2
    done
    if ! wait $pid; then
      trap - INT TERM
      printf '\n' >&2
      grep -m 15 ERROR "$log" >&2 || tail -n 15 "$log" >&2
      die "the build failed; full log: $log"
    fi
    trap - INT TERM
    mv "$app/.building" "$app/.built"
    printf ' done\n' >&2
  fi
  exec 9>&-
}

# --yes is accepted before any command, and directly after demo, test, format and package.
yes=no
if [[ ${1:-} == --yes ]]; then
  yes=yes
  shift
elif [[ ${2:-} == --yes && $1 =~ ^(demo|test|format|package)$ ]]; then
  yes=yes
  set -- "$1" "${@:3}"
fi

# The help needs no tools and no build. It is the first comment of the script.
[[ ${1:-} != package || ! " $* " =~ \ (-h|--help)\  ]] || exec sed -n '/^[^#]/q; s/^# //p' "$here/packaging/build"

# The formatter runs as a test, because Maven's own Java may be too old for the sources.
[[ ${1:-} != format ]] || set -- test -q -pl daemon -am -Dtest=FormatTest -Dformat=apply "${@:2}"

stale && old=yes || old=no
if [[ $old == yes || ${1:-} == test || ${1:-} == package ]]; then
  tool=javac wanted='JDK 25 or newer'
  if ! look_for_tools "${@:-}"; then
    bring_tools 'these required tools are missing'
    look_for_tools "${@:-}" || die "still missing: ${missing[*]}${old_maven:+. $apache}"
  fi
else
  find_java || die "needs $wanted, and found${found:- none}"
fi
# Maven keeps the code of a deleted message, and the jar of a replaced library. Either would fail a later step.
if [[ $old == yes && -w $jar ]]; then
  {
    flock 9
    [[ -z $(cd "$here" && find pom.xml daemon/pom.xml proto -name target -prune -o -type f -newer "$jar" -print -quit 2>/dev/null) ]] ||
      rm -rf "$here/proto/target" "${app:?}/lib" "$jar"
  } 9>"$app/.lock"
fi
if [[ ${1:-} == test ]]; then
  cd "$here" || exit
  arguments=()
  for argument in "${@:2}"; do
    case $argument in
      --slow | --simulations | --e2e | --guest | --long | --lint) arguments+=("-Dtier=${argument#--}") ;;
      --quick) arguments+=(-pl daemon -am -Dmaven.compiler.useIncrementalCompilation=false) ;;
      *) arguments+=("$argument") ;;
    esac
  done
  JAVA_HOME=$jdk exec mvn -B verify ${arguments[@]+"${arguments[@]}"}
fi
if [[ ${1:-} == package ]]; then
  has_rdma_headers || ask_for_rdma "$@"
  # The headers may have been installed since the last build.
  if has_rdma_headers && ! compgen -G "$app/native/*/libdisni.so" >/dev/null; then old='without-rdma'; fi
fi
[[ $old == no ]] || build
if [[ ${1:-} == package ]]; then RINGPULL_JAVA=$jdk exec "$here/packaging/build" "${@:2}"; fi
