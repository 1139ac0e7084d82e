# shellcheck shell=bash
# What each scenario needs from this machine. bench/run calls check_needs before it builds or starts anything.

# A need is a program on the PATH, a file, or a case of "has". Those in essential packages of Debian, such as tar, are not listed.
declare -A needs_of=(
  [pair]='nginx curl openssl'
  [ceiling]='nginx curl'
  [floor]='nginx curl /usr/include/openssl/ssl.h'
  [fan-in]='nginx curl tc'
  [io]='nginx curl'
  [verify]='openssl'
  [handoff]='nginx curl containerd ctr'
  [clients]=''
  [everyday]='curl tc containerd-2.2 ctr'
  [start]='nginx containerd ctr'
  [slow-disk]='nginx containerd ctr mkfs.ext4 losetup /usr/include/fuse3/fuse.h /dev/fuse'
  [squashfs]='nginx curl mksquashfs squashfuse zstd /dev/fuse'
  [rivals]='nginx curl tc containerd ctr'
  [dead]='containerd ctr'
  [startup]=''
  [footprint]='nginx curl'
  [bare]=''
  [cold-start]='nginx curl tc openssl'
  [hf]='nginx curl tc hf'
  [volume]='nginx curl hf'
  [ready]='nginx curl tc hf'
  [files]='nginx curl tc rsync'
  [many]='curl rsync'
  [delta]='nginx curl tc'
  [crowd]='nginx curl tc'
  [stage]='openssl'
  [share]='curl tc /usr/include/fuse3/fuse.h /dev/fuse'
  [rollout]='nginx curl tc'
  [neighbour]='nginx curl fincore'
  [swarm-sim]=''
  [ring-sim]=''
  [store]=''
  [cache-sim]=''
  [holders]=''
  [soak]='curl kill'
  [rdma]='/usr/include/infiniband/verbs.h /usr/include/rdma/rdma_cma.h'
  [nvmeof]=''
)

# The Debian package of each need that is not named after its package.
declare -A package_of=(
  [mvn]=maven [cc]=build-essential [ip]=iproute2 [tc]=iproute2 [rdma]=iproute2 [ps]=procps [kill]=procps [nginx]=nginx-light
  [ctr]=containerd [igzip]=isal [aria2c]=aria2 [mksquashfs]=squashfs-tools [setfattr]=attr [pip]=python3-pip
  [qemu-system-x86_64]=qemu-system-x86 [depmod]=kmod [xz]=xz-utils [fincore]=util-linux-extra [mkfs.ext4]=e2fsprogs [losetup]=mount
  [/usr/include/openssl/ssl.h]=libssl-dev [/usr/include/fuse3/fuse.h]=libfuse3-dev [/usr/include/infiniband/verbs.h]=libibverbs-dev
  [/usr/include/rdma/rdma_cma.h]=librdmacm-dev [/etc/libibverbs.d/rxe.driver]=ibverbs-providers
  [/etc/ssl/certs/ca-certificates.crt]=ca-certificates
)

# How to get the needs that have no package.
# shellcheck disable=SC2016 # commands for the reader
declare -A remedy_of=(
  [root]='the scenario creates namespaces, so run it as root'
  [jdk-25]='install JDK 25 or newer, or set JAVA_HOME'
  [containerd-2.0]='that release or a newer one: PATH=$(.ci/containerd):$PATH'
  [containerd-2.2]='that release or a newer one: PATH=$(.ci/containerd):$PATH'
  [go-1.21]='that release or a newer one. packaging/go says how to install it'
  [hf]='pip install huggingface_hub'
  [/dev/fuse]='modprobe fuse, or pass the device to the container'
)

has() {
  local version
  case $1 in
    root) ((EUID == 0)) ;;
    jdk-25) [[ -n ${java:-} ]] ;;
    cc) type -P "${CC:-cc}" ;;
    go-1.21) packaging/go version ;;
    pip) python3 -m pip --version ;;
    virtiofsd) PATH=/usr/lib/qemu:/usr/libexec type -P virtiofsd ;;
    containerd-*)
      read -r _ _ version _ < <(containerd --version) && printf '%s\n' "${1#*-}" "${version#v}" | sort --version-sort --check ;;
    */*) [[ -e $1 ]] ;;
    *) type -P "$1" ;;
  esac &> /dev/null
}

# needs_of_options SCENARIO [OPTION]...: prints the needs that depend on the options, one on each line.
needs_of_options() {
  local -A option=()
  local word previous=$1
  for word in "${@:2}"; do
    option[$previous]=$word previous=${word:-empty}
  done
  option[$previous]=
  need() { printf '%s\n' "$@"; }
  need_file() { realpath -m -- "$1"; }

  [[ ! -v 'option[--image]' ]] || need_file "${option[--image]}/gzip"
  case $1 in
    clients)
      [[ ${option[--client]:-} != verifier ]] || return 0
      need nginx curl tc containerd ctr /etc/ssl/certs/ca-certificates.crt
      for word in skopeo podman; do
        [[ ${option[--client]:-$word} != "$word" ]] || need "$word"
      done
      ;;
    everyday) [[ ,${option[--rows]:-shards}, != *,@(small-model|shards),* ]] || need hf ;;
    footprint) [[ ${option[--case]:-installed} != installed ]] || need containerd ctr ;;
    start) [[ ${option[--ways]:-tuned} != *tuned* ]] || need igzip containerd-2.0 ;;
    slow-disk) [[ ${option[--ways]:-containerd-sync} != *containerd-sync* ]] || need containerd-2.0 ;;
    squashfs)
      # enroot is optional. The script that replaces it marks opaque folders with setfattr, and the default image has none.
      if has enroot; then need jq parallel; elif [[ -v 'option[--image]' ]]; then need setfattr; fi
      ;;
    rivals)
      [[ ! -v 'option[--no-direct]' ]] || return 0
      [[ ${2:---} = --* ]] || { need containerd-2.2 && need_file "$2"; }
      [[ ! -v 'option[--dragonfly]' ]] || for word in scheduler dfdaemon; do need_file "${option[--dragonfly]}/$word"; done
      [[ ${option[--case]:-} != scale-out ]] || need aria2c
      ;;
    delta) [[ -v 'option[--images]' || ${option[--case]:-zstd-chunked} != zstd-chunked ]] || need pip skopeo ;;
    ring-sim) [[ ! -v 'option[--memberlist]' ]] || need go-1.21 ;;
    rdma | nvmeof)
      [[ ! -v 'option[--address]' ]] || return 0
      [[ $1 != rdma ]] || need rdma /etc/libibverbs.d/rxe.driver
      [[ -n ${RINGPULL_TEST_VM:-} ]] || need qemu-system-x86_64 virtiofsd depmod zstd xz
      ;;
  esac
}

# check_needs SCENARIO [OPTION]...: fails with one message that names every missing need.
check_needs() {
  local need needs missing=() packages=()
  read -ra needs <<< "root jdk-25 mvn cc ip mount ps ${needs_of[$1]}"
  mapfile -t -O ${#needs[@]} needs < <(needs_of_options "$@")
  for need in "${needs[@]}"; do
    if has "$need"; then
      continue
    elif [[ ${remedy_of[$need]:-} || ($need = /* && -z ${package_of[$need]:-}) ]]; then
      missing+=("$need: ${remedy_of[$need]:-no such file}")
    else
      packages+=("${package_of[$need]:-$need}")
      missing+=("$need: Debian's package ${packages[-1]}")
    fi
  done
  ((${#missing[@]})) || return 0
  {
    echo "bench/run: $1 cannot run without:"
    printf '  %s\n' "${missing[@]}"
    ((${#packages[@]} == 0)) || echo "Install the packages with: apt-get install $(printf '%s\n' "${packages[@]}" | sort -u | paste -sd ' ')"
  } >&2
  return 1
}
