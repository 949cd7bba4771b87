// Creates, starts, restarts and removes this agent's containers (C1, C2, C4, C5 and C7 of container-runtime.ts).

import * as fs from 'node:fs';
import { text } from 'node:stream/consumers';
import { unrefClock } from '../../../src/lib/clock.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import { randomHex } from '../../../src/lib/hash.ts';
import { sleep, until } from '../../../src/lib/until.ts';
import { jobNameOf } from '../../../src/model/jobs/jobs.ts';
import { onNodeNetwork, sharesLoopback } from '../../../src/model/network/client-source.ts';
import { lansOf } from '../../../src/model/network/lan.ts';
import { shareServerOf } from '../../../src/model/network/needs.ts';
import { joinedServicesOf, tmpfsOf } from '../../../src/model/services/container-options.ts';
import { withSubstitutedCommand } from '../../../src/model/services/substitution.ts';
import {
  answerMs,
  type Engine,
  EngineError,
  EngineGone,
  isStatus,
} from '../../../src/platform/engine/engine.ts';
import { removeTreeSync } from '../../../src/platform/fs/remove-tree.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { agentLimits } from '../../limits.ts';
import type { Owner } from '../../mounts/directories.ts';
import { archiveDirectoryOf } from '../../mounts/file-archives.ts';
import { MountGuard } from '../../mounts/guard.ts';
import { forgoneWarningsOf, withSupplied } from '../../mounts/supplied.ts';
import { Updater } from '../../network/updater.ts';
import { inputOf } from '../../replicas/attempt.ts';
import { hasOutput } from '../../replicas/output.ts';
import { diskRootsOf } from '../../volumes/places/disk-records.ts';
import { ImageFault, isIsolatedId, isolatedApp } from '../isolated.ts';
import { assignmentVariable, bootId, identify, markOf, readMark } from '../process/process-table.ts';
import { variablesOf } from '../process/process.ts';
import type { BesideOptions, Handle, RuntimeOptions } from '../runtime.ts';
import type { Claimant } from './address-book.ts';
import { type Addresses, claimantFor } from './addresses.ts';
import { networksOf, partsOf } from './app-bridges.ts';
import { AppNetworks } from './app-networks.ts';
import type { Mounted } from './body-part.ts';
import {
  bodyOf,
  type ContainerBody,
  hasTerminal,
  labelNames,
  type Ulimit,
  type VolumeNames,
} from './container-body.ts';
import { outputInContainer, shareWithEngine, writeContainerFiles } from './container-files.ts';
import { type Listed, listContainers, nameForPlace } from './container-list.ts';
import {
  aliasesOf,
  type FixedAddress,
  hasOwnNetwork,
  innerPorts,
  needsGateway,
  type NetworkOptions,
  endpointsOf,
  takesOneNetwork,
} from './container-network.ts';
import {
  type ContainerRun,
  type ImageUse,
  memoryKills,
  type NamespaceOwner,
  readImageUse,
  writeImageUse,
} from './container-run.ts';
import { closeGate, gateMountOf, openGate, tieGate } from './gate.ts';
import { imageCheckOf, type ImageFacts, stopSignalOf } from './image-defaults.ts';
import { copyImagePath, type ImageCopy } from './image-files.ts';
import { idOf } from './image-pins.ts';
import { resolveUser } from './image-user.ts';
import { hasAdopted, type ImageVolumes } from './image-volumes.ts';
import type { Images } from './images.ts';
import { definitionOf, type KeptContainers, type Place } from './kept.ts';
import type { ProvidedLan } from './lan-networks.ts';
import { unpackLayer } from './layer.ts';
import type { ContainerState } from './live-container.ts';
import { endOfOutput } from './log-copy.ts';
import { LogPositionFile } from './log-position.ts';
import { failedForName } from './missing-names.ts';
import type { PreparedFiles } from './mounted-files.ts';
import { callWithSecrets } from './secret-call.ts';
import { type ShareVolume, shareVolumesOf } from './share-volumes.ts';
import { fixedAddressesOf } from './site.ts';
import type { Subnet } from './subnets.ts';

/** C4: higher than any Linux pid. */
const endedPid = 2 ** 22;
const retryMs = 1_000;
/** How late an engine may notice a container's exit. */
const lateMs = 5_000;
const endedStates = new Set(['exited', 'stopped', 'removing', 'dead']);
const restartableStates = new Set(['created', 'exited', 'stopped']);
/** The messages of Docker and Podman for a network that was removed, or an address that was taken, while the container was stopped. */
const lostNetworkPattern =
  /network \S+ not found|network not found|Address already in use|is already allocated to container/;

interface Made {
  readonly Id: string;
  readonly Warnings?: readonly string[] | null;
}

type Created = Required<Pick<ContainerRun, 'container' | 'owners' | 'warnings'>> &
  Pick<ContainerRun, 'startedBefore'>;

interface Parts {
  readonly engine: Engine;
  readonly images: Images;
  readonly volumes: ImageVolumes;
  readonly addresses: Addresses;
  readonly kept: KeptContainers;
  /** Called for a replica whose container exists. */
  readonly beforeStart: (assigned: Assigned) => Promise<void>;
  /** Whether the app may return to this node, its home. */
  readonly isAwaited: (app: string) => boolean;
  /** C6 of container-runtime.ts. Throws if one does not run. */
  readonly ownersOf: (assigned: Assigned) => readonly NamespaceOwner[];
  /** Resolves when a replica's container has ended and its log is complete. Undefined for any other. */
  readonly endOf: (container: string) => Promise<void> | undefined;
}

/** What the image contributes to a container. */
interface Base {
  readonly facts: ImageFacts;
  readonly volumes: VolumeNames;
}

interface Creation {
  readonly assigned: Assigned;
  readonly ports: Readonly<Record<string, number>>;
  readonly base: Base;
  readonly variables: Readonly<Record<string, string>>;
  /** Names the container and the directories of its files. */
  readonly place: string;
  /** Set if `place` is that of a kept container. */
  readonly kept?: Place | undefined;
  /** See `labelNames`. */
  readonly command?: string;
  /** It gets the names on the shared networks of its service. An isolated container does not. */
  readonly isLive?: true;
  readonly lans?: NetworkOptions['lans'];
  /** Of an isolated container: those whose namespaces it shares, by their services. */
  readonly joined?: Readonly<Record<string, string>>;
}

export class Containers {
  readonly #engine: Engine;
  readonly #images: Images;
  readonly #volumes: ImageVolumes;
  readonly #networks: AppNetworks;
  readonly #addresses: Addresses;
  readonly #kept: KeptContainers;
  readonly #beforeStart: Parts['beforeStart'];
  readonly #ownersOf: Parts['ownersOf'];
  readonly #endOf: Parts['endOf'];
  /** By id. Docker refuses a second removal while one is in flight. */
  readonly #removals = new Map<string, Promise<void>>();
  readonly #options: RuntimeOptions;
  readonly #mountGuard: MountGuard;
  /** Identifies this agent process, with which hook containers end. */
  readonly #id = randomHex(8);
  /** The ids of the isolated containers, by their services. */
  readonly #isolated = new Map<string, string>();
  /** Containers that end together share one search for unused networks. */
  readonly #networkRemoval = new Updater(() =>
    this.#networks.removeUnused().catch(() => void (this.#isPruned = false)),
  );
  #adoption: Promise<void> | undefined;
  #pruning: Promise<void> | undefined;
  #isPruned = false;

  constructor(
    { engine, images, volumes, addresses, kept, beforeStart, isAwaited, ownersOf, endOf }: Parts,
    options: RuntimeOptions,
  ) {
    this.#engine = engine;
    this.#images = images;
    this.#volumes = volumes;
    this.#networks = new AppNetworks(engine, options.agentId, addresses.book, isAwaited);
    this.#addresses = addresses;
    this.#kept = kept;
    this.#beforeStart = beforeStart;
    this.#ownersOf = ownersOf;
    this.#endOf = endOf;
    this.#options = options;
    this.#mountGuard = new MountGuard(options.agentId);
  }

  /** Takes over what earlier agents left at the engine. Called with each scan of the machine. Throws EngineError or EngineGone. */
  async takeOver(): Promise<void> {
    await this.#adopt();
    const pruned = this.#pruneOnce().catch(() => {}); // The next call retries.
    void pruned.then(() => this.protectNetworks());
  }

  protectNetworks(): Promise<void> {
    return this.#networks.protect();
  }

  /** Starts the replica's kept container, or a new one. `begin` records what the next agent needs, before the start. Throws if it cannot run. */
  async run(
    assigned: Assigned,
    ports: Readonly<Record<string, number>>,
    begin: (run: ContainerRun) => void,
  ): Promise<ContainerRun> {
    const kept = this.#kept.heldBy(assigned.assignmentId);
    if (kept === undefined) return this.#run(assigned, ports, begin, undefined);
    const directory = this.#options.secrets.makeFilesOf(kept.id);
    try {
      const run = await this.#run(assigned, ports, begin, kept);
      tieGate(directory, run.process?.pid ?? endedPid); // C7
      return run;
    } catch (error) {
      closeGate(directory);
      throw error;
    }
  }

  async #run(
    assigned: Assigned,
    ports: Readonly<Record<string, number>>,
    begin: (run: ContainerRun) => void,
    kept: Place | undefined,
  ): Promise<ContainerRun> {
    const { assignmentId, workload } = assigned;
    const name = this.#nameOf(assigned, kept?.id ?? assignmentId);
    const { facts, volumes, created, lans } = await this.#withNetwork(assigned, async () => {
      await (kept === undefined ? this.remove(name) : this.#removeStrays(assigned, kept)); // C1
      const base = await this.#baseOf(assigned);
      await this.#refuseSecondWriter(assigned, base.volumes);
      const own = await this.#provideLans(assigned);
      return { ...base, lans: own, created: await this.#make(assigned, ports, base, kept, own) };
    });
    const { container } = created;
    const stopSignal = stopSignalOf(workload, facts);
    const healthcheck = imageCheckOf(workload, facts);
    writeImageUse(this.#useFileOf(assignmentId), {
      ...(await this.#imageUseOf(assigned, facts)),
      volumes,
      ...(stopSignal !== undefined && { stopSignal }),
      ...(healthcheck !== undefined && { healthcheck }),
    });
    const [parts, fixed] = [partsOf(assigned.attachment), fixedAddressesOf(assigned)];
    const log = created.startedBefore === undefined ? {} : await this.#logOf(container);
    const run = {
      format: 1,
      boot: bootId,
      ...created,
      ...log,
      parts,
      fixed,
      memoryKills: memoryKills(),
    } as const;
    begin(run);
    const position =
      created.startedBefore === undefined
        ? undefined
        : await endOfOutput({
            engine: this.#engine,
            container,
            logPath: log.logPath ?? log.dockerLogPath,
            hasTerminal: hasTerminal(workload),
          });
    new LogPositionFile(this.positionFileOf(assignmentId)).begin(position);
    fs.closeSync(fs.openSync(this.#options.logFileOf(assignmentId), 'a', 0o600));
    try {
      await this.#beforeStart(assigned);
      const lan = lans.length === 0 ? undefined : await import('./lan-start.ts');
      const warnings = [...run.warnings, ...((await lan?.checkLans(lans)) ?? [])];
      if (kept !== undefined) openGate(this.#options.secrets.filesOf(kept.id));
      await this.#start(container, inputOf(workload));
      const startedLog = created.startedBefore === undefined ? await this.#logOf(container) : log;
      const process = await this.#identify(assigned, container);
      const bridge = lan && this.#bridgeOf(assigned);
      warnings.push(...((await lan?.settleLans(process, lans, bridge)) ?? []));
      const started = { ...run, ...startedLog, process, warnings };
      begin(started);
      return started;
    } catch (error) {
      this.#addresses.onStartFailed(name, error);
      // A kept container stays with its files and its name, unless it can never start again, or may have started.
      const state = kept && (await this.#stateOf(container).catch(() => undefined));
      if (kept === undefined || state?.State.Running === true || lostNetworkPattern.test(messageOf(error)))
        await this.remove(container).catch(() => {}); // Otherwise the next start does it (C1).
      throw explain(error, assigned);
    }
  }

  /** Only a replica gets them, never a hook or a trial. */
  async #provideLans({ workload }: Assigned): Promise<readonly ProvidedLan[]> {
    const lans = lansOf(workload);
    return lans.length === 0 ? [] : this.#networks.provideLans(workload.app ?? '', lans);
  }

  /** The subnet of its first network of its app. */
  #bridgeOf({ workload, attachment }: Assigned): Subnet | undefined {
    const [own] = networksOf(workload.app ?? '', attachment);
    return hasOwnNetwork(workload) ? this.#addresses.book.find(this.#networks.nameOf(own)) : undefined;
  }

  /** Removes the containers of the index that have no place and have ended, and those that `place` has not recorded. */
  async #removeStrays({ service, index }: Assigned, place: Place): Promise<void> {
    for (const { Id, State, Labels } of await listContainers(this.#engine, this.#options.agentId)) {
      if (Labels[labelNames.replica] !== `${service}-${index}` || labelNames.command in Labels) continue;
      const own = Labels[labelNames.place];
      if (own === place.id && Id !== place.container?.id) await this.remove(Id);
      else if (own === undefined && State !== 'running') await this.#removeIfEnded(Id);
    }
  }

  /** The state of a kept container, if it can run `body`. Otherwise it is removed (C1). */
  async #reuse(
    { container }: Place,
    definition: string,
    body: ContainerBody,
  ): Promise<ContainerState | undefined> {
    if (container === undefined) return undefined;
    const state = await this.#stateOf(container.id).catch((error: unknown) => {
      if (!isStatus(error, 404, 500)) throw error;
    });
    const isFit =
      state !== undefined && restartableStates.has(state.State.Status) && container.definition === definition;
    if (isFit && !(await failedForName(this.#engine, state, body))) return state;
    await this.remove(container.id);
    return undefined;
  }

  /** Frees the place of a replica that has ended. Its container stays, without its secrets and its pins. */
  release(place: Place): void {
    removeTreeSync(this.#options.secrets.filesOf(place.id)); // C7
    this.#mountGuard.release(place.id).catch(() => {}); // A pin that is left ends with the next boot.
    this.#kept.release(place);
  }

  /** For a place that is free. */
  async discard({ id, container }: Place): Promise<void> {
    this.#kept.forget(id); // First, so that no replica takes it meanwhile. C5 covers a failure.
    this.removeFiles(id);
    this.#options.secrets.forget(id);
    if (container !== undefined) await this.remove(container.id);
  }

  /** Undefined before its first container. */
  useOf(assignmentId: string): ImageUse | undefined {
    return readImageUse(this.#useFileOf(assignmentId));
  }

  /** The user of its program; undefined for root. Only a container shows the files of an image, so one is created for a moment. */
  async ownerOf(assigned: Assigned): Promise<Owner | undefined> {
    const { Id, Config } = await this.#factsOf(assigned, this.useOf(assigned.assignmentId)?.image);
    const user = assigned.workload.container?.user ?? Config?.User ?? '';
    if (user === '') return undefined;
    return this.#withScratch(Id, (container) => resolveUser(this.#engine, container, user));
  }

  /** The image that the next container of the replica would get. */
  async nextImageOf(assigned: Assigned): Promise<ImageUse['image']> {
    const facts = await this.#images.resolve(assigned, this.useOf(assigned.assignmentId)?.image);
    return idOf(facts, assigned.workload.image ?? '');
  }

  async newImagePathsOf(assigned: Assigned): Promise<readonly string[]> {
    await this.#adopt();
    const use = this.useOf(assigned.assignmentId);
    return this.#volumes.newPaths(assigned, await this.#factsOf(assigned, use?.image), use?.volumes);
  }

  async copyFromImage(assigned: Assigned, copy: ImageCopy): Promise<boolean> {
    const { Id } = await this.#images.resolve(assigned, this.useOf(assigned.assignmentId)?.image);
    const scratch = { Image: Id, Labels: this.#scratchLabels, remove: (id: string) => this.remove(id) };
    return copyImagePath(this.#engine, scratch, copy);
  }

  /**
   * containerd's image store does not pull a layer that it has unpacked for another image. If that one was compressed differently,
   * Docker describes the image without its configuration, but still applies it to containers.
   */
  async #factsOf(assigned: Assigned, last: ImageUse['image'] | undefined): Promise<ImageFacts> {
    const facts = await this.#images.resolve(assigned, last);
    if (facts.Architecture !== '') return facts;
    const { Config = null } = await this.#withScratch(facts.Id, (container) =>
      this.#engine.ask<ImageFacts>({ path: `/containers/${container}/json` }),
    );
    return { ...facts, Config };
  }

  async #withScratch<T>(image: string, use: (container: string) => Promise<T>): Promise<T> {
    const body = { Image: image, Entrypoint: ['true'], Labels: this.#scratchLabels };
    const made = await this.#engine.ask<Made>({ method: 'POST', path: '/containers/create', body });
    try {
      return await use(made.Id);
    } finally {
      await this.remove(made.Id);
    }
  }

  /** Of a container that never runs. The next agent removes it, if this one could not. */
  get #scratchLabels(): Readonly<Record<string, string>> {
    return {
      [labelNames.agent]: this.#options.agentId,
      [labelNames.command]: this.#id,
      [labelNames.volumes]: 'removable',
    };
  }

  async #imageUseOf(
    { assignmentId, workload }: Assigned,
    facts: ImageFacts,
  ): Promise<Pick<ImageUse, 'image' | 'tagged'>> {
    const { image = '' } = workload;
    const tagged = this.useOf(assignmentId)?.tagged ?? (await this.#images.taggedId(image));
    return { image: idOf(facts, image), tagged };
  }

  async #baseOf(assigned: Assigned): Promise<Base> {
    await this.#adopt();
    const use = this.useOf(assigned.assignmentId);
    const facts = await this.#factsOf(assigned, use?.image);
    return { facts, volumes: await this.#volumes.provide(assigned, facts, use?.volumes) };
  }

  /** The leader stops a bound replica before its successor starts, but may not have bound this one yet. */
  async #refuseSecondWriter({ assignmentId }: Assigned, volumes: VolumeNames): Promise<void> {
    const names = Object.values(volumes);
    if (names.length === 0) return;
    for (const { Id, State, Labels } of await listContainers(this.#engine, this.#options.agentId)) {
      const other = this.#kept.holderOf(Id) ?? Labels[labelNames.assignment] ?? '';
      if (State !== 'running' || labelNames.command in Labels || other === assignmentId) continue;
      const shared = Object.values(this.useOf(other)?.volumes ?? {}).find((name) => names.includes(name));
      if (shared !== undefined) throw new Error(`the replica ${other} still uses the volume ${shared}`);
    }
  }

  async #start(container: string, input: Buffer | undefined): Promise<void> {
    const stream =
      input && (await this.#engine.upgrade({ path: `/containers/${container}/attach?stream=1&stdin=1` }));
    stream?.on('error', () => {}).resume(); // The program need not read its input.
    stream?.write(input); // Before the start: an agent that dies after it has passed on as much as the socket holds.
    try {
      await this.#engine.perform({ method: 'POST', path: `/containers/${container}/start` });
    } finally {
      stream?.end();
    }
  }

  /** The process of a created container. Undefined if it has never run and no longer can. */
  async handleOf(assigned: Assigned, container: string, startedBefore?: string): Promise<Handle | undefined> {
    try {
      const state = await this.#stateOf(container);
      if (startedBefore !== undefined && state.State.StartedAt === startedBefore) return undefined;
      if (state.State.Status !== 'created') return await this.#identify(assigned, container);
      // Without force, so the engine refuses if a start is still in flight.
      await this.#engine.perform({
        method: 'DELETE',
        path: `/containers/${container}?v=${removesVolumes(state)}`,
      });
      return undefined;
    } catch (error) {
      return isStatus(error, 404) ? undefined : endedHandle(container);
    }
  }

  /** Retries while the engine is unreachable and `isAlive` is true. */
  async signal(container: string, signal: NodeJS.Signals | number, isAlive: () => boolean): Promise<void> {
    while (isAlive()) {
      try {
        await this.#engine.perform({
          method: 'POST',
          path: `/containers/${container}/kill?signal=${signal}`,
        });
        return;
      } catch (error) {
        if (!(error instanceof EngineGone)) return; // It has already exited.
        await sleep(retryMs, { clock: unrefClock });
      }
    }
  }

  /** By id or name. A missing container is no error. */
  async remove(container: string): Promise<void> {
    await this.#adopt();
    try {
      const state = await this.#stateOf(container).catch(async (error: unknown) => {
        if (!isStatus(error, 500)) throw error;
        // Podman cannot describe a container whose files a power cut has emptied. This spares its volumes, and one that runs.
        await this.#engine.perform({ method: 'DELETE', path: `/containers/${container}` });
      });
      if (state === undefined) return;
      const { Id } = state;
      const removal = this.#removals.get(Id) ?? this.#remove(state).finally(() => this.#removals.delete(Id));
      this.#removals.set(Id, removal);
      await removal;
    } catch (error) {
      if (isStatus(error, 404)) return;
      this.#isPruned = false;
      throw error;
    }
  }

  async #remove(state: ContainerState): Promise<void> {
    const { Id, Config } = state;
    const isOfApp = Config?.Labels?.[labelNames.app] !== undefined;
    // Podman keeps a container as long as another one shares its namespaces. The supervisor stops those (C6).
    for (const other of isOfApp ? await listContainers(this.#engine, this.#options.agentId) : []) {
      if (other.Labels[labelNames.owners]?.includes(Id) !== true) continue;
      await this.#endOf(other.Id);
      await this.remove(other.Id);
    }
    await this.#engine.perform({
      method: 'DELETE',
      path: `/containers/${Id}?force=1&v=${removesVolumes(state)}`,
    });
    if (isOfApp) this.#networkRemoval.request();
  }

  removeUnusedNetworks(): void {
    this.#networkRemoval.request();
  }

  /** Keeps the network of its app during `create`, which may remove the app's last container first. */
  async #withNetwork<T>({ workload: { app } }: Assigned, create: () => Promise<T>): Promise<T> {
    try {
      const result = await this.#networks.hold(app, create);
      if (this.#networks.isDivided(app)) this.#networkRemoval.request(); // Its last container may have been on others.
      return result;
    } catch (error) {
      if (app !== undefined) this.#networkRemoval.request();
      throw error;
    }
  }

  /** For a replica from an earlier boot. Its app usually starts again soon, and creating a network costs as much as a start. */
  async keepNetwork({ workload: { app } }: Assigned): Promise<void> {
    if (app === undefined) return;
    await this.#networks.hold(app, () => sleep(agentLimits.bootNetworkMs, { clock: unrefClock }));
    this.#networkRemoval.request();
  }

  positionFileOf(assignmentId: string): string {
    return `${this.#options.runFileOf(assignmentId)}.logs`;
  }

  removeFiles(assignmentId: string): void {
    this.#mountGuard.release(assignmentId).catch(() => {}); // A pin that is left ends with the next boot.
    removeTreeSync(this.#directoryOf(assignmentId));
    removeTreeSync(archiveDirectoryOf(this.#options.runFileOf(assignmentId)));
    fs.rmSync(this.positionFileOf(assignmentId), { force: true });
    fs.rmSync(this.#useFileOf(assignmentId), { force: true });
  }

  #useFileOf(assignmentId: string): string {
    return `${this.#options.runFileOf(assignmentId)}.image`;
  }

  #directoryOf(assignmentId: string): string {
    return `${this.#options.runFileOf(assignmentId)}.files`;
  }

  #nameOf(assigned: Assigned, place: string): string {
    return nameForPlace(this.#options.agentId, assigned, place);
  }

  async #make(
    assigned: Assigned,
    ports: Readonly<Record<string, number>>,
    base: Base,
    kept: Place | undefined,
    lans: readonly ProvidedLan[],
  ): Promise<Created> {
    const { agentId, nodeId, machine } = this.#options;
    const { workload } = assigned;
    const inner = innerPorts(workload, ports);
    const variables = variablesOf(
      { assigned: this.#withUsableUrls(assigned), ports: inner, agentId, nodeId, machine },
      {},
    );
    if (hasOutput(workload)) variables['ORION_OUTPUT'] = outputInContainer;
    const place = kept?.id ?? assigned.assignmentId;
    variables[assignmentVariable] = place;
    return this.#create({
      assigned,
      ports,
      base,
      variables,
      place,
      kept,
      isLive: true,
      lans: endpointsOf(lans, workload),
    });
  }

  /** Loopback addresses are unreachable from a separate network. */
  #withUsableUrls(assigned: Assigned): Assigned {
    const { workload, urls } = assigned;
    const isOnNode = !hasOwnNetwork(workload) && (workload.container?.network ?? 'host') === 'host';
    return isOnNode ? assigned : { ...assigned, urls: this.#options.names?.routedUrls(urls) };
  }

  /**
   * Creates a container for a hook's command, with `extra` variables added to the service's. It has no ports, and is on the node's
   * network if the replica is. Returns its id, its mark and a cleanup function.
   */
  async makeCommand(
    { assigned, ports, argv }: BesideOptions,
    extra: Readonly<Record<string, string>>,
  ): Promise<{ readonly container: string; readonly mark: number; readonly remove: () => Promise<void> }> {
    const { agentId, nodeId, secrets, machine } = this.#options;
    await this.probeShares(assigned);
    // A hook that runs before the replica has its cluster volumes gets anonymous ones. A named engine volume would take their place.
    const isEarly = assigned.asksForVolumes === true && (await this.newImagePathsOf(assigned)).length > 0;
    const base = isEarly
      ? { facts: await this.#factsOf(assigned, undefined), volumes: {} }
      : await this.#baseOf(assigned);
    // The hook may migrate data, so its replica reports this image, and starts with no other.
    if (this.useOf(assigned.assignmentId) === undefined)
      writeImageUse(this.#useFileOf(assigned.assignmentId), {
        ...(await this.#imageUseOf(assigned, base.facts)),
        volumes: {},
      });
    const known = assigned.workload.ports.filter(({ name }) => ports[name] !== undefined); // It may have none yet.
    const replica = sharesLoopback(assigned.workload) ? onNodeNetwork(assigned.workload) : assigned.workload;
    const workload = { ...replica, command: [...argv], args: [], ports: [] };
    const hook = this.#withUsableUrls({ ...assigned, workload });
    const asked = { ...hook, workload: { ...assigned.workload, ports: known } };
    const own = variablesOf({ assigned: asked, ports, agentId, nodeId, machine }, {});
    const { [assignmentVariable]: _assignment, ...variables } = own;
    const place = `${assigned.assignmentId}-${randomHex(4)}`;
    const removeFiles = (): void => {
      this.removeFiles(place);
      removeTreeSync(secrets.filesOf(place));
    };
    try {
      const { container } = await this.#withNetwork(hook, () =>
        this.#create({
          assigned: hook,
          ports: {},
          base,
          variables: { ...variables, ...extra },
          isLive: true,
          place,
          command: this.#id,
        }),
      );
      const remove = (): Promise<void> => this.remove(container).finally(removeFiles);
      return { container, mark: markOf(agentId, place), remove };
    } catch (error) {
      removeFiles();
      throw error;
    }
  }

  /** Creates and starts the container of an isolated start. It has the label of a hook's, so the next agent removes it (C5). */
  async runIsolated(
    assigned: Assigned,
    ports: Readonly<Record<string, number>>,
  ): Promise<{
    readonly container: string;
    readonly facts: ImageFacts;
    readonly remove: () => Promise<void>;
  }> {
    const { agentId, nodeId, machine } = this.#options;
    const { assignmentId: place, service, workload } = assigned;
    const remove = async (): Promise<void> => {
      this.#isolated.delete(service);
      await this.remove(this.#nameOf(assigned, place));
      this.#removeIsolatedFiles(place);
    };
    await this.#pruneOnce(); // The isolated containers of an earlier agent have the same names.
    await remove();
    try {
      await this.probeShares(assigned);
      const facts = await this.#images.resolve(assigned, undefined);
      const { [assignmentVariable]: _assignment, ...variables } = variablesOf(
        { assigned, ports, agentId, nodeId, machine },
        {},
      );
      // The volumes of its image are anonymous, not those of the live replica.
      const base = { facts, volumes: {} };
      const joined = Object.fromEntries(
        [...this.#isolated].filter(([other]) => joinedServicesOf(workload).includes(other)),
      );
      const { container } = await this.#withNetwork(assigned, () =>
        this.#create({ assigned, ports, base, variables, place, command: this.#id, joined }),
      );
      await this.#start(container, undefined);
      this.#isolated.set(service, container);
      return { container, facts, remove };
    } catch (error) {
      await remove().catch(() => {}); // C5
      throw explain(error, assigned);
    }
  }

  #removeIsolatedFiles(place: string): void {
    this.removeFiles(place);
    this.#options.secrets.forget(place);
  }

  /** Provides the networks of its app, and its addresses there. */
  async #create(options: Creation): Promise<Created> {
    const { assigned, place, command } = options;
    const app = hasOwnNetwork(assigned.workload) ? assigned.workload.app : undefined;
    if (app === undefined) return this.#createOn(undefined, undefined, options);
    const [own, ...links] = networksOf(app, assigned.attachment);
    const warnings = await this.#networks.provide(
      [own, ...links],
      app === isolatedApp ? [] : assigned.site?.subnets,
    );
    const network = this.#networks.nameOf(own);
    const claimant = claimantFor(this.#nameOf(assigned, place), assigned, command !== undefined);
    const create = (address?: FixedAddress): Promise<Created> => this.#createOn(network, address, options);
    for (const other of this.#addresses.predecessorsOf(claimant)) await this.#removeIfEnded(other);
    const created = await (app === isolatedApp ? create() : this.#addresses.lease(network, claimant, create));
    if (created.startedBefore !== undefined) {
      this.#addresses.book.handOver(claimant.container, assigned.assignmentId);
      return { ...created, warnings: [...warnings, ...created.warnings] }; // It is still on its other networks.
    }
    const Aliases = aliasesOf({ assigned, isHook: command !== undefined });
    try {
      for (const link of links)
        await this.#connect(this.#networks.nameOf(link), claimant, created.container, Aliases);
    } catch (error) {
      await this.remove(created.container).catch(() => {}); // C1, C5
      throw error;
    }
    return { ...created, warnings: [...warnings, ...created.warnings] };
  }

  /** Docker before 25 creates a container on only one network. It needs its id, since it may have been renamed (M1 of names.ts). */
  #connect(network: string, claimant: Claimant, id: string, Aliases: readonly string[]): Promise<void> {
    return this.#addresses.lease(network, claimant, (address) =>
      this.#engine.perform({
        method: 'POST',
        path: `/networks/${network}/connect`,
        body: { Container: id, EndpointConfig: { Aliases, ...address } },
      }),
    );
  }

  /** Frees its addresses. Podman responds with an internal error if another removal ends meanwhile. */
  async #removeIfEnded(container: string): Promise<void> {
    const state = await this.#stateOf(container).catch(() => undefined);
    if (state === undefined || !endedStates.has(state.State.Status)) return;
    await this.#endOf(state.Id);
    await this.remove(state.Id).catch(() => {});
  }

  async #createOn(
    appNetwork: string | undefined,
    address: FixedAddress | undefined,
    options: Creation,
  ): Promise<Created> {
    const { ports, base, variables, place, kept, command, joined } = options;
    const assigned = withSupplied(options.assigned, this.#engine.socket);
    const { facts, volumes } = base;
    const { agentId, secrets } = this.#options;
    const { workload } = assigned;
    const files = writeContainerFiles(
      assigned,
      {
        directory: this.#directoryOf(place),
        secretDirectory: secrets.filesOf(place),
        runFile: this.#options.runFileOf(place),
        workingDirectory: workload.path === '/' ? (facts.Config?.WorkingDir ?? '/') : workload.path,
      },
      variables,
    );
    const { copies, origins } = await this.#unpackFiles(assigned, place, base, files.mounted);
    const mounted = [...files.mounted, ...copies];
    if (kept !== undefined) mounted.push(gateMountOf(secrets.filesOf(place)));
    const ulimits = await this.#ulimitsOf(place);
    // The agent runs the checks. Podman 4.3 would keep a timer even for a check that is disabled.
    const hasCheck = (facts.Config?.Healthcheck?.Test?.length ?? 0) > 1;
    const disablesCheck = hasCheck && workload.level !== undefined && !(await this.#engine.isPodman());
    const engine = await this.#engine.kind();
    const owners = joined === undefined ? this.#ownersOf(assigned) : [];
    const { body, warnings } = bodyOf({
      assigned,
      engine,
      appNetwork,
      address,
      lans: options.lans,
      gateway: needsGateway(workload, engine) ? await this.#gatewayOf(assigned, appNetwork) : undefined,
      owners: joined ?? Object.fromEntries(owners.map(({ service, container }) => [service, container])),
      image: facts.Id,
      inherited: facts.Config,
      volumes,
      hasAdoptedVolumes: hasAdopted(volumes),
      disablesCheck,
      ports,
      variables,
      isSecure: this.#options.isSecure?.() === true,
      agentId,
      serviceHosts:
        this.#options.names?.extraHosts(workload.renamed, options.isLive && assigned.service) ?? [],
      ulimits,
      mounts: await this.#mountGuard.mountsOf(
        { ...assigned, workload: { ...workload, mounts: [...(workload.mounts ?? []), ...origins] } },
        this.#engine.socket,
        diskRootsOf(this.#options.directory),
        kept?.id,
      ),
      files: mounted,
      command,
      place: kept?.id,
    });
    const path = await this.#engine.versioned(`/containers/create?name=${this.#nameOf(assigned, place)}`);
    const opening = secrets.writeRequest(assigned);
    await this.#createShareVolumes(workload, opening);
    shareWithEngine({ ...files, mounted }, this.#engine.socket, this.#options.machine.user);
    const call = {
      kind: 'create',
      socket: this.#engine.socket,
      path,
      body,
      files: files.secrets,
      substitute: workload.container?.substitute,
    } as const;
    const own = [...warnings, ...forgoneWarningsOf(options.assigned)];
    const definition = kept === undefined ? '' : definitionOf(assigned, body);
    const reused = kept && (await this.#reuse(kept, definition, body));
    if (reused !== undefined) {
      if (opening !== undefined && files.secrets.length > 0)
        await text(await callWithSecrets({ ...call, kind: 'files', opening }));
      return { container: reused.Id, owners, warnings: own, startedBefore: reused.State.StartedAt ?? '' };
    }
    if (kept !== undefined) openGate(secrets.filesOf(place)); // Docker checks the sources of mounts.
    const { Id, Warnings } =
      opening === undefined
        ? await this.#engine.ask<Made>({
            method: 'POST',
            path,
            body: withSubstitutedCommand(body, call.substitute, variables),
          })
        : (JSON.parse(await text(await callWithSecrets({ ...call, opening, timeoutMs: answerMs }))) as Made);
    const lans = takesOneNetwork(engine) ? Object.entries(options.lans ?? {}) : [];
    try {
      await unpackLayer(this.#engine, Id, files.layer, facts);
      for (const [network, EndpointConfig] of lans.slice(appNetwork === undefined ? 1 : 0)) {
        const connection = { Container: Id, EndpointConfig };
        await this.#engine.perform({
          method: 'POST',
          path: `/networks/${network}/connect`,
          body: connection,
        });
      }
    } catch (error) {
      await this.remove(Id);
      throw error;
    }
    if (kept !== undefined) this.#kept.record(place, { id: Id, definition, ports });
    return { container: Id, owners, warnings: [...own, ...(Warnings ?? [])] };
  }

  /** Throws if the engine would have to wait for the server of a share (share-probe.ts). Only root can find that out. */
  async probeShares(assigned: Assigned, signal?: AbortSignal): Promise<void> {
    const shares = shareVolumesOf(assigned.workload);
    if (shares.length === 0 || process.getuid?.() !== 0) return;
    const { probeShare } = await import('./share-probe.ts');
    const isPodman = await this.#engine.isPodman();
    const responds = async ({ body, password }: ShareVolume): Promise<boolean> => {
      if (password === undefined) return probeShare(body, { isPodman, signal });
      // The password would be in the list of processes, where only Podman puts it anyway.
      const opening = isPodman ? this.#options.secrets.writeRequest(assigned) : undefined;
      if (opening === undefined) return true;
      const call = { kind: 'probe', socket: '', path: '', opening, body, password } as const;
      return (await text(await callWithSecrets(call, signal))) === 'true';
    };
    for (const share of shares) {
      if (await responds(share)) continue;
      const { type, device, o: options } = share.body.DriverOpts;
      throw new Error(
        `the server ${shareServerOf({ type, device, options })} of the share ${device} does not respond`,
      );
    }
  }

  /** V1 of share-volumes.ts. Both engines accept a volume that exists. */
  async #createShareVolumes(workload: Assigned['workload'], opening: string | undefined): Promise<void> {
    const [path, { socket }] = ['/volumes/create', this.#engine];
    for (const { body, password } of shareVolumesOf(workload)) {
      if (password === undefined) await this.#engine.perform({ method: 'POST', path, body });
      else if (opening === undefined)
        throw new Error(`the cluster has not sent the secret "${password}" to this node`);
      else
        await text(
          await callWithSecrets({
            kind: 'share',
            socket,
            opening,
            path: await this.#engine.versioned(path),
            body,
            password,
            timeoutMs: answerMs,
          }),
        );
    }
  }

  async #unpackFiles(
    assigned: Assigned,
    place: string,
    { facts, volumes }: Base,
    files: readonly Mounted[],
  ): Promise<PreparedFiles> {
    const { workload } = assigned;
    if (workload.mountedFiles === undefined) return { copies: [], origins: [] };
    const { unpackMountedFiles } = await import('./mounted-files.ts');
    return unpackMountedFiles(assigned, this.#options, {
      directory: this.#directoryOf(place),
      engineUser: fs.statSync(this.#engine.socket),
      findUser: () => this.ownerOf(assigned),
      others: [
        ...(workload.mounts ?? []),
        ...(workload.container?.shares ?? []),
        ...files,
        ...Object.keys({ ...facts.Config?.Volumes, ...volumes }).map((target) => ({ target })),
        ...Object.keys(tmpfsOf(workload)).map((target) => ({ target, isTmpfs: true }) as const),
      ],
    });
  }

  async #gatewayOf({ workload }: Assigned, appNetwork: string | undefined): Promise<string | undefined> {
    return hasOwnNetwork(workload) ? this.#networks.gatewayOf(appNetwork ?? 'bridge') : '127.0.0.1';
  }

  /** Returns the replica's mark, and for Podman the agent's own limits (B2 of container-body.ts). */
  async #ulimitsOf(assignmentId: string): Promise<readonly Ulimit[]> {
    const mark = markOf(this.#options.agentId, assignmentId);
    const marking = { Name: 'locks', Soft: mark, Hard: mark };
    return (await this.#engine.isPodman()) ? [marking, ...ownUlimits()] : [marking];
  }

  /** See log-files.ts. */
  async #logOf(container: string): Promise<Pick<ContainerRun, 'logPath' | 'dockerLogPath'>> {
    const { LogPath = '', HostConfig } = await this.#stateOf(container);
    if (HostConfig?.LogConfig?.Config?.compress === 'true') return {}; // From Docker's daemon.json.
    try {
      fs.accessSync(LogPath, fs.constants.R_OK);
    } catch {
      return {};
    }
    return (await this.#engine.isPodman()) ? { logPath: LogPath } : { dockerLogPath: LogPath };
  }

  #stateOf(container: string): Promise<ContainerState> {
    return this.#engine.ask<ContainerState>({ path: `/containers/${container}/json` });
  }

  async #identify({ assignmentId }: Assigned, container: string): Promise<Handle> {
    const mark = String(markOf(this.#options.agentId, this.#kept.heldBy(assignmentId)?.id ?? assignmentId));
    const find = async (): Promise<Handle | undefined> => {
      const { Pid, Running } = (await this.#stateOf(container)).State;
      if (!Running || Pid === 0) return endedHandle(container);
      const handle = identify(Pid);
      return handle !== undefined && readMark(Pid) === mark ? handle : undefined;
    };
    const found = await until(find, { timeoutMs: lateMs }); // It may have exited before the engine noticed.
    if (found !== undefined) return found;
    throw new Error(
      'the container engine runs its containers elsewhere: orion needs one on the machine of the agent',
    );
  }

  /** Nothing is created or removed before this has succeeded once. */
  #adopt(): Promise<void> {
    this.#adoption ??= this.#recordReleased().catch((error: unknown) => {
      this.#adoption = undefined;
      throw error;
    });
    return this.#adoption;
  }

  /** Records the images and volumes of containers that a released agent created. */
  async #recordReleased(): Promise<void> {
    const { agentId, runFileOf, onReport } = this.#options;
    const isAssigned = (one: Listed): boolean => fs.existsSync(runFileOf(assignmentOf(one)));
    // If a rollout was in flight, the older container has the data.
    const released = (await listContainers(this.#engine, agentId))
      .filter(({ Labels }) => (Labels[labelNames.volumes] ?? Labels[labelNames.command]) === undefined)
      .toSorted((a, b) => Number(isAssigned(b)) - Number(isAssigned(a)) || a.Created - b.Created);
    for (const one of released) {
      const assignmentId = assignmentOf(one);
      const replica = one.Labels[labelNames.replica] ?? '';
      if (jobNameOf(replica) !== undefined || this.useOf(assignmentId) !== undefined) continue;
      const state = await this.#stateOf(one.Id);
      const facts = (await this.#images.find(state.Image)) ?? { Id: state.Image };
      const volumes = this.#volumes.adopt(replica, state);
      if (!isAssigned(one)) continue;
      writeImageUse(this.#useFileOf(assignmentId), {
        image: idOf(facts, state.Config?.Image ?? ''),
        volumes,
      });
      onReport(assignmentId);
    }
  }

  #pruneOnce(): Promise<void> {
    if (this.#isPruned) return Promise.resolve();
    this.#pruning ??= this.#prune().finally(() => (this.#pruning = undefined));
    return this.#pruning;
  }

  /** Removes the containers that have this agent's label but neither a replica nor a place (C5 of container-runtime.ts). */
  async #prune(): Promise<void> {
    const { agentId, runFileOf } = this.#options;
    for (const { Id, Labels } of await listContainers(this.#engine, agentId)) {
      const { [labelNames.command]: command, [labelNames.assignment]: assignmentId = '' } = Labels;
      const isNeeded = command === undefined ? fs.existsSync(runFileOf(assignmentId)) : command === this.#id;
      const isKept =
        labelNames.placeholder in Labels ||
        labelNames.ambassador in Labels ||
        this.#kept.find(Labels[labelNames.place]) !== undefined;
      if (isNeeded || isKept) continue;
      await this.remove(Id);
      if (isIsolatedId(assignmentId)) this.#removeIsolatedFiles(assignmentId);
    }
    await this.#networks.removeUnused();
    this.#isPruned = true;
  }
}

const assignmentOf = ({ Labels }: Listed): string => Labels[labelNames.assignment] ?? '';

/** An impossible process stands for a container that exited before it was inspected (C4 of container-runtime.ts). */
const endedHandle = (container: string): Handle => ({ pid: endedPid, startTime: container, bootId });

/** Podman lowers its own limit of processes to this. */
const podmanProcessesMax = 32_768;

export function ownUlimits(): readonly Ulimit[] {
  const own = fs.readFileSync('/proc/self/limits', 'latin1');
  const limitOf = (Name: string, title: string, most: number): Ulimit => {
    const hard = new RegExp(`^${title} +\\S+ +(\\d+)`, 'm').exec(own)?.[1];
    const limit = Math.min(most, Number(hard ?? most));
    return { Name, Soft: limit, Hard: limit };
  };
  return [
    limitOf('nofile', 'Max open files', 2 ** 20),
    limitOf('nproc', 'Max processes', podmanProcessesMax),
  ];
}

/** Podman would delete an adopted volume, although it is mounted by its name: to Podman it is still anonymous. */
const removesVolumes = ({ Config }: ContainerState): boolean =>
  Config?.Labels?.[labelNames.volumes] === 'removable';

/** Names the program if the OCI runtime could not execute it, and always quotes the engine. */
function explain(error: unknown, { workload }: Assigned): unknown {
  if (!(error instanceof EngineError)) return error;
  const { message } = error;
  // The messages of runc and crun.
  const [, ofRunc, ofCrun] =
    /exec: "([^"]+)": (?:executable file not found|stat .*: no such file)|executable file `([^`]+)` not found/.exec(
      message,
    ) ?? [];
  const program = ofRunc ?? ofCrun;
  if (program !== undefined)
    return new ImageFault(`the program ${program} was not found in the image ${workload.image} (${message})`);
  const isOfImage = /\bexec(ve)?[: ]|executable|unable to find (user|group)|no command/i.test(message);
  return new (isOfImage ? ImageFault : Error)(`the container engine cannot start it: ${message}`);
}
