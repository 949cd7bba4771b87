// Distinguishes a model server that is busy from one that hangs. Many servers respond to no probe while they process a prompt.
//
// B1. A probe has no timeout while the server works on an earlier request: it has read from a connection that is still open.
// B2. Only connections that are about as old as the probe count, so new requests cannot hide a server that hangs. Later ones count
//     once the server has completed a request. The gateway closes a connection after the route's `timeoutSeconds`.
// B3. After a failed probe, none gets more time until one has passed.
//
// Why not CPU time: a server may use none while its GPU works, and all of it in an endless loop. Why not the gateway's slots: clients
// may also use the service's own port.

import type { Clock } from '../../src/lib/clock.ts';
import { readOr, readStat } from '../runtimes/process/process-table.ts';
import type { Probe } from './probe.ts';

/** When the connections are noted for a probe that is still open (B2). */
const slowMs = 1_000;
/** Bounds B1, since the idle connection of a client looks like a request. */
const busyMsMax = 3_600_000;

/** `waiting`: the server has not read all that the client sent. `completed`: the server has closed it first. */
type State = 'read' | 'waiting' | 'completed';

/** By the address of the client. */
export type Connections = ReadonlyMap<string, State>;

/** proc(5), `/proc/net/tcp`: the local port, the client, the state and the unread bytes. */
const socketLine = /^ *\d+: \w+:(\w+) (\w+:\w+) (\w+) \w+:(\w+)/gm;
const established = '01';
/** FIN_WAIT1, FIN_WAIT2 and TIME_WAIT. */
const closedFirst: ReadonlySet<string> = new Set(['04', '05', '06']);

/** The connections to `port` in the network of the process `pid`. A process that a signal has stopped works on none. */
export function connectionsOf(pid: number, port: number): Connections {
  const connections = new Map<string, State>();
  if (readStat(pid)?.isStopped !== false) return connections;
  const table = readOr(`/proc/${pid}/net/tcp`) + readOr(`/proc/${pid}/net/tcp6`);
  for (const [, local = '', client = '', state = '', unread = ''] of table.matchAll(socketLine)) {
    if (Number.parseInt(local, 16) !== port) continue;
    if (closedFirst.has(state)) connections.set(client, 'completed');
    if (state === established)
      connections.set(client, Number.parseInt(unread, 16) === 0 ? 'read' : 'waiting');
  }
  return connections;
}

/** Follows the connections while one probe is open. */
interface Watch {
  readonly isBusy: () => boolean;
  readonly cancel: () => void;
}

interface Noted {
  readonly clients: readonly string[];
  /** So many of them are probes. */
  readonly probes: number;
}

/** The requests of one server, for all its probes. */
export class OpenRequests {
  readonly #read: () => Connections;
  readonly #clock: Clock;
  #probesInFlight = 0;

  constructor(read: () => Connections, clock: Clock) {
    this.#read = read;
    this.#clock = clock;
  }

  /** `probe`, with more time while the server is busy. */
  patient(probe: Probe): Probe {
    let hasFailed = false;
    let watch: Watch | undefined;
    return {
      ...probe,
      isBusy: () => watch?.isBusy() === true,
      ask: (settle) => {
        watch = hasFailed ? undefined : this.#watch(); // B3
        let isOpen = true;
        const end = (passed: boolean): void => {
          if (!isOpen) return;
          isOpen = false;
          hasFailed = !passed;
          this.#probesInFlight -= 1;
          watch?.cancel();
        };
        this.#probesInFlight += 1;
        const cancel = probe.ask((answer) => {
          end(answer.passed);
          settle(answer);
        });
        return () => {
          end(false);
          cancel();
        };
      },
    };
  }

  #watch(): Watch {
    const endMs = this.#clock.monotonicMs() + busyMsMax;
    let noted: Noted | undefined;
    let wasWorking = false;
    const isBusy = (): boolean => {
      const now = this.#read();
      if (noted === undefined || noted.clients.some((client) => now.get(client) === 'completed'))
        noted = this.#note(now); // B2
      const states = noted.clients.flatMap((client) => now.get(client) ?? []);
      const isWorking = states.length > noted.probes && states.includes('read'); // B1
      // The server needs time for the probe after its last request.
      const isExcused = isWorking || wasWorking;
      wasWorking = isWorking;
      return isExcused && this.#clock.monotonicMs() < endMs;
    };
    return { isBusy, cancel: this.#clock.after(slowMs, () => (noted ??= this.#note(this.#read()))) };
  }

  #note(connections: Connections): Noted {
    const clients = [...connections].flatMap(([client, state]) => (state === 'completed' ? [] : client));
    return { clients, probes: this.#probesInFlight };
  }
}
