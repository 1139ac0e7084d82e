# shellcheck shell=bash disable=SC2154 # kubelab sources this file
# Nodes that are virtual machines: Debian 13 under User-Mode Linux, with systemd, cgroup v2, the systemd cgroup driver and AppArmor.
# guest-disk builds the system, and the folder "guest" has its services. Such a node has one core and 3 GiB, and its console is boot.log.
# It runs the containerd and the kubelet of the PATH, which must be containerd 2. Needs x86-64, a C compiler and ssh.

is_guest() { [[ -e $lab/$1/ssh-key ]]; }

# in_guest I COMMAND...
in_guest() {
  on 0 ssh -F none -i "$lab/$1/ssh-key" -o BatchMode=yes -o ConnectTimeout=60 -o ServerAliveInterval=60 -o LogLevel=error \
    -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o KexAlgorithms=curve25519-sha256 \
    "root@10.88.0.$((10 + $1))" "$(printf '%q ' "${@:2}")"
}

# create_guest SYSTEM: gives node I its own copy of the disk, and its port on the lab's switch.
create_guest() {
  local root=$lab/$i/mounted
  cp --sparse=always "$1/disk" "$lab/$i/disk"
  mount --mkdir -o loop,nobarrier "$lab/$i/disk" "$root"
  cp -r "${self%/*}/guest/." "$root/etc/systemd/system/"
  systemctl --quiet --root "$root" enable lab-host containerd kubelet kube-proxy
  systemctl --quiet --root "$root" mask getty.target timers.target
  # shellcheck disable=SC2046 # several paths
  cp $(type -P containerd containerd-shim-runc-v2 ctr kubelet kube-proxy) "$root/usr/local/bin/"
  configure_host "$root"
  configure_node "$root"
  # Debian 13's runc cannot start a Pod with a user namespace, so a RuntimeClass can select crun.
  for name in runc crun; do
    printf '[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.%s]\n  runtime_type = "io.containerd.runc.v2"\n' $name
    printf '  options = {SystemdCgroup = true, BinaryName = "%s"}\n' $name
  done >> "$root/etc/containerd/config.toml"
  echo 'cgroupDriver: systemd' >> "$root/etc/kubelet.yaml"
  command kubectl config view --flatten > "$root/etc/kubeconfig"
  echo "node-$i" > "$root/etc/hostname"
  printf 'ADDRESS=10.88.0.%d\nGATES=%s\n' $((10 + i)) "$gates" > "$root/etc/lab.env"
  ssh-keygen -q -t ed25519 -N '' -C lab -f "$lab/$i/ssh-key"
  install -D -m 600 "$lab/$i/ssh-key.pub" "$root/root/.ssh/authorized_keys"
  umount "$root"
  cc -O2 -shared -fPIC -Wl,-z,now -o "$lab/$i/xstate.so" "${self%/*}/xstate.c"
  nsenter --target "$(< "$lab/0/pid")" --net sh -c "ip tuntap add port$i mode tap && ip link set port$i master eth0 up &&
    ip route add 10.42.$i.0/24 via 10.88.0.$((10 + i))"
}

# Process 1 of the namespaces that contain the kernel of node I. The kernel needs the C library of its own release, hence the chroot.
# Every system call of the guest switches between two processes, which is fastest if both are on one core.
boot_guest() {
  local system root cores
  i=$1
  read -r pid _ < /proc/self/stat
  system=$("${self%/*}/guest-disk")
  root=$system/root
  is_guest "$i" || create_guest "$system"
  mount --rbind /dev "$root/dev"
  mount -t tmpfs -o size=4g memory "$root/tmp"
  mount -t proc proc "$root/proc"
  mount --bind "$lab/$i" "$root/mnt"
  cores=$(grep Cpus_allowed_list /proc/self/status)
  echo "$pid" > "$lab/$i/pid"
  taskset -c "${cores##*[!0-9]}" nsenter --target "$(< "$lab/0/pid")" --net chroot "$root" \
    env -i TMPDIR=/tmp LD_PRELOAD=/mnt/xstate.so /usr/bin/linux.uml mem=3G uml_dir=/tmp ubd0=/mnt/disk root=/dev/ubda rw \
    "vec0:transport=tap,ifname=port$i,mac=02:00:00:00:00:$((10 + i))" con=null con0=null,fd:1 lsm=apparmor systemd.firstboot=off
}

# cut_power I: the end of process 1 kills the kernel, so the node loses what it has not written to its disk.
cut_power() {
  local pid
  is_guest "$1" || fail "node $1 is not a virtual machine"
  pid=$(< "$lab/$1/pid")
  rm "$lab/$1/pid"
  kill -KILL "$pid"
  await test ! -e "/proc/$pid"
  start "$1" boot_guest
  await in_guest "$1" true
}
