// This node as a candidate for one spec of the shared address: checks its interface and its proxy, runs the holder, and says what
// to report.

import { messageOf } from '../../src/lib/errors.ts';
import { addressProblemChars, type AddressReport } from '../../src/model/network/address-schema.ts';
import type { SharedParts } from '../shared-parts.ts';
import { Holder, type Orders } from './holder.ts';
import { holderLimits } from './limits.ts';
import { MachineAddress } from './machine-address.ts';
import { Rivals } from './rivals.ts';

export interface CandidateOptions extends Pick<SharedParts, 'nodeId' | 'fraction' | 'log'> {
  /** The proxy responds, and opens its ports at addresses that are new. */
  readonly pingProxy: (hasNewAddress: boolean) => void;
}

export class Candidate {
  readonly #options: CandidateOptions;
  /** A text: why the machine cannot hold the address. */
  #opened: { readonly machine: MachineAddress; readonly holder: Holder } | string = '';
  #failure: { readonly message: string; readonly atMs: number } | undefined;
  /** While it alone should have the address. */
  #rivals: Rivals | undefined;
  #checkedMs = -Infinity;
  /** Counted, not timed, so that a pause of the agent is not held against the proxy. */
  #unansweredPings = 0;
  /** Undefined until the proxy has responded. */
  #lacksPorts: boolean | undefined;

  constructor(options: CandidateOptions) {
    this.#options = options;
  }

  get role(): AddressReport['role'] {
    return this.#holder?.role ?? 'none';
  }

  /** Undefined while the proxy is starting. */
  get report(): Pick<AddressReport, 'role' | 'problem' | 'lacksPorts' | 'rival'> | undefined {
    const problem = this.#problem?.slice(0, addressProblemChars);
    if (problem === undefined && this.#lacksPorts === undefined) return undefined;
    return { role: this.role, problem, lacksPorts: this.#lacksPorts === true, rival: this.#rivals?.device };
  }

  onPong(lacksPorts: boolean): void {
    this.#unansweredPings = 0;
    this.#lacksPorts = lacksPorts;
  }

  /** Never rejects. */
  async step(orders: Orders): Promise<void> {
    const { pingProxy, log } = this.#options;
    const { role } = this;
    try {
      if (performance.now() - this.#checkedMs >= holderLimits.renewMs) await this.#check(orders);
      else if (this.#failure !== undefined) return; // Retry at the pace of the checks.
      await this.#holder?.step(orders);
      this.#watchForRivals(orders);
      if (this.role !== 'holding') return;
      this.#failure = undefined;
      if (role !== 'holding') pingProxy(true);
    } catch (error) {
      const message = messageOf(error);
      if (message !== this.#failure?.message) log({ error: message }, 'cannot hold the shared address');
      this.#failure = { message, atMs: performance.now() };
    }
  }

  async release(reason: string): Promise<void> {
    await this.#holder?.release(reason);
  }

  /** In the background, since the address would expire meanwhile. */
  #watchForRivals({ row }: Orders): void {
    const { role } = this;
    const isAlone = role === 'holding' && row.holder === this.#options.nodeId && row.previous === undefined;
    if (!isAlone || typeof this.#opened === 'string') return void (this.#rivals = undefined);
    const { machine } = this.#opened;
    void (this.#rivals ??= new Rivals(() => machine.findRival())).check();
  }

  get #holder(): Holder | undefined {
    return typeof this.#opened === 'string' ? undefined : this.#opened.holder;
  }

  get #problem(): string | undefined {
    if (typeof this.#opened === 'string') return this.#opened;
    if (this.#unansweredPings > holderLimits.proxyPingsMax)
      return this.#lacksPorts === undefined ? 'the proxy has not started yet' : 'the proxy does not respond';
    return this.#failure?.message;
  }

  async #check({ row }: Orders): Promise<void> {
    const { nodeId, pingProxy, fraction, log } = this.#options;
    this.#checkedMs = performance.now();
    this.#unansweredPings += 1;
    pingProxy(false);
    if (this.#checkedMs - (this.#failure?.atMs ?? 0) > holderLimits.failureMs) this.#failure = undefined;
    if (typeof this.#opened !== 'string' && this.#opened.machine.isLinkIntact()) return;
    await this.release('its interface has changed');
    this.#failure = undefined;
    try {
      const machine = await MachineAddress.open(row, log);
      const holder = new Holder({ nodeId, machine, nowMs: () => performance.now(), fraction, log });
      await holder.adopt(row.holder === nodeId);
      this.#opened = { machine, holder };
    } catch (error) {
      this.#opened = messageOf(error);
    }
  }
}
