#!/bin/sh
# PID 1 of a guest (guest.ts). Its root file system is that of the host, read-only, below a layer in memory. Only /var/lib is on its disk.
# The kernel's command line sets: name, address, programs, fileSystem, hasPodman, and `start`, the script that runs its agent.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root
modules=$programs/uml/usr/lib/uml/modules
mount -t proc proc /proc
insmod "$modules"/*/kernel/fs/overlayfs/overlay.ko
mount -t tmpfs tmpfs /mnt; cd /mnt; mkdir upper work root
mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root; cd root
cat > etc/fstab <<END
proc /proc proc
sysfs /sys sysfs
cgroup2 /sys/fs/cgroup cgroup2
dev /dev devtmpfs
shm /dev/shm tmpfs X-mount.mkdir
pts /dev/pts devpts X-mount.mkdir
run /run tmpfs
/dev/ubda /var/lib $fileSystem noatime$([ "$fileSystem" != ext4 ] || echo ,noinit_itable)
END
pivot_root . mnt; cd /; mount -a; mount --make-rshared /
mkdir -p /lib/modules /run/podman /run/lock /run/drbd /var/lib/drbd
ln -s "$modules"/* /lib/modules/; ln -s "$programs"/drbd/sbin/* /sbin/; ln -s "$programs/drbd/lib/drbd" /lib/
ln -sf iptables-legacy /sbin/iptables # This kernel has no nftables for IP.
printf '[engine]\nruntime = "runc"\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\n' > /etc/containers/containers.conf
echo "$name" > /proc/sys/kernel/hostname; : > /etc/resolv.conf
# Only a sync puts data on the disk.
for what in writeback expire; do echo 360000 > /proc/sys/vm/dirty_${what}_centisecs; done
ip -b - <<END
link set lo up
addr add $address/24 dev vec0
link set vec0 up
route add default dev vec0
END
busybox nc -ll -p 2000 -e /bin/sh &
if $hasPodman; then
  podman system service --time 0 &
  until [ -S /run/podman/podman.sock ]; do sleep 0.5; done
fi
while :; do [ -e /run/no-agent ] || sh "$start"; sleep 0.5; done
