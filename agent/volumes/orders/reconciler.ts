// Carries out the leader's orders about volumes, and reports their state (src/protocol/agent/volume-orders.ts).
//
// C1. Every event leads to one review, which derives all work and the report from the orders and the disk.
// C2. Copies and promotions go on from saved orders. Tasks wait for a leader's, since theirs may have ended.
// C3. Nothing starts on a volume that the orders call outdated, or whose users a move, restore or import has stopped.
// C4. With automatic failover, a start needs the orders of the current session: the volume may have failed over since the last one.
// C5. The first report waits for the copier, so that the leader never takes a holder for one without copies.
// C6. The files decide over the orders: a volume with a fault neither runs nor is copied (places/faults.ts).

import { once } from 'node:events';
import { dirname, join } from 'node:path';
import { messageOf, OrionError } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import { defaultPlace } from '../../../src/model/volumes/places.ts';
import type { CredentialFile } from '../../../src/platform/pki/credentials.ts';
import type { Members } from '../../../src/platform/pki/members.ts';
import type { VolumeMarker } from '../../../src/protocol/agent/agent-directory.ts';
import type { AgentDown, Assigned } from '../../../src/protocol/agent/agent.ts';
import type {
  GroupOrder,
  VolumeOrders,
  VolumeState,
  Witness,
} from '../../../src/protocol/agent/volume-orders.ts';
import { hasProc } from '../../runtimes/process/process-table.ts';
import type { DesiredSet } from '../../session/desired.ts';
import { removeAll, VolumeDirectories } from '../directories.ts';
import { collapseNotices } from '../history/collapses.ts';
import { VolumeLayout } from '../layout.ts';
import { dataName, volumesDirectoryOf } from '../paths.ts';
import { Faults } from '../places/faults.ts';
import { memoryDirectoryOf } from '../places/memory.ts';
import { Place } from '../places/place.ts';
import type { JobInput, JobName, JobOutput, Work } from '../replication/jobs.ts';
import { CopierClient, type CopierClientOptions } from './copier-client.ts';
import type { VolumeExtension, VolumeHost } from './extension.ts';
import { acknowledgedFences } from './fences.ts';
import { type TaskContext, tasksOf } from './ordered-tasks.ts';
import { Ownership } from './ownership.ts';
import { Reporter } from './reporter.ts';
import { SavedOrders } from './saved-orders.ts';
import { Sizes } from './sizes.ts';
import { abandonedStagings } from './staging.ts';
import { Tasks } from './tasks.ts';

const retryMs = 1_000;
/** Orders follow their assignments at once. A replica whose directory is not there waits this long for them. */
const ordersMs = 5_000;

export interface ReconcilerOptions extends Omit<CopierClientOptions, 'onChange' | 'place'> {
  readonly credentials: CredentialFile;
  readonly members: () => Members | undefined;
  readonly insecure: boolean;
  readonly desired: DesiredSet;
  /** All replicas on this node, running or not. */
  readonly assigned: () => readonly Assigned[];
  /** Whether a program runs on the volume of this name, or is about to. */
  readonly isUsed: (name: string) => boolean;
  /** Whether the peer of the last session does. */
  readonly recordsPlaces: () => boolean;
  /** The place may have become usable. */
  readonly onPlace: () => void;
  readonly send: (state: VolumeState) => void;
  readonly log: Log;
}

export class VolumeReconciler implements VolumeHost {
  readonly place: Place;
  readonly layout: VolumeLayout;
  readonly directories: VolumeDirectories;
  readonly #options: ReconcilerOptions;
  readonly #faults: Faults;
  readonly #orders: SavedOrders;
  readonly #copier: CopierClient;
  readonly #ownership: Ownership;
  readonly #tasks: Tasks;
  readonly #sizes: Sizes;
  readonly #reporter: Reporter;
  readonly #extensions: VolumeExtension[] = [];
  /** The last orders are from: the disk, an earlier session of this agent, or the current one. */
  #source: 'disk' | 'earlier' | 'session' = 'disk';
  /** When the last assignments came from a leader that sends orders. */
  #assignmentsMs = -Infinity;
  #witnesses: readonly Witness[] = [];
  #diskErrors = 0;
  #phase: 'new' | 'running' | 'closed' = 'new';
  #isReviewDue = false;
  #retry: NodeJS.Timeout | undefined;

  /** Throws CONFIG_INVALID if the saved orders are damaged. */
  constructor(options: ReconcilerOptions) {
    const { directory, nodeId, isUsed, log } = options;
    const onChange = (): void => this.onChange();
    this.#options = options;
    const place = (this.place = new Place({
      name: defaultPlace,
      root: volumesDirectoryOf(directory),
      agentDirectory: directory,
      awaitsOrders: () => this.#phase === 'running' && this.#source === 'disk' && options.recordsPlaces(),
    }));
    this.layout = new VolumeLayout(directory, place);
    this.directories = new VolumeDirectories(directory, place);
    this.#orders = new SavedOrders(directory);
    this.#copier = new CopierClient({ ...options, place, onChange });
    this.#tasks = new Tasks(onChange, log);
    this.#sizes = new Sizes(this.directories, onChange);
    this.#reporter = new Reporter(options.send);
    this.#ownership = new Ownership({
      nodeId,
      layout: this.layout,
      directories: this.directories,
      orders: () => this.orders(),
      isUsed,
      copies: () => (this.#copier.problem === undefined ? this.#copier.state?.copies : undefined),
      take: (volumes, use) =>
        this.#copier.borrow('take', volumes, undefined, async (held) =>
          use(Object.fromEntries(held.map(({ uid, generation }) => [uid, generation]))),
        ),
      adopt: (copy) => this.#copier.process.call('adopt', copy),
      onChange,
      log,
    });
    this.#faults = this.#createFaults();
    options.credentials.onChange(onChange);
    for (const entry of this.layout.entriesOf('scratch'))
      this.#inBackground(removeAll(this.layout.pathOf('scratch', entry)));
  }

  #createFaults(): Faults {
    const { place, layout, directories } = this;
    const { directory, isUsed, onPlace, log } = this.#options;
    return new Faults({
      place,
      layout,
      directories,
      memory: memoryDirectoryOf(directory),
      owned: () => this.#ownership.owned,
      isComing: (volume) => this.#ownership.isComing(volume),
      witnesses: () => [...this.#witnesses, ...(this.#copier.state?.witnesses ?? [])],
      isCompared: (uid) => this.#copier.state?.compared?.includes(uid) === true,
      isUsed,
      copy: ({ volumes }, signal) =>
        this.#copier.process.call('copy', { volumes, isFinal: true }, { signal, onProgress: () => {} }),
      onPlaceChange: () => {
        log(place.report(), 'the disk for volumes has changed');
        this.#copier.forget();
        onPlace();
      },
      onChange: () => this.onChange(),
    });
  }

  extend(extension: VolumeExtension): void {
    this.#extensions.push(extension);
  }

  /** After the supervisor has adopted its replicas. */
  start(): void {
    this.#phase = 'running';
    this.#review();
  }

  close(): void {
    this.#phase = 'closed';
    clearTimeout(this.#retry);
    this.#tasks.want([]);
    for (const extension of this.#extensions) extension.close?.();
    this.#ownership.close();
    this.#faults.close();
    this.#sizes.close();
    this.#reporter.reset();
    this.#copier.process.close();
  }

  onWelcome(): void {
    this.#reporter.reset();
    this.onChange();
  }

  onSessionEnd(): void {
    if (this.#source === 'session') this.#source = 'earlier';
  }

  /** From a leader that sends orders. */
  onAssignments(): void {
    this.#assignmentsMs = performance.now();
    if (this.#ownership.owned.length > 0) this.onChange();
  }

  /** Returns a reason to close the session, if any. */
  onOrders(message: Extract<AgentDown, { type: 'volumes.orders' }>, clusterId: string): string | undefined {
    const { type: _type, version, wallMs, places, witnesses = [], ...orders } = message;
    if (!this.#orders.accept({ clusterId, version, orders }))
      return 'the orders about volumes are older than those already accepted';
    const isFirst = this.#source === 'disk';
    this.layout.clock.onLeaderTime(wallMs);
    this.#source = 'session';
    this.#witnesses = witnesses;
    this.place.onOrders(places);
    this.#review();
    if (isFirst) this.#options.onPlace();
    for (const extension of this.#extensions) extension.onOrders?.(orders);
    return undefined;
  }

  /** A replica with volumes has ended. */
  onUsers(): void {
    this.onChange();
  }

  onChange(): void {
    if (this.#isReviewDue) return;
    this.#isReviewDue = true;
    setImmediate(() => {
      this.#isReviewDue = false;
      this.#review();
    });
  }

  orders(): VolumeOrders {
    return this.#orders.current;
  }

  async run<Name extends JobName>(name: Name, input: JobInput<Name>, work: Work): Promise<JobOutput<Name>> {
    this.place.use();
    return (await this.#copier.process.call('job', { name, input }, work)) as JobOutput<Name>;
  }

  readonly withGenerations: VolumeHost['withGenerations'] = async (volumes, work, read) => {
    this.#assertReadable(volumes);
    const owned = this.#ownership.owned
      .flatMap((group) => group.volumes)
      .filter((one) => volumes.some(({ uid }) => uid === one.uid));
    if (owned.length < volumes.length) return this.#copier.borrow('hold', volumes, work, read);
    return this.layout.withScratch(async (directory) => {
      const outdated = owned.find((volume) => !this.#ownership.has(volume));
      if (outdated !== undefined) throw new Error(`the data of ${outdated.name} is not on this node`);
      const { time } = await this.run('copyLocally', { volumes, directory }, work);
      // No holder has this generation, so its number means nothing.
      const held = owned.map(({ name, uid, epoch }) => ({
        name,
        uid,
        data: join(directory, uid, dataName),
        generation: { epoch, number: 1, time },
      }));
      return read(held, work.signal);
    });
  };

  /** C6. Reads the files again, as before a start. */
  inspect(): void {
    this.#faults.review();
  }

  /** C6. Why a replica must stop, if so. */
  faultOf({ volumes = [] }: Assigned): string | undefined {
    const group = volumes.map(({ uid }) => this.#groupOf(uid)).find((one) => one !== undefined);
    const fault = group && this.#faults.faultOf(group);
    return fault && `the volume ${fault.name} cannot be used: ${fault.message}`;
  }

  /** A path on each disk with volumes or copies. */
  disks(): readonly string[] {
    const { id, problem } = this.place.report();
    if (id === undefined || problem?.kind === 'missing') return [];
    const volumes = this.#ownership.owned.flatMap((group) => group.volumes);
    return [this.place.root, ...this.#faults.inspector.mountsOf(volumes)];
  }

  /** C3, C4, C6. What a replica with this claim must wait for, if anything. */
  startBlocker(claim: VolumeEpoch): string | undefined {
    const { name, uid, epoch } = claim;
    if (this.startError(claim) !== undefined) return undefined;
    const group = this.#groupOf(uid);
    const awaited = group && this.#faults.startBlocker(group, claim);
    if (awaited !== undefined) return awaited;
    const volume = group?.volumes.find((one) => one.uid === uid && one.epoch === epoch);
    if (volume !== undefined && this.#ownership.isComing(volume)) return `the data of its volume ${name}`;
    if (volume?.operation !== undefined && volume.operation.step !== 'preparing')
      return `the ${volume.operation.kind} of its volume ${name}`;
    const mayGetOrders = performance.now() - this.#assignmentsMs < ordersMs;
    // The first orders of a session may name a copy that is ahead.
    const needsOrders = group?.fence !== undefined || (mayGetOrders && this.#options.recordsPlaces());
    const isInDoubt = this.#ownership.has(claim)
      ? this.#ownership.isHandedOver(name) || (needsOrders && this.#source !== 'session')
      : volume === undefined && mayGetOrders;
    return isInDoubt ? `the leader to confirm that its volume ${name} is on this node` : undefined;
  }

  /** C3. Why a replica with this claim must not start, if so. */
  startError({ name, uid, epoch }: VolumeEpoch): string | undefined {
    const isOutdated = (this.#ownership.ordered(uid)?.epoch ?? epoch) > epoch;
    return isOutdated ? `the volume ${name} has newer data than this replica was assigned` : undefined;
  }

  /** At a shutdown, after the services have ended. It needs no leader, and never rejects. */
  async copyLast(signal: AbortSignal): Promise<void> {
    if (this.#ownership.owned.every(({ holders }) => holders.length === 0)) return;
    const copied = this.#copier.process.call('copyLast', null, { signal, onProgress: () => {} });
    await Promise.race([copied, once(signal, 'abort')]).catch((error: unknown) =>
      this.#options.log({ error: messageOf(error) }, 'the last copy before the shutdown failed'),
    );
  }

  /** Removes all that this node has of a deleted volume, other than its directory. */
  async remove(volume: VolumeId): Promise<void> {
    const { layout, place } = this;
    const obstacle = place.obstacle();
    if (obstacle !== undefined) throw new Error(obstacle);
    if (layout.entriesOf('copies').includes(volume.uid)) await this.#copier.process.call('remove', volume);
    for (const { uid, path } of layout.kept()) if (uid === volume.uid) await layout.discard(dirname(path));
    this.onChange();
  }

  #groupOf(uid: string): GroupOrder | undefined {
    return this.#ownership.owned.find(({ volumes }) => volumes.some((one) => one.uid === uid));
  }

  /** C6. `mustWrite`: a move also marks the directory. */
  #assertReadable(volumes: readonly VolumeId[], mustWrite = false): void {
    this.place.use();
    this.inspect();
    for (const group of volumes.flatMap(({ uid }) => this.#groupOf(uid) ?? [])) {
      const fault = this.#faults.faultOf(group);
      if (fault !== undefined && (mustWrite || this.#faults.stampsOf(group) === undefined))
        throw new OrionError('CONFLICT', `${fault.message}: see \`orion describe volume ${fault.name}\``);
    }
  }

  /** Derives all work and the report from the orders and the disk (C1). */
  #review(): void {
    if (this.#phase !== 'running') return;
    clearTimeout(this.#retry);
    for (const step of [() => this.#orders.save(), () => this.#follow()]) {
      try {
        step();
      } catch (error) {
        this.#options.log({ error: messageOf(error) }, 'cannot follow the orders about volumes');
        clearTimeout(this.#retry);
        this.#retry = setTimeout(() => this.#review(), retryMs);
      }
    }
  }

  #follow(): void {
    const isConfirmed = this.#source === 'session' && this.#orders.isSaved;
    const { diskErrors = 0 } = this.#copier.state ?? {};
    if (diskErrors > this.#diskErrors) this.place.suspect();
    this.#diskErrors = diskErrors;
    this.#faults.followPlace();
    if (this.place.problem === undefined) this.#ownership.review(isConfirmed);
    this.#faults.review(isConfirmed);
    const isCopierWanted = this.#configureCopier();
    if (this.#source !== 'disk') this.#followTasks(); // C2
    const isKnown = this.#copier.state !== undefined || !isCopierWanted; // C5
    if (isKnown) this.#reporter.report(this.#state());
  }

  /** Returns whether the copier must run. */
  #configureCopier(): boolean {
    const { nodeId, credentials, insecure } = this.#options;
    const { groups, discard } = this.orders();
    const owned = this.#ownership.owned.filter((group) => this.#faults.stampsOf(group) !== undefined);
    const unusable = this.#ownership.owned.filter((group) => !owned.includes(group));
    const takesCopies = this.place.problem === undefined;
    const held = groups.filter(
      ({ owner, holders }) => takesCopies && owner !== nodeId && holders.some(({ node }) => node === nodeId),
    );
    const sent = owned.filter(({ holders }) => holders.length > 0);
    const hasFiles = this.layout.entriesOf('copies').length + this.layout.entriesOf('sending').length > 0;
    const isWanted = sent.length + held.length > 0 || (hasFiles && takesCopies);
    const elsewhere = groups.filter((group) => !owned.includes(group));
    this.#copier.process.configure(
      {
        owned,
        held,
        discard,
        awaited: elsewhere.flatMap(({ volumes }) => volumes.map(({ uid }) => uid)),
        stamps: Object.fromEntries(
          owned.flatMap((group) => Object.entries(this.#faults.stampsOf(group) ?? {})),
        ),
        handedOver: [
          ...this.directories.list().flatMap(({ uid, handedOver }) => (handedOver ? uid : [])),
          ...unusable.flatMap(({ volumes }) => volumes.map(({ uid }) => uid)),
        ],
        credentials: credentials.current,
        members: this.#options.members(),
        insecure,
      },
      isWanted,
    );
    const isMeasured = ({ uid, epoch }: VolumeEpoch): boolean =>
      this.#copier.state?.directories.some(
        (one) => one.uid === uid && one.epoch === epoch && one.sizeBytes !== undefined,
      ) === true;
    this.#sizes.want(
      owned.flatMap(({ volumes, holders }) =>
        volumes.filter((one) => !one.isCopied || holders.length === 0 || !isMeasured(one)),
      ),
    );
    return isWanted;
  }

  #followTasks(): void {
    const context: TaskContext = {
      nodeId: this.#options.nodeId,
      layout: this.layout,
      ownership: this.#ownership,
      extensions: this.#extensions,
      isUsed: this.#options.isUsed,
      copy: async (request, work) => {
        this.#assertReadable(request.volumes, request.to !== undefined);
        this.#configureCopier();
        return this.#copier.process.call('copy', request, work);
      },
      verify: async (volumes, work) => {
        this.#assertReadable(volumes);
        return this.#copier.process.call('verify', volumes, work);
      },
    };
    this.#tasks.want(this.orders().groups.flatMap((group) => tasksOf(group, context)));
    for (const path of abandonedStagings(this.layout, this.orders()))
      this.#inBackground(this.layout.discard(path));
  }

  #state(): VolumeState {
    const { desired, assigned } = this.#options;
    const { state: copier, problem } = this.#copier;
    const { missing, warnings } = this.#ownership.state();
    const parts = [
      copier ?? {},
      { warnings },
      this.#tasks.state(),
      ...this.#extensions.map((one) => one.state?.() ?? {}),
    ] as Partial<VolumeState>[];
    const ordered = this.orders().groups.flatMap(({ volumes }) => volumes);
    if (problem !== undefined)
      parts.push({ warnings: ordered.map(({ uid }) => ({ uid, message: problem })) });
    const mayFence = hasProc && this.#orders.isSaved && desired.unsaved === undefined; // Guards need /proc.
    const fenced = this.#ownership.owned.filter(({ fence }) => mayFence && fence !== undefined);
    // A copy on a disk that fails can be neither promoted nor restored.
    const copyEntries = this.place.problem === undefined ? this.layout.entriesOf('copies') : [];
    const faults = this.#faults.state();
    const unusable = faults.map(({ name, uid, epoch }) => ({ name, uid, epoch }));
    // A leader before 0.4.0 knows no faults. It must not take such a volume for a served one.
    const directories = this.directories
      .list()
      .filter(({ uid }) => this.#options.recordsPlaces() || faults.every((one) => one.uid !== uid));
    const kept = this.layout.kept();
    const notices = [...parts.flatMap((part) => part.notices ?? []), ...collapseNotices(kept)];
    parts.push({
      warnings: notices.filter(({ kind }) => kind !== 'repair').map(({ uid, message }) => ({ uid, message })),
    });
    const isKnown = this.#options.recordsPlaces(); // Notices and causes came with the same release.
    return {
      ...(copier?.port !== undefined && { port: copier.port }),
      directories: directories.map((directory) => this.#reportOf(directory)),
      missing: [...unusable, ...missing.filter(({ uid }) => unusable.every((one) => one.uid !== uid))],
      ...(this.#options.recordsPlaces() && { places: [this.place.report()], faults }),
      copies: copier?.copies.filter(({ uid }) => copyEntries.includes(uid)) ?? [],
      kept: kept.map(({ name, uid, id, reason, cause, time, path }) => ({
        name,
        uid,
        id,
        reason,
        time,
        path,
        cause: isKnown ? cause : undefined,
      })),
      ...(isKnown && notices.length > 0 && { notices }),
      fences: fenced.length === 0 ? [] : acknowledgedFences(fenced, [...(desired.set ?? []), ...assigned()]),
      progress: parts.flatMap((part) => part.progress ?? []),
      warnings: parts.flatMap((part) => part.warnings ?? []),
      results: parts.flatMap((part) => part.results ?? []),
    };
  }

  #reportOf({ name, uid, epoch, isNew }: VolumeMarker & VolumeId): VolumeState['directories'][number] {
    const figures = this.#copier.state?.directories.find((one) => one.uid === uid && one.epoch === epoch);
    const volume = { name, uid, epoch };
    const hasLineage = this.#options.recordsPlaces() && this.#groupOf(uid) !== undefined;
    return {
      ...figures,
      ...this.#sizes.of(uid),
      ...volume,
      ...(isNew !== undefined && { isNew }),
      ...(hasLineage && { lineage: this.#faults.inspector.lineageOf(volume) }),
    };
  }

  #inBackground(removal: Promise<void>): void {
    removal.catch((error: unknown) =>
      this.#options.log({ error: messageOf(error) }, 'failed to remove data'),
    );
  }
}
