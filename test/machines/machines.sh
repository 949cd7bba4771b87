#!/usr/bin/env bash
# Test machines on one Linux host. Each boots systemd as PID 1, with its own root file system (an overlay over one Debian base), /run,
# /dev, cgroup subtree and network. They share a bridge that has no route out. Needs root, debootstrap, util-linux and iproute2.
#
#   machines.sh build           create the base file system, once
#   machines.sh fetch PACKAGE   download it to /share/packages/PACKAGE, with what the base lacks; only these two use the network
#   machines.sh kernel N...     empty the disk, and give the machine a kernel of its own (own-kernel.sh) until it is wiped
#   machines.sh up N...         power on; machine N is "pi-N" at 10.77.0.1N, with the user tester (sudo without password)
#   machines.sh root N CMD...   run CMD on machine N as root
#   machines.sh user N 'LINE'   run a line in a login shell of tester; without LINE, an interactive shell
#   machines.sh lan CMD...      run a program of the host in the machines' network, at 10.77.0.1
#   machines.sh off N...        shut down cleanly
#   machines.sh pull N...       pull the plug: the link goes down, then PID 1 is killed (a shared kernel keeps its page cache)
#   machines.sh wipe N...       pull the plug, and empty the disk
#   machines.sh down            pull all plugs, and remove network and cgroups; disks stay
#   machines.sh contain CMD...  run CMD in namespaces of its own; however it ends, its processes, machines and their disks are gone
#
# MACHINES_DIR (default /var/tmp/orion-machines) holds all files; its directory `share` is /share on every machine, and `nas` the writable /nas.
# /plain is the part of a machine's disk that is no overlay, for programs that mount overlays themselves.
# MACHINES_SUITE is bookworm (default, systemd 252) or trixie (systemd 257).
# Machines that share the host's kernel have real root: they contain mistakes, not attackers.
set -euo pipefail
self=$(readlink -f "$0")
dir=${MACHINES_DIR:-/var/tmp/orion-machines}
name=$(basename "$dir")
lan=$name-lan
cg=$(findmnt -n -t cgroup2 -o TARGET | head -1)$(sed -n 's/^0:://p' /proc/self/cgroup | sed "s,/$name-machines/.*,,; s,/$,,")/$name-machines
clean_env=(env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C.UTF-8 "TERM=${TERM:-dumb}")
packages=systemd,systemd-sysv,dbus,dbus-user-session,libpam-systemd,sudo,iproute2,procps,curl,ca-certificates,less,login,jq,git,libstdc++6,busybox-static
packages+=,podman,netavark,aardvark-dns,nftables,iptables,runc,uidmap,slirp4netns,iputils-arping,attr,openssh-server,kmod

source "$(dirname "$self")/own-kernel.sh"

address_of() { echo "10.77.0.$((10 + $1))"; }
mac_of() { printf '02:77:00:00:00:%02x' "$1"; }
host_mirror() { apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p; }

build() {
  local base=$dir/base mirror
  mkdir -p "$dir"; exec 9> "$dir/build.lock"; flock 9 # two suites may ask at once
  [ "$(cat "$base/.packages" 2>/dev/null)" != "$packages" ] || return 0 # written last
  [ -n "$(host_mirror)" ] || apt-get update -qq
  mirror=$(host_mirror)
  rm -rf "$base"
  nice -n 10 debootstrap --variant=minbase --include="$packages" "${MACHINES_SUITE:-bookworm}" "$base" "$mirror"
  chroot "$base" useradd -m -s /bin/bash -G sudo tester
  echo 'tester ALL=(ALL) NOPASSWD: ALL' > "$base/etc/sudoers.d/tester"
  # Units that would reach the shared kernel, or wait for hardware.
  for unit in systemd-{sysctl,binfmt,modules-load,pstore,random-seed}.service proc-sys-fs-binfmt_misc.automount console-getty.service \
    getty@tty1.service systemd-journald-audit.socket sys-kernel-{config,debug,tracing}.mount dev-hugepages.mount {apt-daily,apt-daily-upgrade,fstrim,e2scrub_all}.timer e2scrub_reap.service; do
    ln -sf /dev/null "$base/etc/systemd/system/$unit"
  done
  chroot "$base" systemctl -q enable systemd-networkd systemd-networkd-wait-online
  chroot "$base" systemctl -q disable ssh
  : > "$base/etc/apt/sources.list" # no mirror is reachable
  : > "$base/etc/machine-id"; rm -f "$base/var/lib/dbus/machine-id" "$base/etc/resolv.conf"
  echo 'nameserver 10.77.0.1' > "$base/etc/resolv.conf"
  # No cgroup controllers and no raising of limits in a machine.
  printf '[containers]\npids_limit = 0\ndefault_ulimits = ["nofile=4096:4096","nproc=4096:4096"]\n[engine]\nruntime = "runc"\n' > "$base/etc/containers/containers.conf"
  printf '[storage]\ndriver = "vfs"\nrunroot = "/run/containers/storage"\ngraphroot = "/var/lib/containers/storage"\n' > "$base/etc/containers/storage.conf"
  echo "$packages" > "$base/.packages"
}

fetch() {
  local state=$dir/apt target=$dir/share/packages/$1
  mkdir -p "$state/lists/partial" "$target/partial"
  echo "deb $(host_mirror) ${MACHINES_SUITE:-bookworm} main" > "$state/sources.list"
  local apt=(apt-get -qq -o "Dir::Etc::SourceList=$state/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State=$state" -o "Dir::Cache=$state"
    -o "Dir::State::status=$dir/base/var/lib/dpkg/status" -o "Dir::Cache::archives=$target" -o Debug::NoLocking=1)
  "${apt[@]}" update
  "${apt[@]}" install --download-only --no-install-recommends "$1"
}

network() (
  mkdir -p "$dir"; exec 7> "$dir/network.lock"; flock 7 # A server and its client may ask at once.
  [ ! -e "/run/netns/$lan" ] || exit 0
  ip netns add "$lan"; ip -n "$lan" link set lo up
  ip -n "$lan" link add br0 type bridge mcast_snooping 0; ip -n "$lan" addr add 10.77.0.1/24 dev br0; ip -n "$lan" link set br0 up
)

# PID 1 of machine $1 as the host sees it; fails if the machine is off.
pid1() {
  local p; p=$(cat "$cg/$1/init.scope/cgroup.procs" 2>/dev/null) || return 1
  for p in $p; do grep -qE '^NSpid:.*\s1$' "/proc/$p/status" 2>/dev/null && { echo "$p"; return; }; done; return 1
}
drop_cgroup() { for _ in $(seq 50); do [ -d "$1" ] || return 0; find "$1" -depth -type d -exec rmdir {} + 2>/dev/null || sleep 0.1; done; }

# Mounts the root file system of machine $1, and changes to it.
mount_root() {
  local n=$1 files=$dir/$1
  mount -t overlay overlay -o "lowerdir=$dir/base,upperdir=$files/disk,workdir=$files/work" "$files/root"; cd "$files/root"
  [ ! -e etc/systemd/network/eth0.network ] || return 0
  echo "pi-$n" > etc/hostname; printf '127.0.0.1 localhost\n::1 localhost\n127.0.1.1 pi-%s\n' "$n" > etc/hosts
  printf '[Match]\nName=eth0\n[Network]\nAddress=%s/24\nGateway=10.77.0.1\nIPv6AcceptRA=no\nLinkLocalAddressing=no\n' "$(address_of "$n")" > etc/systemd/network/eth0.network
}

# Runs as PID 1 of the new namespaces: mounts the machine, and becomes its systemd.
boot() {
  local n=$1 files=$dir/$1
  ip link add eth0 address "$(mac_of "$n")" type veth peer name "pi$n" netns "$lan"
  ip -n "$lan" link set "pi$n" master br0 up
  mount_root "$n"
  mkdir -p share "$dir/share"; mount --bind -o ro "$dir/share" share
  mkdir -p nas "$dir/nas"; mount --bind "$dir/nas" nas
  mkdir -p plain "$files/plain"; mount --bind "$files/plain" plain
  mount -t proc proc proc; mount --bind proc/sys/net proc/sys/net
  mount --rbind proc/sys proc/sys; mount -o remount,bind,ro proc/sys
  [ ! -e proc/sysrq-trigger ] || mount --bind -o ro proc/sysrq-trigger proc/sysrq-trigger
  mount -t sysfs -o ro sysfs sys; mount -t cgroup2 cgroup2 sys/fs/cgroup
  mount -t tmpfs -o mode=755 tmpfs run; mount -t tmpfs -o mode=755 tmpfs dev; mkdir dev/pts dev/shm dev/net
  for node in null:1:3 zero:1:5 full:1:7 random:1:8 urandom:1:9 tty:5:0 net/tun:10:200; do
    IFS=: read -r file major minor <<< "$node"; mknod -m 666 "dev/$file" c "$major" "$minor"
  done
  mount -t devpts -o newinstance,ptmxmode=666,mode=620,gid=5 devpts dev/pts; ln -s pts/ptmx dev/ptmx
  mount -t tmpfs -o mode=1777 tmpfs dev/shm
  : > "$files/console.log"; touch dev/console; mount --bind "$files/console.log" dev/console
  # Each boot needs an id of its own: the kernel's is the same for all machines and boots.
  cat /proc/sys/kernel/random/uuid > run/boot_id; chmod 444 run/boot_id; mount --bind run/boot_id proc/sys/kernel/random/boot_id
  # Rootless containers may mount /proc only if an uncovered one exists.
  mkdir -m 700 run/whole; mkdir run/whole/proc; mount -t proc proc run/whole/proc
  mkdir run/old; pivot_root . run/old; cd /; hash -r; umount -l /run/old; rmdir /run/old; mount --make-rshared /
  exec "${clean_env[@]}" container=machines setpriv --bounding-set -sys_time,-sys_module,-sys_rawio,-syslog,-wake_alarm /lib/systemd/systemd
}

# Runs while machine $1 has power. The kernel ends PID 1 of a namespace with SIGHUP (129) if it asks for a reboot.
power() {
  local n=$1 code=129 group=$cg/$1 boot=_boot
  if has_kernel "$n"; then group+=/init.scope boot=_boot_kernel; fi # systemd moves itself there
  while [ $code = 129 ]; do
    drop_cgroup "$cg/$n"; mkdir -p "$group"; ip -n "$lan" link del "pi$n" 2>/dev/null || true; code=0
    (echo "$BASHPID" > "$group/cgroup.procs"; exec unshare --pid --fork --mount --net --uts --ipc --cgroup "$self" $boot "$n") || code=$?
  done
  ip -n "$lan" link del "pi$n" 2>/dev/null || true; drop_cgroup "$cg/$n"
}

enter() {
  local n=$1 p; shift; p=$(pid1 "$n") || { echo "machine $n is off" >&2; return 1; }
  if has_kernel "$n"; then (enter_kernel "$n" "${clean_env[@]}" "$@"); return; fi
  (mkdir -p "$cg/$n/visitors"; echo "$BASHPID" > "$cg/$n/visitors/cgroup.procs"; exec nsenter -t "$p" -a "${clean_env[@]}" "$@")
}
wait_off() { flock -w 150 "$dir/$1/power" true; }
pull() {
  local n p
  for n; do ip -n "$lan" link set "pi$n" nomaster 2>/dev/null || true; done
  for n; do if p=$(pid1 "$n"); then kill -9 "$p"; fi; done
  for n; do [ ! -d "$dir/$n" ] || wait_off "$n"; done
}
known() { find "$dir" -mindepth 1 -maxdepth 1 -name '[0-9]*' -printf '%f\n' | sort -n; }
wipe() { local n; pull "$@"; for n; do rm -rf "${dir:?}/${n:?}"; done; }

# The kernel ends all processes of a PID namespace with its PID 1, and their mounts and networks with them.
contain() {
  mkdir -p "$dir" /run/netns; exec 8> "$dir/run.lock"; flock 8
  "$self" down # what a run with --keep has left
  export TMPDIR=$dir/tmp; mkdir -p "$TMPDIR"
  trap 'trap "" INT TERM HUP; kill -9 $(jobs -p) 2>/dev/null || true; wait 2>/dev/null; pull $(known); drop_cgroup "$cg"; wipe $(known); rm -rf "$TMPDIR"' EXIT
  trap 'exit 1' INT TERM HUP
  setpriv --pdeathsig KILL unshare --pid --kill-child --mount-proc bash -ec 'mount -t tmpfs tmpfs /run/netns; "$@"; exit' contained "$@" &
  wait $!
}

verb=${1:-help}; shift || true
case $verb in
  build) build ;;
  fetch) fetch "$1" ;;
  kernel) wipe "$@"; for n; do unshare --mount "$self" _format "$n"; done ;;
  up)
    network
    for n; do mkdir -p "$dir/$n"/{disk,work,root}; setsid flock -n -o "$dir/$n/power" "$self" _power "$n" < /dev/null >> "$dir/$n/power.log" 2>&1 & done
    for n; do
      SECONDS=0
      while [ $SECONDS -lt 300 ]; do state=$(enter "$n" systemctl is-system-running 2>/dev/null) || true; [[ $state =~ running|degraded ]] && break; sleep 0.2; done
      [[ $state =~ running|degraded ]] || { echo "pi-$n did not boot ($state): see $dir/$n/power.log" >&2; exit 1; }
    done ;;
  root) enter "$@" ;;
  user) if [ $# = 1 ]; then enter "$1" runuser -P -l tester; else enter "$1" runuser -l tester -c "$2"; fi ;;
  lan) network; exec nsenter "--net=/run/netns/$lan" "$@" ;;
  off) for n; do enter "$n" systemctl poweroff || true; done; for n; do wait_off "$n"; done ;;
  pull) pull "$@" ;;
  wipe) wipe "$@" ;;
  down) pull $(known); drop_cgroup "$cg"; ip netns del "$lan" 2>/dev/null || true ;;
  contain) contain "$@" ;;
  _format) format "$1" ;;
  _boot) boot "$1" ;;
  _boot_kernel) boot_kernel "$1" ;;
  _power) power "$1" ;;
  *) sed -n '2,/^set /s/^# \?//p' "$self" ;;
esac
