# shellcheck shell=bash
# The settings and functions of .ci/run.
set -uo pipefail
export CI=true
export RINGPULL_TEST_SCALE=${RINGPULL_TEST_SCALE:-1}
# The program that starts virtual machines for the RDMA and NVMe-oF tests.
lab=$(readlink -f ../shared/lab/vm-run || true)
if [ -z "${RINGPULL_TEST_VM:-}" ] && [ -x "$lab" ]; then
  export RINGPULL_TEST_VM=$lab
fi
# The program that starts a Kubernetes cluster for packaging/test-cluster.
lab=$(readlink -f ../shared/lab/kubelab || true)
if [ -z "${RINGPULL_TEST_CLUSTER:-}" ] && [ -x "$lab" ]; then
  export RINGPULL_TEST_CLUSTER=$lab
fi
rows=()
failed=0

stage() {
  local name=$1 start=$SECONDS status=ok
  shift
  echo "=== $name: $*"
  if ! "$@"; then
    status=FAILED
    failed=1
  fi
  rows+=("$(printf '%-28s %6d s  %s' "$name" $((SECONDS - start)) "$status")")
}

packages() {
  local missing=()
  local -A of=([containerd]=containerd [docker-registry]=docker-registry [skopeo]=skopeo [nginx]=nginx-light
    [openssl]=openssl [curl]=curl [ip]=iproute2 [iptables]=iptables [mvn]=maven [mkfs.ext4]=e2fsprogs [mkfs.btrfs]=btrfs-progs [mkfs.xfs]=xfsprogs
    [cc]=build-essential [go]=golang-go [podman]=podman [dockerd]=docker.io [systemctl]=systemd
    [aarch64-linux-gnu-gcc]='gcc-aarch64-linux-gnu libc6-dev-arm64-cross' [qemu-aarch64]=qemu-user
    [riscv64-linux-gnu-gcc]='gcc-riscv64-linux-gnu libc6-dev-riscv64-cross'
    [depmod]=kmod [rdma]=iproute2 [udevadm]=udev [pvs]=lvm2
    [qemu-system-x86_64]=qemu-system-x86 [zstd]=zstd [xz]=xz-utils
    [mmdebstrap]=mmdebstrap [systemd-nspawn]=systemd-container [rpm]=rpm [promtool]=prometheus
    [slurmctld]=slurmctld [slurmd]=slurmd [srun]=slurm-client [munged]=munge [unsquashfs]=squashfs-tools [squashfuse]=squashfuse
    [busybox]=busybox-static [chromium]=chromium [chromedriver]=chromium-driver)
  local -A file_of=([/usr/include/infiniband/verbs.h]=libibverbs-dev [/usr/include/rdma/rdma_cma.h]=librdmacm-dev
    [/etc/libibverbs.d/rxe.driver]=ibverbs-providers [/usr/lib/cni/bridge]=containernetworking-plugins)
  for program in "${!of[@]}"; do
    command -v "$program" > /dev/null || missing+=(${of[$program]})
  done
  for file in "${!file_of[@]}"; do
    [ -e "$file" ] || missing+=("${file_of[$file]}")
  done
  python3 -c 'import ensurepip' 2> /dev/null || missing+=(python3-venv)
  if [ ${#missing[@]} -eq 0 ]; then
    echo "every program that the tests need is here"
    return 0
  fi
  echo "installing ${missing[*]} (services are not started)"
  local deny=/usr/sbin/policy-rc.d made=no
  if [ ! -e $deny ]; then
    printf '#!/bin/sh\nexit 101\n' > $deny && chmod +x $deny && made=yes
  fi
  apt-get -qq update \
    && DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-remove --no-install-recommends "${missing[@]}"
  local status=$?
  [ $made = no ] || rm -f $deny
  return $status
}

# Compiles the Java code while apt runs. The C libraries need apt's packages, so the next build makes them. That build also
# reports any error.
packages_and_classes() {
  local status compiling=()
  if type -P mvn > /dev/null && type -P cc > /dev/null; then
    ./ringpull test -q -ntp -DskipTests -Dexec.skip > /dev/null 2>&1 &
    compiling=($!)
  fi
  packages
  status=$?
  meanwhile .ci/containerd # javac leaves a core idle
  ((${#compiling[@]} == 0)) || wait "${compiling[@]}"
  return $status
}

# Puts the clients of model hubs on the PATH, containerd 2 as containerd2, and rclone, whose "serve s3" is the tests' object store. Debian's rclone is too old.
clients() {
  local folder=$PWD/daemon/target/hub-client wanted program
  PATH=$PATH:$folder/bin
  type -P datasets-cli transformers > /dev/null ||
    { python3 -m venv "$folder" && "$folder/bin/pip" -q install --no-compile huggingface_hub datasets transformers; } || return
  signers "$folder/bin" || return
  program=$(.ci/containerd) && ln -sf "$program/containerd" "$folder/bin/containerd2" || return
  for wanted in rclone:rclone git-lfs:git-lfs 'ollama:ollama=*=cpu*' 'llama-completion:llama.cpp=*=cpu*'; do
    program=$(packaging/program "${wanted%%:*}" "${wanted#*:}") && PATH=$PATH:${program%/*} || return
  done
}

# Links cosign2, cosign3 and model_signing into a folder. model-signing 1.1.1 imports two packages that it does not declare.
signers() {
  local cache=${RINGPULL_TEST_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/ringpull-test} major
  mkdir -p "$1"
  for major in 2 3; do
    type -P "cosign$major" > /dev/null && continue
    [[ -x $cache/cosign$major/bin/cosign ]] ||
      micromamba create --yes --quiet --prefix "$cache/cosign$major" --channel conda-forge "cosign=$major" >&2 || return
    ln -sf "$cache/cosign$major/bin/cosign" "$1/cosign$major"
  done
  type -P model_signing > /dev/null && return
  [[ -x $cache/model-signing/bin/model_signing ]] ||
    { python3 -m venv "$cache/model-signing" && "$cache/model-signing/bin/pip" -q install --no-compile model-signing certifi pyopenssl; } || return
  ln -sf "$cache/model-signing/bin/model_signing" "$1/"
}

# Downloads and builds what the tests of the packages and the chart need.
packaging_tools() {
  packaging/test prepare
  packaging/kubernetes-validate
  packaging/test-cluster prepare
}

# Runs a command in the background, with the CPU time that the tests leave.
meanwhile() {
  (renice -n 19 $BASHPID > /dev/null && "$@" > /dev/null) &
}

# Each of these uses about one core, so two run at a time. The build comes first, because all of them read its files.
packages_guest_and_chart() {
  local log status=0 others
  ./ringpull --version && log=$(mktemp) || return
  { ./ringpull test --guest -ntp && packaging/test-chart; } > "$log" 2>&1 &
  others=$!
  packaging/test || status=1
  wait $others || status=1
  cat "$log"
  rm "$log"
  return $status
}

# Runs the fast tier. Formatting every file takes minutes, so only those that have changed since a commit that passed are checked, unless
# the formatter has changed, the history is missing, or this is a long run.
fast_tests() {
  local checked=f4f53fc9 changed=$PWD/daemon/target/changed-files only=()
  if [ "$RINGPULL_TEST_SCALE" = 1 ] && mkdir -p "${changed%/*}" && git cat-file -e "$checked" 2> /dev/null &&
    git diff --quiet -G'palantir' "$checked" -- pom.xml; then
    { git diff --name-only "$checked" && git ls-files --others --exclude-standard; } > "$changed" && only=("-Dformat.only=$changed")
  fi
  unprivileged ./ringpull test -ntp "${only[@]}"
}

# Runs a command without root's capabilities, so that a fast test fails if it needs them.
unprivileged() {
  setpriv --bounding-set=-all --inh-caps=-all "$@"
}

demo() {
  local line
  line=$(./ringpull demo --json | tee >(cat >&2) | tail -n 1)
  [[ $line == *'"verified":true'* ]]
}

# Prints the stages with their times, and exits.
finish() {
  echo
  echo "stage                          time  result   (scale $RINGPULL_TEST_SCALE, $(nproc) cores, load $(cut -d' ' -f1-3 /proc/loadavg))"
  printf '%s\n' "${rows[@]}"
  printf '%-28s %6d s\n' total $SECONDS
  exit $failed
}
