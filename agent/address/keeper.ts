// Decides, step by step, whether this machine answers at the address of another node.
//
// E1. Only the node that the last leader has named answers, and only after no device has replied for the address for a random time. So a
//     machine whose agent alone is down keeps its address, and two nodes with different rows do not keep colliding.
// E2. It asks for the address once a second, and gives way at the first reply. So it needs no leader to continue.
// E3. After it has given way, it passes on the packets of neighbours with an outdated ARP cache for a while (S3 of stand-in.ts).
// E4. A node counts as a standby once it has heard the owner by ARP: another site may use the same subnet.

import { messageOf } from '../../src/lib/errors.ts';
import type { Log } from '../../src/lib/log.ts';
import { addressProblemChars, type KeptRow, type KeptState } from '../../src/model/network/address-schema.ts';
import { keeperLimits } from './limits.ts';
import type { StandIn } from './stand-in.ts';

type Machine = Pick<StandIn, keyof StandIn>;

export interface KeeperOptions {
  readonly nodeId: string;
  /** Rejects with the reason why this machine cannot stand in. */
  readonly open: () => Promise<Machine>;
  readonly clear: () => Promise<void>;
  /** Called when `report` or `lan` may have changed. */
  readonly onChange: () => void;
  readonly nowMs: () => number;
  readonly fraction: () => number;
  readonly log: Log;
}

type State =
  /** An earlier agent may have left something in the kernel. */
  | { readonly kind: 'unknown' }
  | { readonly kind: 'idle' }
  /** `device`: the one that has the address. */
  | { readonly kind: 'waiting'; readonly sinceMs: number; device: string | undefined }
  | { readonly kind: 'holding' }
  | { readonly kind: 'passing'; readonly untilMs: number };

export class Keeper {
  /** Undefined before the first step. */
  report: KeptState | undefined;
  readonly #options: KeeperOptions;
  #state: State = { kind: 'unknown' };
  #machine: Machine | undefined;
  #hasHeardOwner = false;

  constructor(options: KeeperOptions) {
    this.#options = options;
  }

  /** This machine's own address in that network, if it can stand in. */
  get lan(): string | undefined {
    return this.report?.problem === undefined ? this.#machine?.link.address : undefined;
  }

  /** Returns the pause before the next step. `signal`: the row has changed. Never rejects. */
  async step(row: KeptRow, signal: AbortSignal): Promise<number> {
    try {
      const machine = await this.#open();
      const pauseMs = await (row.holder === this.#options.nodeId
        ? this.#standIn(machine, row, signal)
        : this.#standBy(machine, row, signal));
      this.#publish();
      return pauseMs;
    } catch (error) {
      if (signal.aborted) return 0;
      const problem = messageOf(error).slice(0, addressProblemChars);
      if (problem !== this.report?.problem)
        this.#options.log({ address: row.address, error: problem }, 'cannot stand in for a node');
      await this.#clear();
      this.#publish(problem);
      return keeperLimits.idleMs;
    }
  }

  /** If it `keepsServing`, the lease stays until it expires, so that a restarted agent can continue. */
  async leave(keepsServing: boolean): Promise<void> {
    if (keepsServing && this.#state.kind === 'holding') return;
    await this.#clear();
    if (!keepsServing) this.#publish('its agent is stopping');
  }

  async #open(): Promise<Machine> {
    if (this.#machine?.isLinkIntact() === true) return this.#machine;
    if (this.#machine !== undefined) await this.#clear();
    this.#machine = undefined;
    this.#hasHeardOwner = false;
    return (this.#machine = await this.#options.open());
  }

  async #standIn(machine: Machine, { address }: KeptRow, signal: AbortSignal): Promise<number> {
    const { nowMs, fraction, log } = this.#options;
    const { renewMs, vacantMs, eagerMs, eagerPauseMs, patientPauseMs } = keeperLimits;
    if (this.#state.kind === 'unknown' && (await machine.hasLease())) this.#state = { kind: 'holding' };
    if (this.#state.kind === 'holding') {
      this.#publish();
      await machine.hold();
      const device = await machine.ask(renewMs, signal); // E2
      if (device === undefined) return 0;
      await this.#wait(machine, device);
      log({ address, device }, 'gave way to the device that has the address');
      return eagerPauseMs;
    }
    const state = this.#state.kind === 'waiting' ? this.#state : await this.#wait(machine, undefined);
    state.device = await machine.ask(vacantMs * (1 + fraction() / 2), signal); // E1
    if (state.device !== undefined) return nowMs() - state.sinceMs < eagerMs ? eagerPauseMs : patientPauseMs;
    if (await machine.isProbed()) return 0;
    await machine.hold();
    this.#state = { kind: 'holding' };
    this.#publish();
    await machine.announce();
    log({ address }, 'answers at the address of a node that is down');
    return 0;
  }

  async #wait(machine: Machine, device: string | undefined): Promise<Extract<State, { kind: 'waiting' }>> {
    const state = { kind: 'waiting' as const, sinceMs: this.#options.nowMs(), device };
    this.#state = state;
    await machine.standBy();
    this.#publish();
    return state;
  }

  async #standBy(machine: Machine, { address, state: ofRow }: KeptRow, signal: AbortSignal): Promise<number> {
    const { nowMs } = this.#options;
    const state = this.#state;
    if (state.kind === 'holding' || state.kind === 'waiting') {
      this.#state = { kind: 'passing', untilMs: nowMs() + keeperLimits.passingMs }; // E3
      await machine.standBy();
    } else if (state.kind !== 'passing' || nowMs() >= state.untilMs) await this.#clear();
    if (ofRow === 'home' && !this.#hasHeardOwner) {
      this.#hasHeardOwner = (await machine.ask(keeperLimits.vacantMs, signal)) !== undefined; // E4
      if (!this.#hasHeardOwner) throw new Error(`it gets no ARP reply from ${address}`);
    }
    return keeperLimits.idleMs;
  }

  async #clear(): Promise<void> {
    if (this.#state.kind !== 'idle') await this.#options.clear();
    this.#state = { kind: 'idle' };
  }

  #publish(problem?: string): void {
    const state = this.#state;
    const device = state.kind === 'waiting' ? state.device : undefined;
    this.report = { isHolding: state.kind === 'holding', device, problem };
    this.#options.onChange();
  }
}
