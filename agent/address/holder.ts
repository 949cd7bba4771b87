// Decides, step by step, whether this machine has the shared address.
//
// H1. Only the node that the last leader has named takes the address.
// H2. While that leader acknowledges its heartbeats, the node holds it, even if another machine replies for it.
// H3. Without a leader, it holds it while no other machine replies for it, and its router or another node does reply. So the address
//     outlasts a lost quorum, and of two holders the outdated one gives way.
// H4. Without a leader, it takes the address only after a random number of probes found it vacant. One lost reply does not make two
//     holders, and two outdated nodes do not keep colliding.
// H5. In a planned move, the previous holder keeps the address until the new one has it, then finishes its connections (handover.ts).
// H6. Each renewal is announced, so neighbours find the holder within a second after any partition has healed.

import type { Log } from '../../src/lib/log.ts';
import type { AddressReport } from '../../src/model/network/address-schema.ts';
import type { NetworkRowOf } from '../../src/model/network/network-rows.ts';
import { holderLimits } from './limits.ts';
import type { MachineAddress } from './machine-address.ts';

export interface Orders {
  readonly row: NetworkRowOf['address'];
  /** The row is from a leader that acknowledges this agent's heartbeats. */
  readonly isConfirmed: boolean;
  /** The IPv4 addresses of the nodes, by name. */
  readonly nodes: () => ReadonlyMap<string, string>;
}

interface HolderOptions {
  readonly nodeId: string;
  readonly machine: Omit<MachineAddress, 'isLinkIntact' | 'findRival'>;
  readonly nowMs: () => number;
  readonly fraction: () => number;
  readonly log: Log;
}

type State =
  | { readonly role: 'none' }
  | { readonly role: 'holding'; renewedMs: number; isForwarding: boolean }
  | { readonly role: 'finishing'; readonly sinceMs: number };

export class Holder {
  readonly #options: HolderOptions;
  #state: State = { role: 'none' };
  /** H3: probes in a row without a reply from a neighbour, and the turn among the neighbours. */
  #unanswered = 0;
  #turn = 0;
  /** H4: the probes that remain. */
  #vacantProbes: number;

  constructor(options: HolderOptions) {
    this.#options = options;
    this.#vacantProbes = this.#drawProbes();
  }

  get role(): AddressReport['role'] {
    return this.#state.role;
  }

  /** Continues where an earlier agent has stopped. */
  async adopt(isNamed: boolean): Promise<void> {
    const { machine } = this.#options;
    if (!machine.isPresent()) await machine.remove();
    else if (isNamed) this.#state = { role: 'holding', renewedMs: -Infinity, isForwarding: false };
    await machine.endHandover();
  }

  /** Callers run one step at a time. */
  async step(orders: Orders): Promise<void> {
    const { nodeId, machine } = this.#options;
    const { row, isConfirmed } = orders;
    if (this.role === 'holding' && !machine.isPresent()) await this.release('it has expired');
    if (row.holder !== nodeId) {
      return row.previous === nodeId ? this.#handOver(orders) : this.release('another node holds it'); // H1
    }
    if (this.role === 'finishing') await this.release('it returns to this node');
    if (isConfirmed) this.#unanswered = 0;
    if (isConfirmed || (await this.#mayHoldAlone(orders))) await this.#hold(orders); // H2
  }

  async release(reason: string): Promise<void> {
    const { machine, log } = this.#options;
    const { role } = this;
    if (role === 'none') return;
    if (role === 'holding') await machine.remove();
    await machine.endHandover();
    this.#state = { role: 'none' };
    this.#vacantProbes = this.#drawProbes();
    log({ reason }, 'released the shared address');
  }

  async #hold({ row, isConfirmed, nodes }: Orders): Promise<void> {
    const { machine, nowMs, log } = this.#options;
    const state = this.#state;
    if (state.role !== 'holding') {
      const previous = isConfirmed && row.previous !== undefined ? nodes().get(row.previous) : undefined;
      try {
        await machine.add(previous);
      } catch (error) {
        await Promise.all([machine.remove(), machine.endHandover()]);
        throw error;
      }
      this.#state = { role: 'holding', renewedMs: nowMs(), isForwarding: previous !== undefined };
      machine.announce();
      return log({ address: row.address, isConfirmed }, 'took the shared address');
    }
    if (await this.#renew(state)) machine.announce(); // H6
    if (state.isForwarding && row.previous === undefined) {
      state.isForwarding = false;
      await machine.endHandover();
    }
  }

  /** False if it was not due. */
  async #renew(state: Extract<State, { role: 'holding' }>): Promise<boolean> {
    const { machine, nowMs } = this.#options;
    if (nowMs() - state.renewedMs < holderLimits.renewMs) return false;
    state.renewedMs = nowMs();
    await machine.renew();
    return true;
  }

  /** Probes the network, and decides whether this node may hold the address without a leader (H3, H4). */
  async #mayHoldAlone({ row, nodes }: Orders): Promise<boolean> {
    const { machine } = this.#options;
    const { probeMs, isolatedProbes } = holderLimits;
    const neighbours = machine.neighbours([...nodes().values()]).slice(0, isolatedProbes);
    const neighbour = neighbours[this.#turn % neighbours.length];
    const [isTaken, isConnected] = await Promise.all([
      this.#yieldToRival(row.address),
      neighbour === undefined || machine.ask(neighbour, probeMs).then((mac) => mac !== undefined),
    ]);
    this.#unanswered = isConnected ? 0 : this.#unanswered + 1;
    if (!isConnected) this.#turn += 1;
    if (this.#unanswered >= isolatedProbes) await this.release('neither the router nor a node replies');
    this.#vacantProbes = isConnected && !isTaken ? this.#vacantProbes - 1 : this.#drawProbes();
    return this.role === 'holding' ? machine.isPresent() : this.#vacantProbes <= 0;
  }

  /** False if there is none. */
  async #yieldToRival(address: string): Promise<boolean> {
    const rival = await this.#options.machine.ask(address, holderLimits.probeMs);
    if (rival !== undefined) await this.release(`${rival} replies for it`);
    return rival !== undefined;
  }

  /** Passes the address on in a planned move, and lets the open connections finish (H5). */
  async #handOver({ row, isConfirmed }: Orders): Promise<void> {
    const { machine, nowMs } = this.#options;
    const state = this.#state;
    if (state.role === 'holding') {
      if (row.state === 'pending' && isConfirmed) return void (await this.#renew(state));
      if (!(await machine.startFinishing())) return this.release('another node holds it');
      await machine.remove();
      this.#state = { role: 'finishing', sinceMs: nowMs() };
    } else if (state.role === 'finishing') {
      const elapsedMs = nowMs() - state.sinceMs;
      if (elapsedMs < holderLimits.finishMinMs) return;
      if (elapsedMs >= holderLimits.finishMaxMs || !(await machine.hasConnections()))
        await this.release('the move is complete');
    }
  }

  #drawProbes(): number {
    return Math.round(holderLimits.vacantProbes * (1 + this.#options.fraction()));
  }
}
