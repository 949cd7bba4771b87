// Runs the loop of the shared address. Without an address there is no loop, and its code is not loaded.

import { messageOf } from '../../src/lib/errors.ts';
import {
  addressProblemChars,
  type AddressSpec,
  type ProbeResult,
} from '../../src/model/network/address-schema.ts';
import { overdueMs } from '../../src/model/network/shared-address.ts';
import { probeAddress } from '../../src/protocol/agent/address.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { ModuleHost } from '../module.ts';
import type { KnownRows } from '../network/known-rows.ts';
import { bootSeconds } from '../replicas/lease.ts';
import type { Candidate, CandidateOptions } from './candidate.ts';
import type { Orders } from './holder.ts';
import { holderLimits } from './limits.ts';

interface SharedAddressOptions extends ModuleHost, CandidateOptions {
  readonly rows: Pick<KnownRows, 'address' | 'nodeAddresses'>;
  /** Why the proxy accepts no connections from other machines. */
  readonly obstacle: () => string | undefined;
}

export class SharedAddress implements Lifecycle {
  readonly #options: SharedAddressOptions;
  #running: Promise<void> | undefined;
  #candidate: Candidate | undefined;
  #wake: () => void = () => {};
  /** The rows are those of the current session. */
  #hasRows = false;
  #acknowledgedSeconds = -Infinity;
  #reported = '';
  #leaving: { readonly untilMs: number; readonly keepsServing: boolean } | undefined;

  constructor(options: SharedAddressOptions) {
    this.#options = options;
    options.serve(probeAddress, async ({ spec, waitMs }) => ({ result: await this.#probe(spec, waitMs) }));
  }

  /** Starts from the rows that an earlier agent saved. */
  start(): void {
    if (this.#options.rows.address === undefined || this.#leaving !== undefined) return;
    this.#running ??= this.#run().catch((error: unknown) =>
      this.#options.log(
        { error: messageOf(error) },
        'this agent cannot hold the shared address until it restarts',
      ),
    );
  }

  onRows(): void {
    this.#hasRows = true;
    this.start();
    this.#wake();
  }

  onAcknowledged(sentSeconds: number): void {
    this.#acknowledgedSeconds = sentSeconds;
  }

  onSessionEnd(): void {
    this.#hasRows = false;
    this.#reported = '';
  }

  onPong(lacksPorts: boolean): void {
    this.#candidate?.onPong(lacksPorts);
  }

  /** Asks which device replies to ARP for the address. */
  async #probe(spec: AddressSpec, waitMs: number): Promise<ProbeResult> {
    const { obstacle, log } = this.#options;
    try {
      const problem = obstacle();
      if (problem !== undefined) return { problem };
      const { MachineAddress } = await import('./machine-address.ts');
      return { mac: await (await MachineAddress.open(spec, log)).ask(spec.address, waitMs) };
    } catch (error) {
      return { problem: messageOf(error).slice(0, addressProblemChars) };
    }
  }

  /**
   * Hands the address over before the agent stops. If that is impossible and the proxy `keepsServing`, the address stays until it
   * expires, so that a restarted agent can adopt it.
   */
  async leave({
    keepsServing,
    waitMs = holderLimits.leaveMs,
  }: {
    readonly keepsServing: boolean;
    readonly waitMs?: number;
  }): Promise<void> {
    this.#leaving ??= { untilMs: performance.now() + waitMs, keepsServing };
    this.#wake();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { Candidate } = await import('./candidate.ts');
    const { rows } = this.#options;
    while (rows.address !== undefined && this.#leaving === undefined) {
      this.#candidate = new Candidate(this.#options);
      await this.#follow(this.#candidate, rows.address.specId);
    }
    this.#running = undefined;
  }

  /** Until the spec changes or the agent has left. */
  async #follow(candidate: Candidate, specId: string): Promise<void> {
    const { nodeId, rows, session } = this.#options;
    for (let row = rows.address; row?.specId === specId; row = rows.address) {
      const pause = this.#pause();
      const isOverdue = (bootSeconds() - this.#acknowledgedSeconds) * 1_000 >= overdueMs;
      // The successor of a silent leader needs these nodes at once.
      if (isOverdue && [row.holder, ...row.standby].includes(nodeId)) session.findNewLeader();
      const orders = { row, isConfirmed: this.#hasRows && !isOverdue, nodes: () => rows.nodeAddresses };
      await candidate.step(orders);
      const hasLeft = await this.#maybeLeave(candidate, orders);
      this.#report(candidate, specId);
      if (hasLeft) return;
      await pause;
    }
    await candidate.release('the address was changed or unset');
  }

  /** False while the agent stays, or waits for a move. */
  async #maybeLeave(candidate: Candidate, { row }: Orders): Promise<boolean> {
    if (this.#leaving === undefined) return false;
    const isNamed = row.holder === this.#options.nodeId;
    const isMoving = isNamed ? row.standby.length > 0 : candidate.role !== 'none';
    if (isMoving && performance.now() < this.#leaving.untilMs) return false;
    if (!isNamed || !this.#leaving.keepsServing) await candidate.release('the agent stops');
    return true;
  }

  #report({ report: known }: Candidate, specId: string): void {
    if (known === undefined || !this.#hasRows) return;
    const report = { ...known, specId, isLeaving: this.#leaving !== undefined };
    const text = JSON.stringify(report);
    if (text !== this.#reported) this.#options.send({ type: 'address', report });
    this.#reported = text;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
      setTimeout(resolve, holderLimits.stepMs);
    });
  }
}
