#!/bin/bash
# Unpacks Debian's kernel, qemu, ZFS and the servers of NFS and SMB into DIRECTORY/usr, with the dependencies that this machine lacks:
#   install.sh DIRECTORY
# Installing them would change how this machine boots, and start servers. The build of ZFS takes 10 minutes of CPU time.
set -euo pipefail
target=$1 work=$1.work
rm -rf "$work"/{archives,root}
mkdir -p "$work"/{lists,archives}/partial "$work"/root/usr/{bin,sbin,lib}
cd "$work"

mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | head -1)
{
  apt-get indextargets --format '$(REPO_URI) $(RELEASE)' 'Origin: Debian' | grep -v backports | sort -u
  echo "$mirror bookworm-backports"
} | sed 's|.*|deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] & main contrib|' >sources.list
apt=(apt-get -qq -o Dir::Etc::sourcelist="$work/sources.list" -o Dir::Etc::sourceparts=- -o Dir::Cache="$work" -o Dir::State::lists="$work/lists")
download() { "${apt[@]}" install -y --download-only --no-install-recommends "$@"; }
"${apt[@]}" update
download --reinstall linux-{image,headers}-amd64/bookworm qemu-system-x86 kmod nfs-kernel-server cifs-utils samba
download -t bookworm-backports zfs-dkms zfsutils-linux

ln -s usr/{bin,sbin,lib} root
for package in archives/*.deb; do dpkg-deb --fsys-tarfile "$package" | tar -x --keep-directory-symlink -C root; done
kernel=$(ls root/usr/lib/modules)

unshare --mount bash -euc '
  kernel=$0
  mount -t overlay -o "lowerdir=$PWD/root/usr:/usr" overlay /usr
  if [ ! -e zfs/module/zfs.ko ]; then
    cp -aT /usr/src/zfs-* zfs
    (cd zfs && ./configure -q --with-config=kernel --with-linux="/usr/src/linux-headers-${kernel%amd64}common" \
      --with-linux-obj="/usr/src/linux-headers-$kernel" && make -s -j"$(nproc)" -C module)
  fi
  mkdir "root/usr/lib/modules/$kernel/extra"
  for module in spl zfs; do strip -g -o "root/usr/lib/modules/$kernel/extra/$module.ko" "zfs/module/$module.ko"; done
  depmod -b root/usr "$kernel"' "$kernel"

mv "root/boot/vmlinuz-$kernel" root/vmlinuz
mv -T root "$target"
rm -rf "$work"
