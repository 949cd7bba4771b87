// The slots of this machine's replicas. Requests from all nodes pass here, so the count is exact.
//
// S1. A slot is a connection to the replica, for one request. However that request ends, closing the connection frees the slot and
//     makes the server stop generating.
// S2. Claims are granted in order of arrival.

import type { Duplex } from 'node:stream';
import type { Flow } from '../flow.ts';
import type { LocalNodes, LocalReplica } from '../local-nodes.ts';
import type { Loopback } from '../loopback.ts';
import type { NetworkTable } from '../table.ts';

/** A request for a slot. No callback runs synchronously, or after the claim is withdrawn. */
export interface Claim {
  readonly flow: Flow;
  /** All slots are taken, and the claim waits. */
  onQueued(): void;
  onGranted(connection: Duplex): void;
  onRefused(): void;
}

/** Has no effect on a claim that has been granted or refused. */
export type Withdraw = () => void;

interface Queue {
  taken: number;
  readonly waiting: Set<Claim>;
  readonly connecting: Set<Claim>;
}

interface SlotsOptions {
  readonly table: NetworkTable;
  readonly local: LocalNodes;
  readonly loopback: Pick<Loopback, 'open'>;
}

export class Slots {
  readonly #options: SlotsOptions;
  /** By replica id, while the replica has requests. */
  readonly #queues = new Map<string, Queue>();

  constructor(options: SlotsOptions) {
    this.#options = options;
    for (const source of [options.table, options.local])
      source.onChange(() => {
        for (const id of this.#queues.keys()) this.#advance(id);
      });
  }

  claim(id: string, claim: Claim): Withdraw {
    const queue = this.#queues.get(id) ?? { taken: 0, waiting: new Set(), connecting: new Set() };
    this.#queues.set(id, queue);
    queue.waiting.add(claim);
    queueMicrotask(() => {
      this.#advance(id);
      if (queue.waiting.has(claim)) claim.onQueued();
    });
    return () => {
      queue.waiting.delete(claim);
      queue.connecting.delete(claim);
    };
  }

  #advance(id: string): void {
    const { table, local } = this.#options;
    const queue = this.#queues.get(id);
    if (queue === undefined) return;
    const replica = local.replica(id);
    const model = replica?.isReady === true ? table.get('model', replica.service) : undefined;
    for (const claim of queue.waiting) {
      if (queue.taken >= (model?.slots ?? Infinity)) break;
      queue.waiting.delete(claim); // S2
      if (replica === undefined || model === undefined) claim.onRefused();
      else void this.#grant(replica, queue, claim);
    }
    if (queue.taken === 0) this.#queues.delete(id);
  }

  async #grant(replica: LocalReplica, queue: Queue, claim: Claim): Promise<void> {
    const { table, loopback } = this.#options;
    const free = (): void => {
      queue.taken -= 1;
      this.#advance(replica.id);
    };
    queue.taken += 1;
    queue.connecting.add(claim);
    let connection: Duplex;
    try {
      const port = table.get('service', replica.service)?.ports[0]?.name ?? '';
      connection = await loopback.open(replica, port, claim.flow);
    } catch {
      if (queue.connecting.delete(claim)) claim.onRefused();
      return free();
    }
    connection.once('close', free); // S1
    if (queue.connecting.delete(claim)) claim.onGranted(connection);
    else connection.destroy();
  }
}
