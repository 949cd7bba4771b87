// The machine's capacity, address and load.

import { isIPv4 } from 'node:net';
import * as os from 'node:os';
import { isLoopback } from '../../src/lib/address.ts';
import type { Resources } from '../../src/model/objects.ts';
import { machineAddresses } from '../../src/platform/discovery/machine-addresses.ts';
import { isSharedHere } from '../../src/platform/net/interfaces.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { availableMemory } from './available-memory.ts';

/**
 * The address at which other machines reach this one: the local address of the connection to the leader. If that is loopback
 * but there are remote peers, the address with the default route is used instead.
 */
export function addressOf(
  {
    localAddress = '127.0.0.1',
    hasOnlyLocalPeers,
  }: { readonly localAddress?: string | undefined; readonly hasOnlyLocalPeers: boolean },
  others = machineAddresses(),
): string {
  if (hasOnlyLocalPeers) return '127.0.0.1';
  const address = localAddress.replace(/^::ffff:(?=\d+\.)/, '').replace(/%.*$/, '');
  if (!isLoopback(address) && !isSharedHere(address)) return address;
  return others.find((one) => isIPv4(one)) ?? others[0] ?? address;
}

export function capacityOf(): Resources {
  return { cpu: os.cpus().length, memory: os.totalmem() };
}

/** Returns cores in use since the previous call (at first, since boot), and bytes in use. */
export function createLoadMeter(readStat = (): string => readOr('/proc/stat')): () => Resources {
  let last = { busy: 0, total: 0 };
  let cpu = 0;
  return () => {
    const now = cpuTimes(readStat());
    const total = now.total - last.total;
    if (total > 0) cpu = ((now.busy - last.busy) / total) * now.cores;
    last = now;
    return { cpu: Math.max(0, Math.round(cpu * 1_000) / 1_000), memory: os.totalmem() - availableMemory() };
  };
}

/** Sums over all cores, in an arbitrary unit. */
function cpuTimes(stat: string): Readonly<Record<'busy' | 'total' | 'cores', number>> {
  // On Linux, `os.cpus` also reads the model and the frequency of each core, which takes several times as long.
  const lines = stat.match(/^cpu\d.*/gm);
  const cores = lines?.map(parseTimes) ?? os.cpus().map(({ times }) => times);
  let idle = 0;
  let total = 0;
  for (const times of cores) {
    idle += times.idle;
    total += times.user + times.nice + times.sys + times.irq + times.idle;
  }
  return { busy: total - idle, total, cores: cores.length };
}

function parseTimes(line: string): os.CpuInfo['times'] {
  const [, user = 0, nice = 0, sys = 0, idle = 0, , irq = 0] = line.split(' ').map(Number);
  return { user, nice, sys, idle, irq };
}
