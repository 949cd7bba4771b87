// A virtual machine with Debian's own kernel, which has ZFS, NFS and CIFS. qemu emulates its processor, so it is slow.
//
// It runs agents and no systemd. Their peer is a process of the host. A power cut loses its memory, but no write cache of a disk.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { prioritize } from '../e2e/priority.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { run } from '../machines/machine.ts';
import { programs, runOn } from '../sync/guest.ts';

const installed = join(programs, 'debian-kernel');
const address = '10.78.0.11';

/** Only ends a hang. */
export const patienceMs = 600_000;

/** Once, after `enterNamespaces`. Adds the programs of install.sh to /usr, and makes the network device and the initial RAM disk. */
export async function prepareHost(directory: string): Promise<void> {
  const script = `mount -t overlay -o lowerdir=${installed}/usr:/usr overlay /usr
    ip tuntap add vm mode tap; ip link set vm master lan up
    mkdir -p initrd/bin initrd/modules; cd initrd; cp /bin/busybox bin; cp ${projectRoot}/test/debian/init.sh init
    modprobe -d ${installed}/usr -S "$(ls ${installed}/usr/lib/modules)" --show-depends -a virtio_pci virtio_blk virtio_net 9pnet_virtio 9p overlay |
      awk '!seen[$2]++ { printf "%s modules/%02d.ko\\n", $2, NR }' | xargs -L1 cp
    find . | busybox cpio -o -H newc > ../initrd.cpio`;
  await run('sh', ['-ec', script], directory);
}

export class Machine {
  readonly #directory: string;
  readonly #disks: readonly string[];
  readonly #log: string;
  #qemu: ChildProcess | undefined;

  /** `directory` is that of {@link prepareHost}. Its disks are empty, and are /dev/vda, /dev/vdb and so on. */
  constructor(directory: string, name: string, disks: number) {
    this.#directory = directory;
    this.#log = join(directory, `${name}.log`);
    this.#disks = Array.from({ length: disks }, (_, at) => join(directory, `${name}-${at}.img`));
    for (const disk of this.#disks) {
      fs.writeFileSync(disk, '');
      fs.truncateSync(disk, 2 * 2 ** 30);
    }
  }

  async powerOn(): Promise<void> {
    const options = `-accel tcg -cpu Westmere -m 3G -nodefaults -display none -serial stdio -no-reboot
      -kernel ${installed}/vmlinuz -initrd ${this.#directory}/initrd.cpio
      -virtfs local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap
      -netdev tap,id=lan,ifname=vm,script=no,downscript=no -device virtio-net-pci,netdev=lan,romfile=`.split(
      /\s+/,
    );
    options.push(
      '-append',
      `console=ttyS0 quiet panic=-1 mitigations=off cryptomgr.notests address=${address}`,
    );
    for (const disk of this.#disks) options.push('-drive', `file=${disk},format=raw,if=virtio,cache=unsafe`);
    const log = fs.openSync(this.#log, 'a');
    this.#qemu = spawn('qemu-system-x86_64', options, { stdio: ['ignore', log, log], detached: true });
    // It has one processor. If it had to share that, its nodes would count as down.
    prioritize(present(this.#qemu.pid, 'qemu is installed'));
    fs.closeSync(log);
    await until('the machine has booted', () => this.run('true'), patienceMs);
  }

  async pullPlug(): Promise<void> {
    const qemu = this.#qemu;
    this.#qemu = undefined;
    if (qemu?.kill('SIGKILL') === true) await once(qemu, 'exit');
  }

  /** Runs a script as root, and returns its output. Throws if it fails. */
  run(script: string): Promise<string> {
    return runOn(address, script);
  }

  /** It logs to the console, and its pid is in /run/NODE.pid. */
  async startAgent(node: string, directory: string, peer: string): Promise<void> {
    // As the CPU weight of its unit does. Its children get the normal priority.
    const start =
      'ORION_NAMES=off NODE_OPTIONS=--v8-pool-size=1 setsid chrt --reset-on-fork --other 0 nice -n -15';
    const agent = `${mainFile} agent start --insecure --peers ${peer} --node-id ${node} --data-dir ${directory}`;
    await this.run(
      `${start} ${process.execPath} --no-opt ${agent} > /dev/console 2>&1 & echo $! > /run/${node}.pid`,
    );
  }
}
