#!/bin/busybox sh
# PID 1 of the virtual machine (machine.ts). Its root file system is that of the host, read-only, below a layer in memory.
# The kernel's command line sets `address`.
/bin/busybox --install -s /bin
for module in /modules/*; do insmod "$module"; done
mkdir /host /layer /new
mount -t 9p -o trans=virtio,ro,cache=loose,msize=512000 host /host
mount -t tmpfs tmpfs /layer; mkdir /layer/upper /layer/work
mount -t overlay -o lowerdir=/host,upperdir=/layer/upper,workdir=/layer/work overlay /new
cd /new
mount -t proc proc proc; mount -t sysfs sysfs sys; mount -t cgroup2 cgroup2 sys/fs/cgroup; mount -t devtmpfs dev dev
mkdir dev/shm dev/pts; mount -t devpts pts dev/pts
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin; ln -s fd/1 dev/stdout; ln -s fd/2 dev/stderr
for directory in dev/shm run tmp var/lib; do mount -t tmpfs tmpfs $directory; done
printf '[engine]\nruntime = "runc"\ncgroup_manager = "cgroupfs"\nevents_logger = "file"\n' > etc/containers/containers.conf
: > etc/resolv.conf; : > etc/fstab; hostname localhost
ip link set lo up; ip addr add "$address/24" dev eth0; ip link set eth0 up; ip route add default dev eth0
export PATH=/usr/sbin:/usr/bin HOME=/root
exec /bin/switch_root /new /bin/sh -c 'mount --make-rshared /; busybox nc -ll -p 2000 -e /bin/sh & while :; do sleep 9999; done'
