// Finds the TCP ports on which the containers of shared networks listen. Under Compose, their neighbours reach those without `expose`.
//
// A container keeps each port that it has had, so a program that opens and closes one changes no row. An ephemeral port counts once
// it has stayed for a while.

import { isLoopback } from '../../../src/lib/address.ts';
import { addressOfHex } from '../../../src/platform/net/interfaces.ts';
import { readOr } from '../../../src/platform/process/proc-files.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { innerPorts } from '../../runtimes/containers/container-network.ts';
import type { KnownRows } from '../known-rows.ts';

type Host = Pick<ModuleHost, 'runtimes' | 'supervisor'>;

const firstEphemeral = 32_768;

/** `table`: /proc/PID/net/tcp and tcp6. Without those on loopback, or on one IPv6 address. */
export const listeningIn = (table: string): readonly number[] =>
  [...table.matchAll(/: (\w{8}|0{32}):(\w{4}) \S+ 0A /g)]
    .filter(([, host = '']) => /^0+$/.test(host) || !isLoopback(addressOfHex(host)))
    .map(([, , port = '']) => Number.parseInt(port, 16));

export class ListeningPorts {
  readonly #host: Host;
  readonly #rows: KnownRows;
  /** When each was first seen, by assignment and port. */
  #sinceMs: ReadonlyMap<string, number> = new Map();
  #timer: NodeJS.Timeout | undefined;

  constructor(host: Host, rows: KnownRows) {
    this.#host = host;
    this.#rows = rows;
  }

  /** It repeats by itself while a container is young. */
  scan(): void {
    const { runtimes, supervisor } = this.#host;
    const { networks } = runtimes.container;
    const statuses = new Map(supervisor().statuses.map((one) => [one.assignmentId, one]));
    const [sinceMs, nowMs] = [new Map<string, number>(), performance.now()];
    let isYoung = false;
    for (const { assigned, process } of this.#rows.ambassadors === undefined ? [] : supervisor().running) {
      const { assignmentId, service, workload } = assigned;
      if (!networks.has(service)) continue;
      const { startedAt = '', ports = {} } = statuses.get(assignmentId) ?? {};
      isYoung ||= !(Date.now() - Date.parse(startedAt) > agentLimits.youngListenerMs);
      const declared = Object.values(innerPorts(workload, ports));
      const table = ['tcp', 'tcp6'].map((name) => readOr(`/proc/${process.pid}/net/${name}`)).join('');
      const found = listeningIn(table).filter((port) => {
        const key = `${assignmentId} ${port}`;
        const firstMs = this.#sinceMs.get(key) ?? nowMs;
        sinceMs.set(key, firstMs);
        return (
          !declared.includes(port) &&
          (port < firstEphemeral || nowMs - firstMs >= agentLimits.listenerSettleMs)
        );
      });
      networks.addListening(assignmentId, found);
    }
    this.#sinceMs = sinceMs;
    clearTimeout(this.#timer);
    if (isYoung) this.#timer = setTimeout(() => this.scan(), agentLimits.listenerScanMs).unref();
  }

  close(): void {
    clearTimeout(this.#timer);
  }
}
