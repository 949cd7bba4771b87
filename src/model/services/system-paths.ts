// Distinguishes a node's system paths from data. Each node has its own, so they are never copied.

import { isWithin } from '../../lib/posix-path.ts';

const runtimeDirectories = ['dbus', 'udev', 'systemd', 'user', 'log', 'containerd', 'podman', 'avahi-daemon'];

const trees = `/dev /proc /sys /boot /lib/modules /opt/vc /tmp/.X11-unix /var/lib/dbus /var/log/journal
  /usr/bin /usr/lib /usr/share/zoneinfo /usr/share/fonts /etc/ssl/certs`
  .split(/\s+/)
  .concat(runtimeDirectories.flatMap((name) => [`/run/${name}`, `/var/run/${name}`]));

const exact =
  /^\/(?:|etc|tmp|run|var\/(?:run|log|lib\/docker(?:\/volumes|\/containers)?)|etc\/(?:localtime|timezone|machine-id|hostname|hosts|resolv\.conf|passwd|group|os-release))$/;

export const isSystemPath = (path: string): boolean =>
  exact.test(path) || /\.sock(?:et)?$/.test(path) || isWithin(path, trees);

const ofMachine =
  /^\/(?:(?:var\/)?run(?!\/secrets\/)|var\/log|var\/lib\/(?:docker|containers|orion)|(?:usr\/(?:local\/)?)?(?:s?bin|lib\w*)|etc\/(?:g?shadow-?|sudoers(?:\.d)?|sub[ug]id|fstab|mtab|issue|lsb-release|pam\.d|systemd|docker|ssh$|ssh\/ssh_host_[^/]+))(?:\/|$)/;

/** It describes its machine, or works only there. So a copy would be wrong on another node, although that need not have the path. */
export const isOfMachine = (path: string): boolean => isSystemPath(path) || ofMachine.test(path);

/** A directory that holds far more than the data of one app, as a file manager or a backup tool mounts it. */
export const isWideDirectory = (path: string): boolean =>
  /^\/(?:home(?:\/[^/]+)?|root|mnt|media|srv|opt|var(?:\/lib)?|usr)$/.test(path);
