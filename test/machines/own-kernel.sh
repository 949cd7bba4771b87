# The part of machines.sh for a machine with a kernel of its own: User-Mode Linux, which `.ci/install uml` unpacks (x86 only).
# It needs no KVM. It has pure cgroup v2 with all controllers, and a page cache and a drive's cache that a pulled plug loses. It has one CPU, slow system calls,
# and no /nas. Debian builds it without the nftables families ip and inet, so NAME.orion does not work, and Podman uses iptables-legacy.

uml=${ORION_TEST_PROGRAMS:-$(dirname "$self")/../../.orion/runtimes}/uml

has_kernel() { [ -f "$dir/$1/disk.img" ]; }

# Runs in a mount namespace of its own: writes the disk of machine $1, from the base.
format() {
  local n=$1 files=$dir/$1 unit program
  [ -d "$uml" ] || { echo "User-Mode Linux is missing: run .ci/install uml" >&2; return 1; }
  mkdir -p "$files"/{disk,work,root}; rm -f "$files/disk.img.undo"
  cc -O2 -shared -fPIC -Wl,-z,now -o "$files/drive.so" "$(dirname "$self")/uml-drive.c"
  mount_root "$n"
  mkdir -p share usr/lib/modules root/.ssh; cp -a "$uml/usr/lib/uml/modules/." usr/lib/modules
  echo 'none /share hostfs ro' > etc/fstab
  ssh-keygen -q -t ed25519 -N '' -f "$files/key"; cp "$files/key.pub" root/.ssh/authorized_keys
  echo "$(address_of "$n") $(cat etc/ssh/ssh_host_ed25519_key.pub)" > "$files/known_hosts"
  # Undo what the base needs for a shared kernel.
  rm etc/containers/{containers,storage}.conf etc/systemd/system/systemd-{sysctl,modules-load}.service
  for program in iptables ip6tables; do chroot . update-alternatives --quiet --set $program /usr/sbin/$program-legacy; done
  # Outside a container, networkd waits for udev, which the base lacks. The other units only slow down boots and logins.
  for unit in systemd-networkd{.service,.socket,-wait-online.service} {getty@,user@,podman-auto-update,podman-restart}.service; do
    ln -sf /dev/null "etc/systemd/system/$unit"
  done
  cat > etc/systemd/system/lan.service <<END
[Unit]
Before=network.target network-online.target
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec "ip addr add $(address_of "$n")/24 dev vec0; ip link set vec0 up; ip route add default via 10.77.0.1"
[Install]
WantedBy=multi-user.target
END
  chroot . systemctl -q enable lan ssh
  mke2fs -q -t ext4 -E lazy_itable_init=0 -d . "$files/disk.img" 6G > /dev/null
}

# Runs as PID 1 of the new namespaces, so all processes of the kernel end with it.
boot_kernel() {
  local n=$1 files=$dir/$1 cpus cpu
  ip -n "$lan" tuntap add "pi$n" mode tap vnet_hdr; ip -n "$lan" link set "pi$n" master br0 up
  mkdir -p "$dir/share"; mount -t tmpfs tmpfs /dev/shm # The machine's memory is a file there.
  # The kernel traces its processes, which is faster on the same CPU. The first machine gets the first one, and the others the last.
  cpus=$(sed -n 's/^Cpus_allowed_list:\s*//p' /proc/self/status)
  if [ "$n" = 1 ]; then cpu=${cpus%%[,-]*}; else cpu=${cpus##*[,-]}; fi
  TMPDIR=/dev/shm nsenter "--net=/run/netns/$lan" taskset -c "$cpu" env "LD_PRELOAD=$files/drive.so" "DRIVE=$files/disk.img" \
    "$uml/usr/bin/linux.uml" mem=1536M "ubd0=$files/disk.img" root=/dev/ubda rw \
    "hostfs=$dir/share" uml_dir=/dev/shm "vec0:transport=tap,ifname=pi$n,mac=$(mac_of "$n")" con=null con0=null,fd:1
}

# All commands of a boot share one connection. It is in the kernel's PID namespace, so it ends when the machine loses power.
enter_kernel() {
  local n=$1 files=$dir/$1; shift
  exec nsenter -t "$(pid1 "$n")" --pid "--net=/run/netns/$lan" ssh -F none -i "$files/key" -o IdentitiesOnly=yes -o IdentityAgent=none \
    -o BatchMode=yes -o ConnectTimeout=30 -o LogLevel=ERROR -o "UserKnownHostsFile=$files/known_hosts" \
    -o ControlMaster=auto -o "ControlPath=$files/ssh" -o ControlPersist=yes "root@$(address_of "$n")" "${*@Q}"
}
