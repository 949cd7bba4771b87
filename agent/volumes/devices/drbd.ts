// Controls the kernel's DRBD 8.4 with `drbdsetup`, and reads its state from /proc/drbd. orion uses the minors
// from 9000, and no file in /etc.
//
// K1. With the policy `resource-and-stonith`, a primary that loses its peer freezes, and calls a helper.
//     orion's helper decides nothing: the agent thaws the device once the log allows it. So no result of an
//     earlier call can thaw it.
// K2. DRBD has no TLS, and talks only to the tunnel, on loopback addresses that the firewall closes to all
//     users but root.
// K3. DRBD completes a flush without waiting for the peer, and loses one that is on its way to the disk when
//     the device freezes: a thaw completes only requests with data. The caller of that fsync then waits until
//     the next boot, and so does whatever drains the device, such as a resync. So an owner drops all flushes
//     if both images are write-through. Otherwise a device freezes only after its writes have stalled,
//     wherever orion has a choice.
// K4. A secondary makes each write wait for those that had completed before it began. It flushes between them
//     unless its own image is write-through. So an owner that drops flushes by mistake can cost a mirror its
//     last writes, but not its order.

import * as fs from 'node:fs';
import { quote } from '../../../src/lib/shell.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import type { KernelState } from './link.ts';
import { script, tool } from './tools.ts';

const [firstMinor, minorsMax] = [9_000, 250];
const helperParameter = '/sys/module/drbd/parameters/usermode_helper';
/** /run is often mounted with `noexec`. */
const helperFile = '/dev/orion-drbd-helper';
const network = '127.90.0.0/24';

/** Only root can listen on these. */
export const loopbackPorts = { kernel: 788, tunnel: 789 } as const;

export const loopbackOf = (minor: number): string => `127.90.0.${minor - firstMinor + 1}`;
export const devicePathOf = (minor: number): string => `/dev/drbd${minor}`;
const resourceOf = (minor: number): string => `orion-${minor}`;
const addressesOf = (minor: number): readonly string[] =>
  [loopbackPorts.kernel, loopbackPorts.tunnel].map((port) => `ipv4:${loopbackOf(minor)}:${port}`);

const unconnected =
  /^(WFConnection|WFReportParams|Unconnected|Timeout|BrokenPipe|NetworkFailure|ProtocolError|TearDown|Disconnecting)$/;

/** Undefined if there is no such minor. Reading never waits for a device. */
export function readKernel(minor: number, text = readOr('/proc/drbd')): KernelState | undefined {
  const [, state, role, disk = 'Diskless', peerDisk, io] =
    new RegExp(`^ *${minor}: cs:(\\w+)(?: ro:(\\w+)/\\w+ ds:(\\w+)/(\\w+) . ([rs]))?`, 'm').exec(text) ?? [];
  if (state === undefined) return undefined;
  let connection: KernelState['connection'] = unconnected.test(state) ? 'waiting' : 'syncing';
  if (state === 'StandAlone' || state === 'Unconfigured') connection = 'none';
  if (state === 'Connected' && disk === 'UpToDate' && peerDisk === 'UpToDate') connection = 'equal';
  const flaw = disk === 'Diskless' || disk === 'Failed' ? 'failed' : 'behind';
  return {
    isPrimary: role === 'Primary',
    connection,
    disk: disk === 'UpToDate' ? 'good' : flaw,
    isFrozen: io === 's',
  };
}

/** The open requests of a device, and how many wait for its disk and for its peer. */
export type Requests = Readonly<Record<'all' | 'local' | 'remote', number>>;

/** Those that a frozen device holds do not count. */
export function readRequests(minor: number, text = readOr('/proc/drbd')): Requests {
  const [, local = 0, remote = 0, all = 0] =
    new RegExp(`^ *${minor}: .* r\\S+\\n.* lo:(\\d+) pe:(\\d+) .* ap:(\\d+)`, 'm').exec(text) ?? [];
  return { all: Number(all), local: Number(local), remote: Number(remote) };
}

/** Loads the modules, and returns a minor that is free. */
export async function createMinor(): Promise<number> {
  if (!fs.existsSync('/proc/drbd') || !fs.existsSync('/sys/module/loop'))
    await tool('modprobe', '-a', 'drbd', 'loop');
  replaceHelper();
  for (let minor = firstMinor; minor < firstMinor + minorsMax; minor++) {
    if (readKernel(minor) !== undefined || claimed.has(minor)) continue;
    claimed.add(minor);
    try {
      await script('drbdsetup new-resource $1; drbdsetup new-minor $1 $2 0', resourceOf(minor), minor);
      return minor;
    } finally {
      claimed.delete(minor);
    }
  }
  throw new Error(`a machine has at most ${minorsMax} synchronous volumes`);
}

/** The minors that are being created. */
const claimed = new Set<number>();

/**
 * Installs orion's helper (K1). The kernel has only one, so this one passes on the calls for other resources.
 */
function replaceHelper(): void {
  const present = readOr(helperParameter).trim();
  if (present === helperFile) return;
  const script = `#!/bin/sh\ncase "$2" in orion-*|minor-9[0-2][0-9][0-9]) exit 0 ;; esac\nexec ${quote(present)} "$@"\n`;
  fs.writeFileSync(helperFile, script, { mode: 0o700 });
  fs.writeFileSync(helperParameter, helperFile);
}

/**
 * Returns the loop devices, which go away when DRBD lets go of them. `isNew`: DRBD forgets what it knew of
 * the image.
 */
export async function attach(
  minor: number,
  files: Readonly<Record<'image' | 'meta', string>>,
  isNew: boolean,
): Promise<string[]> {
  const lines = `image=$(losetup --find --show --nooverlap "$2") meta=$(losetup --find --show --nooverlap "$3")
    trap 'losetup --detach $image $meta' EXIT
    # fstrim would give up the reserved space.
    for loop in $image $meta; do echo 0 > /sys/block/\${loop#/dev/}/queue/discard_max_bytes; done
    # This saves a second cache, where the file system allows it.
    losetup --direct-io=on $image 2> /dev/null || :
    drbdmeta --force $1 v08 $meta flex-external $4 > /dev/null
    # The activity log would only shorten the resync after a crash, which compares all blocks anyway.
    drbdsetup attach $1 $image $meta flexible --al-updates=no --on-io-error=detach
    echo $image $meta`;
  return (await script(lines, minor, files.image, files.meta, isNew ? 'create-md' : 'apply-al')).split(' ');
}

/**
 * A script that closes DRBD's loopback addresses to all users but root (K2). The kernel's own sockets have no
 * user, and pass.
 */
export const closeLoopback = `rule='OUTPUT -d ${network} -m owner --uid-owner 1-4294967294 -j REJECT'
  nft 'add table ip orion-drbd; flush table ip orion-drbd; table ip orion-drbd {
    chain output { type filter hook output priority 0; ip daddr ${network} meta skuid != 0 reject; }; }' 2> /dev/null ||
    iptables -w -C $rule 2> /dev/null || iptables -w -I $rule`;

const cacheFileOf = (minor: number): string => `/sys/block/drbd${minor}/queue/write_cache`;

/** Sets whether DRBD flushes the image to keep the order of writes (K4). */
export const flushBetweenWrites = (minor: number, isNeeded: boolean): Promise<string> =>
  tool('drbdsetup', 'disk-options', minor, `--disk-flushes=${isNeeded ? 'yes' : 'no'}`);

/** Makes the device pass flushes on to its image. Do not call it for a frozen device. */
export const passFlushes = (minor: number): Promise<void> =>
  fs.promises.writeFile(cacheFileOf(minor), 'write back');

/**
 * Makes the kernel drop the flushes of the device (K3). From Linux 6.11 on, this waits while the device is
 * frozen.
 */
export const dropFlushes = (minor: number): Promise<string> =>
  script(`echo 'write through' > ${cacheFileOf(minor)}`);

/** Waits for the open requests. It would thaw a frozen device. */
export const drain = (minor: number): Promise<string> => tool('drbdsetup', 'resume-io', minor);

/** A resync starts at this rate at most, and speeds up while the disks and the network keep pace. */
const firstKibPerSecond = 50_000;

/**
 * A silent peer is given up after 2 to 3 s. After a split, the side that is not primary takes the data of the
 * other.
 */
export async function connectToTunnel(minor: number, megabytesPerSecond: number): Promise<void> {
  const kibPerSecond = Math.min(4_000_000, Math.max(1_000, Math.round(megabytesPerSecond * 976)));
  const lines = `${closeLoopback}
    drbdsetup disk-options $1 --c-max-rate=$2 --resync-rate=${Math.min(kibPerSecond, firstKibPerSecond)} --c-min-rate=$(($2 / 2)) --c-fill-target=4M
    drbdsetup connect $3 $4 $5 --protocol=C --ping-int=1 --ping-timeout=20 --connect-int=1 --socket-check-timeout=3 \\
      --csums-alg=sha256 --max-buffers=32000 --after-sb-1pri=discard-secondary --always-asbp=yes`;
  await script(lines, minor, kibPerSecond, resourceOf(minor), ...addressesOf(minor));
}

/**
 * Disconnects without a handshake, in which a bound owner would mark its mirror as outdated, and continue
 * alone.
 */
export async function disconnect(minor: number): Promise<void> {
  if ((readKernel(minor)?.connection ?? 'none') !== 'none')
    await tool('drbdsetup', 'disconnect', ...addressesOf(minor), '--force');
}

/** Makes a primary freeze when it loses its peer (K1). */
export const freezeOnLoss = (minor: number): Promise<string> =>
  tool('drbdsetup', 'disk-options', minor, '--fencing=resource-and-stonith');

/**
 * Disconnects, and thaws a primary. Writes that wait for the mirror succeed, if this node's disk has them.
 */
export async function goAlone(minor: number): Promise<void> {
  const { isPrimary = false, disk } = readKernel(minor) ?? {};
  // K3: with the policy of K1, the disconnection would freeze it. `resume-io` drains a device that is not frozen.
  if (isPrimary && disk !== 'failed') await tool('drbdsetup', 'disk-options', minor, '--fencing=dont-care');
  await disconnect(minor);
  if (readKernel(minor)?.isFrozen === true) await tool('drbdsetup', 'resume-io', minor);
}

/** Removes the device. Returns false while it is open. */
export const removeMinor = (minor: number): Promise<boolean> =>
  tool('drbdsetup', 'down', resourceOf(minor)).then(
    () => true,
    () => false,
  );
