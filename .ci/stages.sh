# shellcheck shell=bash
# The stages of .ci/run, which .ci/long runs too, and the programs that they and .ci/benchmarks need.
set -uo pipefail
. .ci/runner.sh
export CI=true
export RINGPULL_TEST_SCALE=${RINGPULL_TEST_SCALE:-1}
# Without KVM, src/test/lab/vm-run is too slow for the gate's hour. Such a machine may provide a launcher with User-Mode Linux
# beside the clone.
faster=$(readlink -f ../shared/lab/vm-run || true)
if [ -z "${RINGPULL_TEST_VM:-}" ] && [ -x "$faster" ]; then
  export RINGPULL_TEST_VM=$faster
  if grep -qw amx_tile /proc/cpuinfo; then
    export RINGPULL_TEST_UML=$faster RINGPULL_TEST_VM=$PWD/src/test/lab/vm-run-amx
  fi
fi

common_stages() {
  always build build
  stage test unprivileged ./ringpull test -ntp -pl daemon -am
  stage slow unprivileged ./ringpull test -ntp -pl daemon -am --slow
  always clients finish_clients
  stage e2e maven --e2e
  always downloads wait
  # guest, cluster and packages must not overlap: one would starve the others of CPU time, and their daemons would time out.
  side_by_side package_files test_guest
  side_by_side cluster_and_packages checks_without_deadlines
}

needs_package_files() { selected packages || selected cluster || selected cluster-containerd-1 || selected cluster-transformers || selected modern-node; }

package_files() {
  if needs_package_files; then chosen+=(package-files); fi
  stage package-files build_packages
}

# Deletes the old files first, so that a later stage cannot pass with those of another commit.
build_packages() {
  rm -rf daemon/target/packages-test && ./ringpull package --fast --out daemon/target/packages-test deb rpm image
}

test_guest() { stage guest maven --guest; }

cluster_and_packages() {
  stage cluster packaging/test-cluster packaged
  stage packages packaging/test packaged
}

# These use the CPU time that the other stages leave while they wait.
checks_without_deadlines() {
  [[ $listing == yes ]] || renice -n 10 $BASHPID > /dev/null
  stage chart packaging/test-chart
  stage shellcheck .ci/shellcheck
  # A file's format depends on no other file, and .ci/long has checked all files of the previous release.
  stage lint maven --lint -Dformat.since="$(packaging/previous-release --commit)"
  stage simulations unprivileged ./ringpull test -ntp -pl daemon -am --simulations
}

# Runs tests. The benchmarks have none, and the stage "build" has compiled them.
maven() {
  ./ringpull test -ntp -pl daemon -am "$@"
}

packages() {
  local missing=()
  local -A of=([containerd]=containerd [docker-registry]=docker-registry [skopeo]=skopeo [nginx]=nginx-light
    [openssl]=openssl [curl]=curl [ip]=iproute2 [iptables]=iptables [mvn]=maven [mkfs.ext4]=e2fsprogs [mkfs.btrfs]=btrfs-progs [mkfs.xfs]=xfsprogs
    [cc]=build-essential [podman]=podman [dockerd]=docker.io [systemctl]=systemd
    [aarch64-linux-gnu-gcc]='gcc-aarch64-linux-gnu libc6-dev-arm64-cross' [qemu-aarch64]=qemu-user
    [riscv64-linux-gnu-gcc]='gcc-riscv64-linux-gnu libc6-dev-riscv64-cross'
    [depmod]=kmod [rsync]=rsync [rdma]=iproute2 [udevadm]=udev [pvs]=lvm2
    [qemu-system-x86_64]=qemu-system-x86 [zstd]=zstd [xz]=xz-utils
    [mmdebstrap]=mmdebstrap [systemd-nspawn]=systemd-container [rpm]=rpm [promtool]=prometheus
    [slurmctld]=slurmctld [slurmd]=slurmd [srun]=slurm-client [munged]=munge [unsquashfs]=squashfs-tools [squashfuse]=squashfuse
    [exportfs]=nfs-kernel-server [fincore]=util-linux-extra [igzip]=isal [pigz]=pigz [jq]=jq [ssh]=openssh-client [shellcheck]=shellcheck [busybox]=busybox-static [chromium]=chromium [chromedriver]=chromium-driver)
  local -A file_of=([/usr/include/infiniband/verbs.h]=libibverbs-dev [/usr/include/rdma/rdma_cma.h]=librdmacm-dev
    [/etc/libibverbs.d/rxe.driver]=ibverbs-providers [/usr/include/fuse3/fuse.h]=libfuse3-dev
    [/usr/lib/cni/bridge]=containernetworking-plugins)
  for program in "${!of[@]}"; do
    # shellcheck disable=SC2206 # one or more packages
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

# Installs the system's packages and compiles everything. Meanwhile it starts the downloads for later stages.
build() {
  local compiling=() status
  # The C libraries need apt's packages, so only the Java code can be compiled while apt runs. The second build reports any error.
  if [ ! -e daemon/target/ringpull.jar ] && type -P mvn > /dev/null && type -P cc > /dev/null; then
    ./ringpull test -q -ntp -DskipTests -Dexec.skip > /dev/null 2>&1 &
    compiling=($!)
  fi
  packages && packaging/go version
  status=$?
  meanwhile clients
  installing=$!
  if needs_package_files || selected chart; then meanwhile packaging_tools; fi
  ((${#compiling[@]} == 0)) || wait "${compiling[@]}"
  ./ringpull test -q -ntp -DskipTests && ./ringpull --version && return $status
}

finish_clients() {
  wait "$installing"
  clients
}

# Puts the clients of model hubs on the PATH, containerd 2 as containerd2, and the object stores. Debian's rclone is too old.
clients() {
  local folder=$PWD/daemon/target/hub-client wanted program
  PATH=$PATH:$folder/bin
  type -P datasets-cli transformers > /dev/null ||
    { python3 -m venv "$folder" && "$folder/bin/pip" -q install --no-compile huggingface_hub==2.9.0 hf_xet==1.8.2 datasets transformers; } || return
  signers "$folder/bin" || return
  emulators "$folder/bin" || return
  old_loader "$folder" 0.26.5 huggingface-cli hf_transfer==0.1.9 || return
  old_loader "$folder" 0.36.2 huggingface-cli hf_transfer==0.1.9 hf_xet==1.8.2 || return
  old_loader "$folder" 1.10.2 hf hf_xet==1.8.2 || return
  program=$(.ci/containerd) && ln -sf "$program/containerd" "$folder/bin/containerd2" || return
  for wanted in rclone:rclone minio:minio-server git-lfs:git-lfs 'ollama:ollama=*=cpu*' 'llama-completion:llama.cpp=9222=cpu*'; do
    program=$(packaging/program "${wanted%%:*}" "${wanted#*:}") && PATH=$PATH:${program%/*} || return
  done
}

# old_loader FOLDER VERSION PROGRAM PACKAGE...: installs a huggingface_hub, and links its program as huggingface-cli-MAJOR.MINOR.
old_loader() {
  local series=${2%.*}
  type -P "huggingface-cli-$series" > /dev/null && return
  python3 -m venv "$1/$series" && "$1/$series/bin/pip" -q install --no-compile "huggingface_hub==$2" "${@:4}" &&
    ln -s "$1/$series/bin/$3" "$1/bin/huggingface-cli-$series"
}

# Puts hf-hub-load on the PATH, for the long tier. The first build takes about 90 s of CPU time.
rust_loader() {
  local folder=$cache/hf-hub cargo
  cargo=$(packaging/program cargo rust) && mkdir -p "$folder" && cp -r src/test/hf-hub/. "$folder" || return
  PATH=$PATH:${cargo%/*} "$cargo" build --quiet --manifest-path "$folder/Cargo.toml" && PATH=$PATH:$folder/target/debug
}

# Links cosign2, cosign3 and model_signing into a folder. model-signing 1.1.1 imports two packages that it does not declare.
signers() {
  local major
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

# Puts the emulators of Google's and Azure's storage into a folder. Azurite needs a newer Node.js than Debian has.
emulators() {
  local bin
  bin=$cache/fake-gcs-server/bin
  [[ -x $bin/fake-gcs-server ]] || GOBIN=$bin CGO_ENABLED=0 packaging/go install -gcflags='all=-N -l -dwarf=false' -ldflags=-s github.com/fsouza/fake-gcs-server@v1.56.1 || return
  ln -sf "$bin/fake-gcs-server" "$1/"
  bin=$cache/azurite/bin
  [[ -x $bin/node ]] || micromamba create --yes --quiet --prefix "${bin%/*}" --channel conda-forge nodejs=22 >&2 || return
  [[ -x $bin/azurite-blob ]] || PATH=$bin:$PATH npm install --silent --global --prefix "${bin%/*}" --ignore-scripts azurite@3.37.0 || return
  printf '#!/usr/bin/env bash\nexec %q %q "$@"\n' "$bin/node" "$bin/azurite-blob" > "$1/azurite-blob" && chmod +x "$1/azurite-blob"
}

# Downloads and builds what the tests of the packages and the chart need.
packaging_tools() {
  packaging/test prepare
  packaging/kubernetes-validate
  packaging/test-cluster prepare
  if selected modern-node; then packaging/test-node prepare; fi
}

# Runs a command in the background, with the CPU time that the tests leave.
meanwhile() {
  (renice -n 19 $BASHPID > /dev/null && "$@" > /dev/null) &
}

# Runs a command without root's capabilities, so that a fast test fails if it needs them.
unprivileged() {
  setpriv --bounding-set=-all --inh-caps=-all "$@"
}
