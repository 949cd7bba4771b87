// The runtimes and hardware that this node reports to the leader. They are rescanned periodically, so new software is usable
// without a restart. After a boot, the container engine may need longer than the agent, so the first scans follow each other soon.

import { isDeepStrictEqual } from 'node:util';
import { backoffMs } from '../../src/lib/backoff.ts';
import type { Runtime as RuntimeName } from '../../src/model/objects.ts';
import { engineProblemCharsMax, type MachineFacts } from '../../src/model/scheduling/machine-facts.ts';
import { readSubnets } from '../../src/platform/engine/subnets.ts';
import { findLans } from '../../src/platform/net/lans.ts';
import type { AgentUp } from '../../src/protocol/agent/agent.ts';
import { findIsolationProblem } from '../network/isolation-support.ts';
import { findInstalled } from '../runtimes/runtimes.ts';
import type { SharedParts } from '../shared-parts.ts';
import { findSyncProblem, findWeaknesses } from '../volumes/devices/support.ts';

/** The delay of a scan that is urgent. It doubles with each, up to the regular interval. */
const urgentMs = 500;

interface InventoryOptions extends Pick<SharedParts, 'directory' | 'machine' | 'runtimes' | 'timing'> {
  /** The features that the agent cannot offer without root. Absent if it is root. */
  readonly lacks?: readonly string[] | undefined;
  /** The leader needs a new hello. */
  readonly onChange: () => void;
  /** Called after each scan while they differ from those in the last hello. The leader decides whether that matters. */
  readonly onDevices: (devices: string[]) => void;
}

export class Inventory {
  readonly #options: InventoryOptions;
  #installed: readonly RuntimeName[] = [];
  #sync: NonNullable<MachineFacts['sync']> = {};
  #isolationProblem: string | undefined;
  #lans: MachineFacts['lans'];
  /** In the last hello. */
  #reported: string | undefined;
  #reportedDevices: readonly string[] = [];
  /** In a row. */
  #urgentScans = 0;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(options: InventoryOptions) {
    this.#options = options;
  }

  /** Resolves after the first scan. */
  async start(): Promise<void> {
    await this.#look();
    this.#wait();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  hello(): Pick<Extract<AgentUp, { type: 'hello' }>, 'runtimes' | 'facts'> {
    this.#reported = this.#current;
    this.#reportedDevices = this.#facts.devices ?? [];
    const isolationProblem = this.#isolationProblem;
    const isolation = isolationProblem !== undefined && { isolationProblem };
    return {
      runtimes: [...this.#installed],
      facts: { ...this.#facts, sync: this.#sync, ...isolation },
    };
  }

  get #facts(): MachineFacts {
    const { machine, runtimes, lacks } = this.#options;
    const engineProblem = runtimes.container.problem?.slice(0, engineProblemCharsMax);
    return {
      ...machine.facts,
      ...(this.#lans !== undefined && { lans: this.#lans }),
      ...(engineProblem !== undefined && { engineProblem }),
      ...(lacks !== undefined && { lacks: [...lacks] }),
    };
  }

  #wait(): void {
    if (this.#isClosed) return;
    const { runtimes, timing } = this.#options;
    // A session that is still opening ignores `onChange`.
    const isUrgent = runtimes.container.problem !== undefined || this.#isOutdated;
    const backoff = { baseMs: urgentMs, maxMs: timing.lookMs };
    const delayMs = isUrgent ? backoffMs(this.#urgentScans, 1, backoff) : timing.lookMs;
    this.#urgentScans = isUrgent ? this.#urgentScans + 1 : 0;
    this.#timer = setTimeout(() => void this.#rescan(), delayMs);
  }

  async #rescan(): Promise<void> {
    await this.#look().catch(() => {}); // If the scan fails, such as when no process can be started, the previous result stays valid.
    if (this.#isClosed) return;
    const { devices = [] } = this.#facts;
    if (this.#isOutdated) this.#options.onChange();
    else if (this.#reported !== undefined && !isDeepStrictEqual(devices, this.#reportedDevices))
      this.#options.onDevices(devices);
    this.#wait();
  }

  async #look(): Promise<void> {
    const { directory, machine, runtimes } = this.#options;
    await machine.look();
    const problem = await findSyncProblem();
    this.#sync = problem === undefined ? await findWeaknesses(directory) : { problem };
    this.#installed = await findInstalled(runtimes);
    this.#isolationProblem = await findIsolationProblem(runtimes.container);
    // A rootless engine cannot use the interfaces of its machine.
    const { engine, isRootless } = runtimes.container;
    if (isRootless !== false) this.#lans = undefined;
    else if (this.#installed.includes('container'))
      this.#lans = await readSubnets(engine).then(findLans, () => this.#lans);
  }

  get #isOutdated(): boolean {
    return this.#reported !== undefined && this.#reported !== this.#current;
  }

  /** The facts that placement depends on. A disk or device that comes and goes is no reason for a new session. */
  get #current(): string {
    const { disks: _disks, devices: _devices, ...facts } = this.#facts;
    return JSON.stringify([this.#installed, facts, this.#sync, this.#isolationProblem]);
  }
}
