// Gives the containers of Compose services the names that Compose would, and keeps Compose from using those on an app's home.
//
// M1. A container is created under a name of its own, and renamed when Compose's is free. So of two replicas that overlap, the old one
//     has the name until it ends. A container that is not this agent's keeps its name.
// M2. On the home, every name is taken at all times, if need be by a placeholder. Compose creates all containers before it starts
//     one, so it fails before a second program runs on the app's data.
// M3. Once the app has worked, its stopped originals are removed, without their volumes. Their other files are kept in
//     an image, unless the app has them. Their names stay taken.
// M4. No container of the app starts while an original runs on its data. That is possible before M3, or after a user has removed the
//     containers of M2.
// M5. A kept container that no replica holds is removed when its index is gone, or runs in another container or on another node.

import { nameOfIndex } from '../../../src/model/services/compose-names.ts';
import type { ComposeService } from '../../../src/model/services/compose-row-schema.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { Updater } from '../../network/updater.ts';
import type { RuntimeOptions } from '../runtime.ts';
import { labelNames } from './container-body.ts';
import { indexOf, listAllContainers, type Listed, nameOf } from './container-list.ts';
import type { KeptContainers, Place } from './kept.ts';
import { isOriginal, isRunning, mayBeOriginal, saveFiles, writesDataOf } from './originals.ts';
import { createPlaceholder, removePlaceholderImage } from './placeholders.ts';

type Services = Readonly<Record<string, ComposeService>>;

interface Parts {
  readonly engine: Engine;
  readonly kept: KeptContainers;
  /** Removes the container and the files of a place. */
  readonly discard: (place: Place) => Promise<void>;
  /** `awaits` may have turned false for an app. */
  readonly onAwaited: () => void;
}

export class ContainerNames {
  readonly #parts: Parts;
  readonly #options: Pick<RuntimeOptions, 'agentId' | 'nodeId' | 'onReport'>;
  readonly #updater = new Updater(() => this.#update().catch(() => {})); // The next scan retries.
  /** Undefined until a leader has sent rows. */
  #row: Services | undefined;
  /** Of the replicas that are starting. The row may arrive after their assignments. */
  readonly #starting = new Map<string, ComposeService>();
  #mayHavePlaceholders = true;
  /** By assignment. */
  #warnings: ReadonlyMap<string, string> = new Map();

  constructor(parts: Parts, options: Pick<RuntimeOptions, 'agentId' | 'nodeId' | 'onReport'>) {
    this.#parts = parts;
    this.#options = options;
  }

  follow(services: Services = {}): void {
    if (JSON.stringify(services) === JSON.stringify(this.#row)) return;
    const apps = this.#row && new Set(Object.values(this.#row).map(({ app }) => app));
    const awaited = apps && [...apps].filter((app) => this.awaits(app));
    this.#row = services;
    if (awaited?.every((app) => this.awaits(app)) !== true) this.#parts.onAwaited();
    void this.scan();
  }

  /** Whether this node is the home of the app, and does not run it. Before the first row, any app may be such. */
  awaits(app: string): boolean {
    if (this.#row === undefined) return this.#mayHavePlaceholders;
    const own = Object.values(this.#row).filter((one) => one.app === app);
    return own.some((one) => this.#isHome(one)) && own.every(({ node }) => node !== this.#options.nodeId);
  }

  /** Undefined unless it is a replica of a Compose service. */
  composeOf({ service, compose }: Assigned): ComposeService | undefined {
    return this.#row !== undefined && Object.hasOwn(this.#row, service) ? this.#row[service] : compose;
  }

  warningOf(assignmentId: string): string | undefined {
    return this.#warnings.get(assignmentId);
  }

  /** Never rejects. */
  scan(): Promise<void> {
    this.#updater.request();
    return this.#updater.done;
  }

  /** Names the container of a replica that is about to start. Throws for M4. */
  async beforeStart(assigned: Assigned): Promise<void> {
    const compose = this.composeOf(assigned);
    if (compose === undefined) return;
    this.#starting.set(assigned.service, compose);
    await this.scan();
    this.#starting.delete(assigned.service);
    if (!this.#isHome(compose)) return;
    const writer = (await listAllContainers(this.#parts.engine)).find(
      (one) => isRunning(one) && writesDataOf(compose, one) && mayBeOriginal(assigned.service, compose, one),
    );
    if (writer !== undefined)
      throw new Error(`the container ${nameOf(writer)} runs on its data outside of orion: stop that one`);
  }

  #isHome({ home }: ComposeService): boolean {
    return home?.node === this.#options.nodeId;
  }

  async #update(): Promise<void> {
    const { engine, kept, discard } = this.#parts;
    const services = new Map([...this.#starting, ...Object.entries(this.#row ?? {})]);
    const isHere = ([service, one]: readonly [string, ComposeService]): boolean =>
      this.#isHome(one) || one.node === this.#options.nodeId || kept.all.some((p) => p.service === service);
    const local = [...services].filter(isHere);
    if (local.length + kept.all.length === 0 && !this.#mayHavePlaceholders) return;
    for (const { id } of kept.all) {
      const place = kept.find(id); // A replica may have taken it meanwhile.
      if (place !== undefined && this.#isObsolete(place, services.get(place.service))) await discard(place);
    }
    const all = await listAllContainers(engine);
    const round = { all, holders: new Map(all.map((one) => [nameOf(one), one])) };
    const homes = new Map(local.filter(([, one]) => this.#isHome(one)));
    const placeholders = all.filter((one) => this.#isPlaceholder(one));
    this.#mayHavePlaceholders = placeholders.length + homes.size > 0;
    for (const one of this.#row === undefined ? [] : placeholders)
      if (!homes.has(one.Labels[labelNames.placeholder] ?? '')) await this.#delete(one, round);
    const reserved = await this.#replaceOriginals(homes, round);
    const warnings = new Map<string, string>();
    // The failure of one service must not cost the others their names.
    for (const [service, compose] of local)
      await this.#name(service, compose, round, warnings).catch(() => {});
    const before = this.#warnings;
    this.#warnings = warnings;
    for (const id of new Set([...before.keys(), ...warnings.keys()]))
      if (before.get(id) !== warnings.get(id)) this.#options.onReport(id);
    const { agentId } = this.#options;
    for (const [name, service] of reserved)
      if (!round.holders.has(name)) await createPlaceholder(engine, { name, service, agentId }); // M2
  }

  /** M3. Returns the names that must be taken, each with its service. */
  async #replaceOriginals(
    homes: ReadonlyMap<string, ComposeService>,
    round: Round,
  ): Promise<ReadonlyMap<string, string>> {
    const reserved = new Map<string, string>();
    for (const one of round.all.filter((listed) => !isRunning(listed))) {
      const [service] =
        [...homes].find(([name, compose]) => compose.home?.hasWorked && isOriginal(name, compose, one)) ?? [];
      if (service === undefined) continue;
      try {
        const isCarried = one.Created * 1_000 <= Date.parse(homes.get(service)?.home?.adoptedAt ?? '');
        if (!isCarried) await saveFiles(this.#parts.engine, one);
        await this.#delete(one, round);
        reserved.set(nameOf(one), service);
      } catch {
        // It has started meanwhile, or the disk is full. The next scan retries.
      }
    }
    for (const [service, { name, replicas = 1 }] of homes)
      for (let index = 0; index < Math.max(replicas, 1); index += 1)
        reserved.set(nameOfIndex(name, index), service);
    return reserved;
  }

  /** Whether its container will not run again (M5). */
  #isObsolete(place: Place, compose: ComposeService | undefined): boolean {
    const { kept } = this.#parts;
    if (this.#row === undefined || !kept.isFree(place)) return false;
    if (compose === undefined) return true;
    const { replicas, node = this.#options.nodeId } = compose;
    const isRival = (other: Place): boolean =>
      other.service === place.service && (replicas === undefined || other.index === place.index);
    if (kept.all.some((other) => isRival(other) && !kept.isFree(other))) return true;
    // A service that has scaled to zero wakes in its first container.
    return replicas !== undefined && (place.index >= Math.max(replicas, 1) || node !== this.#options.nodeId);
  }

  /** M1. Adds to `warnings`. */
  async #name(
    service: string,
    compose: ComposeService,
    round: Round,
    warnings: Map<string, string>,
  ): Promise<void> {
    const { engine, kept } = this.#parts;
    const own = round.all
      .filter((one) => this.#isOwn(one) && one.Labels[labelNames.service] === service)
      .filter(({ Labels }) => !(labelNames.command in Labels));
    for (const one of own) {
      const name = nameOfIndex(compose.name, compose.replicas === undefined ? 0 : indexOf(one));
      const holder = round.holders.get(name);
      if (holder !== undefined && !this.#isPlaceholder(holder)) {
        if (own.includes(holder) || (this.#isHome(compose) && isOriginal(service, compose, holder))) continue;
        const assignmentId = kept.holderOf(one.Id) ?? one.Labels[labelNames.assignment] ?? '';
        warnings.set(
          assignmentId,
          `another container on its node has the name ${name}, so it is ${nameOf(one)}`,
        );
        continue;
      }
      if (holder !== undefined) await this.#delete(holder, round);
      await engine.perform({
        method: 'POST',
        path: `/containers/${one.Id}/rename?name=${encodeURIComponent(name)}`,
      });
      round.holders.delete(nameOf(one));
      round.holders.set(name, one);
    }
  }

  #isOwn({ Labels }: Listed): boolean {
    return Labels[labelNames.agent] === this.#options.agentId;
  }

  #isPlaceholder(container: Listed): boolean {
    return this.#isOwn(container) && labelNames.placeholder in container.Labels;
  }

  /** Without force, so the engine refuses if it runs, and without its volumes. */
  async #delete(container: Listed, { holders }: Round): Promise<void> {
    const { engine } = this.#parts;
    await engine.perform({ method: 'DELETE', path: `/containers/${container.Id}` }).catch(ignoreMissing);
    holders.delete(nameOf(container));
    if (this.#isPlaceholder(container)) await removePlaceholderImage(engine);
  }
}

/** What one update knows of the engine. */
interface Round {
  readonly all: readonly Listed[];
  /** By name. It follows the changes of the update. */
  readonly holders: Map<string, Listed>;
}
