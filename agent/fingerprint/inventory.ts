// The runtimes and the hardware of this node, as its leader is told. The agent looks again once in a while, so that a new installation can
// be used without a restart.

import type { Capability } from '../../src/model/capabilities.ts';
import type { Runtime as RuntimeName } from '../../src/model/objects.ts';
import { engineProblemCharsMax, type MachineFacts } from '../../src/model/scheduling/machine-facts.ts';
import { isFirstRuntime } from '../../src/model/services/runtime-names.ts';
import type { AgentUp } from '../../src/protocol/agent/agent.ts';
import { findInstalled, type Runtimes } from '../runtimes/runtimes.ts';
import type { Machine } from './machine.ts';

export interface InventoryOptions {
  readonly machine: Machine;
  readonly runtimes: Runtimes;
  /** The features that it cannot offer without root. Absent: it is root. */
  readonly lacks?: readonly string[] | undefined;
  /** Between two looks, in milliseconds. */
  readonly lookMs: number;
  /** The leader should be told anew. */
  readonly onChange: () => void;
}

export class Inventory {
  readonly #options: InventoryOptions;
  #installed: readonly RuntimeName[] = [];
  /** In the last hello. */
  #told = '';
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: InventoryOptions) {
    this.#options = options;
  }

  /** Resolves when everything was looked at once. */
  async start(): Promise<void> {
    await this.#look();
    this.#wait();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  /** `known`: capabilities of the peer. */
  helloFor(known: ReadonlySet<Capability>): Pick<Extract<AgentUp, { type: 'hello' }>, 'runtimes' | 'facts'> {
    this.#told = this.#current;
    const runtimes = this.#installed.filter((name) => known.has('runtimes') || isFirstRuntime(name));
    return { runtimes, ...(known.has('hardware') && { facts: this.#facts }) };
  }

  get #facts(): MachineFacts {
    const { machine, runtimes, lacks } = this.#options;
    const engineProblem = runtimes.container.problem?.slice(0, engineProblemCharsMax);
    return {
      ...machine.facts,
      ...(engineProblem !== undefined && { engineProblem }),
      ...(lacks !== undefined && { lacks: [...lacks] }),
    };
  }

  #wait(): void {
    if (this.#isClosed) return;
    this.#timer = setTimeout(() => void this.#lookAgain(), this.#options.lookMs);
  }

  async #lookAgain(): Promise<void> {
    await this.#look().catch(() => {}); // No program can be started now, for example: what is known still counts.
    if (!this.#isClosed && this.#current !== this.#told) this.#options.onChange();
    this.#wait();
  }

  async #look(): Promise<void> {
    const { machine, runtimes } = this.#options;
    await machine.look();
    this.#installed = await findInstalled(runtimes);
  }

  /** What placement depends on: a disk that is mounted now and then is no reason for a new session. */
  get #current(): string {
    const { disks: _disks, ...facts } = this.#facts;
    return JSON.stringify([this.#installed, facts]);
  }
}
