// Divides the memory and CPU time of each host equally among its replicas.

import * as fs from 'node:fs';
import { readBeginning } from '../../files.ts';
import { bootId, identityOf, readOr } from '../process/process-table.ts';
import { type Used, usageOfOne } from '../process/process-usage.ts';
import type { Handle } from '../runtime.ts';

interface Share {
  readonly host: Handle;
  /** At the last measurement. */
  hostCpuSeconds: number | undefined;
  cpuSeconds: number;
}

export class HostUsage {
  /** By run file. */
  readonly #shares = new Map<string, Share>();

  /** Notes the host of a start in its run file, where later agents find it. May throw. */
  record(runFile: string, pid: number): void {
    fs.appendFileSync(runFile, `host ${readOr(`/proc/${pid}/stat`).trim()}\n`);
    this.load(runFile);
  }

  load(runFile: string): void {
    const host = identityOf(/^host (.+)$/m.exec(readBeginning(runFile))?.[1] ?? '', bootId);
    if (host !== undefined) this.#shares.set(runFile, { host, hostCpuSeconds: undefined, cpuSeconds: 0 });
  }

  forget(runFile: string): void {
    this.#shares.delete(runFile);
  }

  /** Undefined for a start without a host. */
  measure(runFile: string): Used | undefined {
    const share = this.#shares.get(runFile);
    const used = share && usageOfOne(share.host);
    if (share === undefined || used === undefined) return undefined;
    const replicas = [...this.#shares.values()].filter(({ host }) => host.pid === share.host.pid).length;
    share.cpuSeconds += (used.cpuSeconds - (share.hostCpuSeconds ?? used.cpuSeconds)) / replicas;
    share.hostCpuSeconds = used.cpuSeconds;
    return { cpuSeconds: share.cpuSeconds, memory: Math.round(used.memory / replicas) };
  }
}
