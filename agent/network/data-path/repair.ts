// Notices that another program has flushed the firewall, and restores orion's tables and the rules of the engine.
//
// F1. orion's tables come first, because they close what the engine's rules open.
// F2. Nothing is restored while the ruleset still changes: a firewall may be in the middle of its reload, or the engine of its own repair.

import { isDeepStrictEqual } from 'node:util';
import { unrefClock } from '../../../src/lib/clock.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import { sleep } from '../../../src/lib/until.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { type BridgePort, type EngineRules, listBridgePorts } from './bridge-ports.ts';
import { DockerRules } from './docker-rules.ts';
import { PodmanRules } from './podman-rules.ts';
import { filtersOf, readRuleset, type Ruleset } from './ruleset.ts';

export interface RepairHost extends Pick<ModuleHost, 'runtimes' | 'names' | 'agentId' | 'directory' | 'log'> {
  /** Gets the firewall each time that it is read. */
  readonly onRuleset: (ruleset: Ruleset) => void;
}

export interface FirewallState {
  /** Changes when the firewall may treat containers differently. */
  readonly filters: string;
  /** Why containers remain without their rules, by their ids. */
  readonly faults: ReadonlyMap<string, string>;
}

export class FirewallRepair {
  readonly #host: RepairHost;
  readonly #podman: PodmanRules;
  readonly #docker: DockerRules;
  #ownTables: readonly string[] = [];
  /** While these stay the same, the engine is not asked. */
  #intact: readonly [Ruleset, readonly BridgePort[]] | undefined;
  #failure: string | undefined;

  constructor(host: RepairHost) {
    this.#host = host;
    this.#podman = new PodmanRules(host.runtimes.container.engine);
    this.#docker = new DockerRules(host.runtimes.container.engine, host.directory);
  }

  /** Undefined while the ruleset changes. Rejects if the engine or the ruleset cannot be read. */
  async run(known: readonly BridgePort[]): Promise<FirewallState | undefined> {
    const { runtimes, agentId, log } = this.#host;
    const { engine } = runtimes.container;
    const rules: EngineRules = (await engine.isPodman()) ? this.#podman : this.#docker;
    const ruleset = await readRuleset();
    this.#host.onRuleset(ruleset);
    const state = { filters: filtersOf(ruleset), faults: new Map<string, string>() };
    if (isDeepStrictEqual([ruleset, known], this.#intact)) return state;
    this.#intact = undefined;
    await this.#restoreOwnTables(ruleset); // F1
    const loss = await rules.findLoss(ruleset, await listBridgePorts(runtimes.container, agentId, known));
    if (loss === undefined) {
      this.#intact = [ruleset, known];
      this.#failure = undefined;
      return state;
    }
    await sleep(agentLimits.firewallSettleMs, { clock: unrefClock });
    if (!isDeepStrictEqual({ ...(await readRuleset()), own: ruleset.own }, ruleset)) return undefined; // F2
    await runtimes.container.protectNetworks(); // F1: a second flush may have followed.
    const failure = await loss.restore().then(() => undefined, messageOf);
    const isRepeated = this.#failure !== undefined;
    this.#failure = failure;
    if (failure === undefined)
      log({ warning: loss.warning }, 'restored the firewall rules of the container engine');
    else if (!isRepeated)
      log({ error: failure }, 'cannot restore the firewall rules of the container engine');
    // One failure may be that of a container that has just ended.
    if (failure === undefined || !isRepeated) return undefined;
    const fault = `the firewall rules of its network were removed, and cannot be restored (${failure}): run \`${loss.hint}\` on its node`;
    return { ...state, faults: new Map(loss.ports.map(({ container }) => [container, fault])) };
  }

  async #restoreOwnTables({ own }: Ruleset): Promise<void> {
    const { runtimes, names } = this.#host;
    const isLost = this.#ownTables.some((table) => !own.includes(table));
    this.#ownTables = own;
    if (isLost) await Promise.all([runtimes.container.protectNetworks(), names?.verify()]);
  }
}
