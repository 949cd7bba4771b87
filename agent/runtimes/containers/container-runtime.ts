// The container runtime. The engine and its containers outlive the agent. Their processes are local, so liveness, resource usage
// and most signals need no engine.
//
// C1. The container of a Compose service is kept: the next start of its index restarts it, also for another assignment, unless its
//     definition differs (kept.ts). Any other start creates a new container, and removes the previous one first.
// C2. The run file names a container before it starts. A container that it does not name has not run for this start.
// C3. A container has ended once its process has exited and the engine has delivered its exit code and all output
//     (live-container.ts).
// C4. The handle is the container's first process. If that exited before the agent could inspect it, the handle is an impossible
//     process.
// C5. At startup, the agent removes containers that have its label, but neither a replica nor a place. Of other containers, it
//     removes only the stopped originals of an app (M3 of names.ts).
// C6. A container that shares a namespace with another one, its owner, starts only while that runs, and is restarted when that has
//     ended. Until then it keeps the old namespace, which the engine has disconnected.
// C7. Only the agent can start a kept container (gate.ts), after the same steps as for a new one. It writes the files and pins again,
//     and the engine resolves the mounts again, so the container gets the data that is live now.

import * as fs from 'node:fs';
import { constants } from 'node:os';
import type { Readable } from 'node:stream';
import { isErrno, messageOf } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import { joinedServicesOf } from '../../../src/model/services/container-options.ts';
import type { ImageId, ReplicaImage } from '../../../src/model/services/image-pin.ts';
import { describeOomKill } from '../../../src/model/services/oom.ts';
import type { SiteReport } from '../../../src/model/services/site-schema.ts';
import { Engine } from '../../../src/platform/engine/engine.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { type Answer, failed } from '../../hooks/command.ts';
import { createDirectory } from '../../mounts/directories.ts';
import { withVolumePaths } from '../../volumes/paths.ts';
import { wasKilledByMachine } from '../oom-log.ts';
import { bootId, findStarted, hasProc, isAlive, markOf } from '../process/process-table.ts';
import { usageOf } from '../process/process-usage.ts';
import {
  type GuardTarget,
  type Attached,
  type AttachOptions,
  type BesideEnd,
  type BesideOptions,
  type Endpoint,
  type Found,
  type Handle,
  type HookCommand,
  type ImageCheck,
  type Isolated,
  type IsolateOptions,
  isSameHandle,
  type Measured,
  type Repeated,
  type RunEnd,
  type Runtime,
  type RuntimeOptions,
  type Started,
  type StartOptions,
} from '../runtime.ts';
import { Addresses } from './addresses.ts';
import { partsOf } from './app-bridges.ts';
import { runCommandContainer } from './command-container.ts';
import { hasTerminal } from './container-body.ts';
import { type ContainerRun, type NamespaceOwner, readRun, writeRun } from './container-run.ts';
import { Containers } from './containers.ts';
import { EngineChoice } from './engine-choice.ts';
import { EngineNetworks } from './engine-networks.ts';
import { attachInContainer, outputOf, runInContainer } from './exec.ts';
import { closeGate, tieGate } from './gate.ts';
import { exposedPortsOf, imageCheckOf, stopSignalOf } from './image-defaults.ts';
import type { ImageDisk } from './image-disk.ts';
import type { ImageCopy } from './image-files.ts';
import { ImageVolumes } from './image-volumes.ts';
import { Images } from './images.ts';
import { InnerFiles } from './inner-files.ts';
import { KeptContainers } from './kept.ts';
import { type ContainerState, LiveContainer } from './live-container.ts';
import { LogCopy } from './log-copy.ts';
import { ContainerNames } from './names.ts';
import { PulledImages } from './pulled-images.ts';
import { fixedAddressesOf, siteReportOf } from './site.ts';

export class ContainerRuntime implements Runtime {
  readonly engine: Engine;
  readonly pulledImages: PulledImages;
  readonly imageDisk: ImageDisk;
  readonly imageVolumes: ImageVolumes;
  readonly networks: EngineNetworks;
  readonly addresses: Addresses;
  readonly kept: KeptContainers;
  readonly containerNames: ContainerNames;
  readonly #options: RuntimeOptions;
  readonly #choice: EngineChoice;
  readonly #images: Images;
  readonly #containers: Containers;
  /** By assignment: the last start that this agent knows of. */
  readonly #live = new Map<string, LiveContainer>();
  /** By assignment: see `movedTagOf`. */
  readonly #movedTags = new Map<string, ImageId | undefined>();
  #refusals: ReadonlyMap<string, readonly string[]> = new Map();
  #problem: string | undefined;
  /** Runs the `steps` that give a container its name and its networks, which its ambassador may have. */
  aroundStart = (_service: string, steps: () => Promise<void>): Promise<void> => steps();

  /** `sockets`: paths at which an engine may listen, in order of preference. */
  constructor(options: RuntimeOptions, sockets: () => readonly string[]) {
    const { directory, agentId, secrets } = options;
    const engine = new Engine(() => this.#choice.socket);
    this.pulledImages = new PulledImages(engine, directory);
    const images = new Images(engine, secrets, this.pulledImages, options.archives);
    const volumes = new ImageVolumes(engine, options);
    this.#options = options;
    this.#choice = new EngineChoice({ directory, agentId, sockets, hasVolumes: () => volumes.hasAny });
    this.engine = engine;
    this.imageVolumes = volumes;
    this.#images = images;
    this.imageDisk = images.disk;
    this.addresses = new Addresses(engine, options);
    const kept = new KeptContainers(options);
    const holderOf = (container: string): string | undefined => kept.holderOf(container);
    this.kept = kept;
    this.networks = new EngineNetworks(engine, this.addresses, { ...options, holderOf });
    this.containerNames = new ContainerNames(
      {
        engine,
        kept,
        discard: (place) => this.#containers.discard(place),
        onAwaited: () => this.#containers.removeUnusedNetworks(),
      },
      options,
    );
    this.#containers = new Containers(
      {
        engine,
        images,
        volumes,
        addresses: this.addresses,
        kept,
        beforeStart: (assigned) =>
          this.aroundStart(assigned.service, async () => {
            await this.containerNames.beforeStart(assigned);
            await this.networks.prepare(assigned.service, assigned.assignmentId);
          }),
        isAwaited: (app) => this.containerNames.awaits(app),
        ownersOf: (assigned) => this.#ownersOf(assigned),
        endOf: (container) => [...this.#live.values()].findLast((one) => one.container === container)?.over,
      },
      options,
    );
  }

  /** False if the engine cannot be reached. */
  async hasImage(image: string): Promise<boolean> {
    return (await this.#images.find(image).catch(() => undefined)) !== undefined;
  }

  async isInstalled(): Promise<boolean> {
    if (!hasProc) return false;
    try {
      const state = await this.#choice.probe();
      this.#problem = state.kind === 'unusable' ? state.problem : undefined;
      if (state.kind !== 'usable') return false;
      await this.#containers.takeOver();
      void this.addresses.adopt();
      void this.networks.scan();
      void this.containerNames.scan();
      return true;
    } catch (error) {
      this.#problem = messageOf(error);
      return false;
    }
  }

  /** Restores the tables that close the bridges, after a flush of the firewall. Never rejects. */
  async protectNetworks(): Promise<void> {
    await Promise.all([this.#containers.protectNetworks(), this.networks.scan()]);
  }

  get problem(): string | undefined {
    return this.#problem;
  }

  /** Pulls the image. Returns the reason of a failure. */
  async obtain(
    assigned: Assigned,
    isWanted: () => boolean,
    onProgress: (amount?: string) => void = () => {},
  ): Promise<string | undefined> {
    const note = (text: string): void =>
      fs.appendFileSync(this.#options.logFileOf(assigned.assignmentId), `[orion] ${text}\n`, { mode: 0o600 });
    try {
      const last = this.imageOf(assigned);
      const failure = await this.#images.obtain({ assigned, isWanted, note, onProgress }, last);
      if (assigned.knownTag !== undefined)
        this.#movedTags.set(assigned.assignmentId, await this.#images.movedTagOf(assigned, last));
      return failure;
    } catch (error) {
      return messageOf(error);
    }
  }

  probeShares(assigned: Assigned, signal: AbortSignal): Promise<void> {
    return this.#containers.probeShares(assigned, signal);
  }

  prepare(assigned: Assigned): void {
    const { assignmentId } = assigned;
    this.#live.delete(assignmentId);
    writeRun(this.#options.runFileOf(assignmentId), { format: 1, boot: bootId });
    if (this.containerNames.composeOf(assigned) !== undefined) this.kept.take(assigned);
  }

  /** The id from which the marks of a replica's processes are derived. */
  placeOf(assignmentId: string): string {
    return this.kept.heldBy(assignmentId)?.id ?? assignmentId;
  }

  async start({ assigned, ports, onExit }: StartOptions): Promise<Started> {
    const { assignmentId } = assigned;
    try {
      this.#choice.keep(this.engine.socket);
      const begin = (run: ContainerRun): void => writeRun(this.#options.runFileOf(assignmentId), run);
      const run = await this.#containers.run(assigned, ports, begin);
      void this.addresses.adopt();
      if (this.networks.has(assigned.service)) void this.networks.scan();
      const live = this.#watch(assigned, run);
      // In a later turn: the caller learns of the start before it learns of the end.
      void live.over.then(() => setImmediate(() => onExit(live.handle)));
      return { kind: 'started', handle: live.handle };
    } catch (error) {
      return { kind: 'failed', message: messageOf(error) };
    }
  }

  async createMountSource(assigned: Assigned, path: string): Promise<void> {
    const { uid, gid } = fs.statSync(this.engine.socket);
    // A rootless engine maps its own user to root, and the other ids of an image to ids that the agent does not know.
    await createDirectory(path, uid === 0 ? await this.#containers.ownerOf(assigned) : { uid, gid });
  }

  copyFromImage(assigned: Assigned, copy: ImageCopy): Promise<boolean> {
    return this.#containers.copyFromImage(assigned, copy);
  }

  /** Undefined while no engine has a socket. */
  get isRootless(): boolean | undefined {
    const { socket } = this.#choice;
    return socket !== undefined && fs.existsSync(socket) ? !this.mountsAsRoot() : undefined;
  }

  mountsAsRoot(): boolean {
    return fs.statSync(this.engine.socket).uid === 0;
  }

  imageOf({ assignmentId }: Assigned): ReplicaImage | undefined {
    const use = this.#containers.useOf(assignmentId);
    return use?.healthcheck === undefined ? use?.image : { ...use.image, hasCheck: true };
  }

  movedTagOf({ assignmentId }: Assigned): ImageId | undefined {
    return this.#movedTags.get(assignmentId);
  }

  taggedIdOf({ assignmentId }: Assigned): string | undefined {
    return this.#containers.useOf(assignmentId)?.tagged;
  }

  nextImageOf(assigned: Assigned): Promise<ReplicaImage | undefined> {
    return this.#containers.nextImageOf(assigned).catch(() => undefined);
  }

  stayWith({ assignmentId }: Assigned, image: ImageId): void {
    this.#images.stayWith(assignmentId, image);
  }

  imageVolumesOf({ assignmentId }: Assigned): readonly string[] {
    return Object.keys(this.#containers.useOf(assignmentId)?.volumes ?? {});
  }

  newImagePathsOf(assigned: Assigned): Promise<readonly string[]> {
    return this.#containers.newImagePathsOf(assigned);
  }

  healthcheckOf({ assignmentId }: Assigned): ImageCheck | undefined {
    return this.#containers.useOf(assignmentId)?.healthcheck;
  }

  warningsOf({ assignmentId }: Assigned): readonly string[] {
    return [
      ...(this.#live.get(assignmentId)?.run.warnings ?? []),
      ...this.networks.warningsOf(assignmentId),
      ...[this.containerNames.warningOf(assignmentId) ?? []].flat(),
      ...(this.#refusals.get(assignmentId) ?? []),
    ];
  }

  /** By assignment: the warnings about the connections that strict isolation has refused. */
  setRefusals(refusals: ReadonlyMap<string, readonly string[]>): void {
    const before = this.#refusals;
    this.#refusals = refusals;
    for (const id of new Set([...before.keys(), ...refusals.keys()]))
      if (String(before.get(id)) !== String(refusals.get(id))) this.#options.onReport(id);
  }

  isRewired(assigned: Assigned): boolean {
    const run = this.#live.get(assigned.assignmentId)?.run;
    if (run === undefined) return false;
    const hasOtherAddresses = assigned.site !== undefined && run.fixed !== fixedAddressesOf(assigned);
    return run.parts !== partsOf(assigned.attachment) || hasOtherAddresses;
  }

  siteOf(assigned: Assigned): SiteReport | undefined {
    return siteReportOf(assigned, this.#options.agentId, this.addresses.book);
  }

  endpointOf({ assignmentId }: Assigned): Endpoint | undefined {
    return this.networks.endpointOf(assignmentId);
  }

  /** A container waits for those whose namespaces it joins (C6). */
  startBlocker(assigned: Assigned): string | undefined {
    const missing = joinedServicesOf(assigned.workload).find((one) => !this.#ownerOf(one));
    return missing && `the container of ${missing}`;
  }

  /** A container restarts after one whose namespaces it has joined (C6). */
  faultOf({ assignmentId }: Assigned): string | undefined {
    const ended = this.#live.get(assignmentId)?.run.owners?.find(({ process }) => !isAlive(process));
    return ended && `it shared a namespace with a container of ${ended.service}, which has ended`;
  }

  async find(assigned: Assigned, handle: Handle | undefined): Promise<Found> {
    const { assignmentId } = assigned;
    const run = readRun(this.#options.runFileOf(assignmentId));
    const marked = findStarted(this.#options.agentId).get(this.placeOf(assignmentId));
    const known = [handle, run?.process, marked].find((one) => one !== undefined && isAlive(one));
    const place = this.kept.heldBy(assignmentId);
    // The previous agent may have died with the gate open (C7).
    if (place !== undefined && known === undefined) closeGate(this.#options.secrets.filesOf(place.id));
    if (place !== undefined && known !== undefined)
      tieGate(this.#options.secrets.filesOf(place.id), known.pid);
    if (run?.container === undefined) {
      if (known !== undefined) return { kind: 'alive', handle: known }; // Its run file was lost.
      return { kind: run?.boot === bootId ? 'neverStarted' : 'unknown' }; // C2
    }
    // No container outlives its machine's kernel, and the engine may still be starting.
    if (run.boot !== bootId) {
      void this.#containers.keepNetwork(assigned);
      return handle === undefined ? { kind: 'unknown' } : { kind: 'ended', handle };
    }
    const started =
      known ??
      handle ??
      run.process ??
      (await this.#containers.handleOf(assigned, run.container, run.startedBefore));
    if (started === undefined) return { kind: 'neverStarted' };
    const live = this.#watch(assigned, { ...run, process: started });
    if (isAlive(started)) return { kind: 'alive', handle: started };
    await live.over;
    return { kind: 'ended', handle: started };
  }

  /** A container counts as alive until the engine has delivered its exit code and output (C3). */
  isAlive(handle: Handle): boolean {
    if (isAlive(handle)) return true;
    const live = [...this.#live.values()].find((one) => isSameHandle(one.handle, handle));
    return live?.isOver === false;
  }

  signal(assigned: Assigned, handle: Handle, asked: NodeJS.Signals): boolean {
    if (!isAlive(handle)) return false;
    this.#live.get(assigned.assignmentId)?.onSignal();
    const ofImage =
      asked === 'SIGTERM' ? this.#containers.useOf(assigned.assignmentId)?.stopSignal : undefined;
    const signal = ofImage ?? asked;
    try {
      process.kill(handle.pid, signal);
    } catch (error) {
      // The agent may use the engine, but is not root.
      const container = this.#containerOf(assigned);
      if (isErrno(error, 'EPERM') && container !== undefined) {
        void this.#containers.signal(container, signal, () => isAlive(handle));
      }
    }
    return true;
  }

  measure({ assignmentId }: Assigned, handle: Handle): Measured | undefined {
    const used = usageOf(markOf(this.#options.agentId, this.placeOf(assignmentId)), handle);
    return used && { ...used, eventLoopLagMs: undefined };
  }

  /** The kernel keeps containers within their limits. */
  outOfMemory(): undefined {}

  guardTarget(assigned: Assigned, handle: Handle | undefined): GuardTarget {
    const container = this.#containerOf(assigned);
    const { socket } = this.#choice; // The container runs on without its engine.
    const killer =
      container === undefined || socket === undefined || process.getuid?.() === 0
        ? []
        : killCommand(socket, container);
    return { handle, mark: markOf(this.#options.agentId, this.placeOf(assigned.assignmentId)), killer };
  }

  isGone(assigned: Assigned, handle: Handle): boolean {
    if (isAlive(handle)) return false;
    const live = this.#live.get(assigned.assignmentId);
    return live === undefined || live.isOver;
  }

  endOf({ assignmentId, workload }: Assigned): RunEnd | undefined {
    const end = this.#live.get(assignmentId)?.end ?? readRun(this.#options.runFileOf(assignmentId))?.end;
    if (end === undefined) return undefined;
    const { code, wasOutOfMemory } = end;
    const signal = Object.entries(constants.signals).find(([, number]) => number === code - 128)?.[0];
    const limit = workload.resources.limits?.memory;
    if (!wasOutOfMemory) return { kind: 'exited', code, signal };
    const outOfMemory = describeOomKill(limit, { wasAtLimit: end.wasMachineFull !== true });
    return { kind: 'exited', code, signal, outOfMemory };
  }

  runBeside({ assigned, argv }: BesideOptions, onEnd: (end: BesideEnd) => void): () => void {
    const container = this.#containerOf(assigned) ?? '';
    const { substitute } = assigned.workload.container ?? {};
    return runInContainer({ engine: this.engine, container, argv, substitute }, onEnd);
  }

  repeatBeside(options: BesideOptions): Repeated {
    let end: (() => void) | undefined;
    return {
      run: (onEnd) => {
        end = this.runBeside(options, (ended) => onEnd({ ...ended, output: '' }));
      },
      end: () => end?.(),
    };
  }

  async runHook(hook: HookCommand, signal: AbortSignal): Promise<Answer> {
    try {
      this.#choice.keep(this.engine.socket);
      const { container, mark, remove } = await this.#containers.makeCommand(hook, hook.variables);
      try {
        const command = { container, logFile: hook.logFile, onStarted: () => hook.onStarted?.(mark) };
        return await runCommandContainer(this.engine, command, signal);
      } finally {
        await remove().catch(() => {}); // C5
      }
    } catch (error) {
      return failed(`could not run: ${messageOf(error)}`);
    }
  }

  attach({ assigned, argv, terminal }: AttachOptions): Promise<Attached> {
    return attachInContainer(
      { engine: this.engine, container: this.#containerOf(assigned) ?? '', argv },
      terminal,
    );
  }

  async obtainIsolated(assigned: Assigned, signal: AbortSignal): Promise<void> {
    const quietly = { note: (): void => {}, onProgress: (): void => {} };
    const failure = await this.#images.obtain(
      { assigned, isWanted: () => !signal.aborted, ...quietly },
      undefined,
    );
    if (failure !== undefined) throw new Error(failure);
  }

  async isolate({ assigned: plain, directory, ports }: IsolateOptions): Promise<Isolated> {
    const assigned = withVolumePaths(directory, plain);
    const { workload } = assigned;
    for (const { source } of workload.mounts ?? [])
      if (isWithin(source, [directory]) && !fs.existsSync(source))
        await this.createMountSource(assigned, source);
    const { container, facts, remove } = await this.#containers.runIsolated(assigned, ports);
    const { engine } = this;
    const stateOf = async (): Promise<ContainerState['State']> =>
      (await engine.ask<ContainerState>({ path: `/containers/${container}/json` })).State;
    const output = async (): Promise<string> =>
      outputOf(await engine.open({ path: `/containers/${container}/logs?stdout=1&stderr=1&tail=20` }));
    const endOf = async (): Promise<BesideEnd | undefined> => {
      const { Running, ExitCode } = await stateOf();
      if (Running) return undefined;
      // The kernel prefers an isolated container, which says nothing about its image.
      if (ExitCode === 137 && wasKilledByMachine({ pid: undefined, group: container }))
        throw new Error(`the node ran out of memory, and killed ${assigned.service}`);
      return { words: `exited with code ${ExitCode}`, hasSucceeded: ExitCode === 0, output: await output() };
    };
    try {
      return {
        pid: (await stateOf()).Pid,
        check: imageCheckOf(workload, facts),
        exposedPorts: exposedPortsOf(facts),
        askToStop: async () => {
          const number = stopSignalOf(workload, facts) ?? constants.signals[workload.stop.signal];
          const kill = engine.perform({
            method: 'POST',
            path: `/containers/${container}/kill?signal=${number}`,
          });
          await kill.catch(async (error: unknown) => {
            if ((await stateOf()).Running) throw error;
          });
          return number;
        },
        output,
        run: (argv, onEnd) =>
          runInContainer({ engine, container, argv, substitute: workload.container?.substitute }, onEnd),
        endOf,
        stop: remove,
      };
    } catch (error) {
      await remove();
      throw error;
    }
  }

  isFolder(assigned: Assigned, path: string): Promise<boolean> {
    return this.#filesOf(assigned).isFolder(path);
  }

  readPath(assigned: Assigned, path: string): Promise<Readable> {
    return this.#filesOf(assigned).read(path);
  }

  writePath(assigned: Assigned, path: string, tar: Readable): Promise<void> {
    return this.#filesOf(assigned).write(path, tar);
  }

  #filesOf(assigned: Assigned): InnerFiles {
    return new InnerFiles(this.engine, this.#containerOf(assigned) ?? '');
  }

  sentBy(): undefined {}

  async flushLogs({ assignmentId }: Assigned, timeoutMs: number): Promise<void> {
    const live = this.#live.get(assignmentId);
    if (live === undefined || live.isOver) return;
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<void>((resolve) => (timer = setTimeout(resolve, timeoutMs)));
    await Promise.race([live.over, late]);
    clearTimeout(timer);
  }

  release(assigned: Assigned): void {
    const container = this.#containerOf(assigned);
    const place = this.kept.heldBy(assigned.assignmentId);
    const passName = (): Promise<void> => this.containerNames.scan();
    if (place !== undefined) {
      this.#containers.release(place);
      void passName();
    } else if (container !== undefined && this.kept.all.every((one) => one.container?.id !== container))
      void this.#containers.remove(container).then(passName, () => {}); // C5
    this.#options.secrets.release(assigned);
  }

  remove(assigned: Assigned): void {
    const { assignmentId } = assigned;
    this.release(assigned);
    this.networks.forget(assignmentId);
    this.#live.get(assignmentId)?.drop();
    this.#live.delete(assignmentId);
    this.#movedTags.delete(assignmentId);
    this.#images.stayWith(assignmentId, undefined);
    this.#options.secrets.remove(assigned);
    this.#containers.removeFiles(assignmentId);
    fs.rmSync(this.#options.runFileOf(assignmentId), { force: true });
  }

  #watch(assigned: Assigned, run: ContainerRun): LiveContainer {
    const { assignmentId, workload } = assigned;
    const known = this.#live.get(assignmentId);
    const { container = '', process: handle } = run;
    if (known?.container === container) return known;
    if (handle === undefined) throw new Error('a container that is watched has a process');
    const live = new LiveContainer({
      assigned,
      engine: this.engine,
      container,
      handle,
      run,
      runFile: this.#options.runFileOf(assignmentId),
      logs: new LogCopy({
        engine: this.engine,
        container,
        logPath: run.logPath ?? run.dockerLogPath,
        hasTerminal: hasTerminal(workload),
        logFile: this.#options.logFileOf(assignmentId),
        positionFile: this.#containers.positionFileOf(assignmentId),
      }),
      isMemoryLimited: workload.resources.limits?.memory !== undefined,
    });
    this.#live.set(assignmentId, live);
    return live;
  }

  /** C6. Throws if one does not run. */
  #ownersOf(assigned: Assigned): readonly NamespaceOwner[] {
    return joinedServicesOf(assigned.workload).map((service) => {
      const owner = this.#ownerOf(service);
      if (owner === undefined) throw new Error(`no container of ${service} runs on this node`);
      return { service, container: owner.container, process: owner.handle };
    });
  }

  /** Of several, the one of the newest revision with the lowest index. */
  #ownerOf(service: string): LiveContainer | undefined {
    return [...this.#live.values()]
      .filter(({ assigned }) => assigned.service === service)
      .filter(({ handle, isStopping }) => !isStopping && isAlive(handle))
      .toSorted(({ assigned: a }, { assigned: b }) => b.revision - a.revision || a.index - b.index)[0];
  }

  #containerOf({ assignmentId }: Assigned): string | undefined {
    return (
      this.#live.get(assignmentId)?.container ?? readRun(this.#options.runFileOf(assignmentId))?.container
    );
  }
}

const killScript = `
const [socketPath, container] = process.argv.slice(1);
setTimeout(() => process.exit(), 3000).unref();
const path = '/containers/' + container + '/kill?signal=SIGKILL';
require('node:http').request({ socketPath, method: 'POST', path }, (response) => response.resume()).on('error', () => {}).end();
`;

/** Builds a command that kills a container through its engine, for the guard of an agent that is not root but may use the engine. */
const killCommand = (socket: string, container: string): readonly string[] => [
  process.execPath,
  '-e',
  killScript,
  socket,
  container,
];
