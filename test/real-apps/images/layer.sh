#!/usr/bin/env bash
# Makes one layer of an image as the file WORK/layer.tar. Needs root, and mounts of its own (unshare --mount).
#
#   layer.sh base WORK SUITE                      a minimal Debian
#   layer.sh change WORK PACKAGES SCRIPT TAR...   on top of the layers TAR, install PACKAGES, add WORK/files, and run SCRIPT
#
# Packages come from this machine's mirror. They are installed, and SCRIPT runs, without a network. A layer cannot delete files of another.
set -euo pipefail
verb=$1 work=$2
cd "$work"

host_mirror() { apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' | sed -n 1p; }
mirror() { [ -n "$(host_mirror)" ] || apt-get update -qq >&2; host_mirror; }

inside() {
  unshare --net --uts --pid --fork --mount-proc="$work/root/proc" chroot root \
    env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"
}

base() {
  debootstrap --variant=minbase --include=gosu "$1" upper "$(mirror)"
  # Packages start no servers, and bring no manuals.
  printf '#!/bin/sh\nexit 101\n' > upper/usr/sbin/policy-rc.d; chmod +x upper/usr/sbin/policy-rc.d
  { echo force-unsafe-io; printf 'path-exclude=/usr/share/%s/*\n' doc info locale man; } > upper/etc/dpkg/dpkg.cfg.d/slim
  rm -rf upper/usr/share/{doc,info,locale,man}/* upper/var/cache/apt/{archives/*.deb,*.bin} upper/var/lib/apt/lists/*
  mkdir upper/usr/share/man/man{1,7}
  : > upper/etc/apt/sources.list; : > upper/etc/resolv.conf
}

install_packages() {
  mkdir -p apt/{lists,archives}/partial
  echo "deb $(mirror) $(. lower/etc/os-release; echo "$VERSION_CODENAME") main" > apt/sources.list
  local apt=(apt-get -qq -o "Dir::Etc::SourceList=$work/apt/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State=$work/apt"
    -o "Dir::Cache=$work/apt" -o "Dir::State::status=$work/lower/var/lib/dpkg/status" -o Debug::NoLocking=1 -o APT::Sandbox::User=root)
  "${apt[@]}" update
  "${apt[@]}" install --download-only --no-install-recommends "$@"
  mount --bind apt/archives root/var/cache/apt/archives
  inside sh -ec 'apt-get install -y -qq -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= --no-install-recommends /var/cache/apt/archives/*.deb'
}

change() {
  local packages=$1 script=$2 tar; shift 2
  mkdir lower upper overlay root
  for tar; do tar -xf "$tar" --numeric-owner -C lower; done
  mount -t overlay overlay -o lowerdir=lower,upperdir=upper,workdir=overlay,metacopy=off,redirect_dir=off root
  [ -z "$packages" ] || install_packages $packages
  tar -C files -c . | tar -C root -x --no-overwrite-dir --keep-directory-symlink --no-same-owner
  inside bash -ec "$script"
  umount -R root
  find upper -type c -delete # the overlay's marks of deleted files
}

umask 022
"$verb" "${@:3}"
tar -cf layer.tar --numeric-owner -C upper .
