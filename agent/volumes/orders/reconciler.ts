// The control loop for this node's volumes. The leader sends complete *orders*
// (src/protocol/agent/volume-orders.ts). A *review* compares them with the disks, starts the work that
// follows, and reports the node's complete state.
//
// Replicas ask `startBlocker` and `startError` before they start (../volumes.ts). Other features plug in with
// `extend` (extension.ts).
//
// C1. Each change of the orders or the disks (watch.ts) causes a review, which derives all work again.
//     Starts, stops and regular copies are frequent, so they only renew the report while their volumes are
//     steady (contents.ts).
// C2. Copies and promotions continue from saved orders. Tasks wait for orders from a leader, since their
//     operations may have ended.
// C3. Nothing starts on a volume that the orders call outdated, or whose workloads a move, restore or import
//     has stopped.
// C4. With automatic failover, a start needs the orders of the current session: the volume may have failed
//     over since the last one. But a replica that was running on a long lease when the session ended may
//     restart, since any successor waits for that lease. A volume that the fence spares needs no orders.
// C5. The first report waits for the copier. Otherwise the leader would conclude that this holder has no
//     copies.
// C6. The files take precedence over the orders: a volume with a fault neither runs nor is copied
//     (places/faults.ts).

import { once } from 'node:events';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { systemClock } from '../../../src/lib/clock.ts';
import { CoolDown } from '../../../src/lib/cool-down.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import type { VolumeClaim, VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import { defaultPlace } from '../../../src/model/volumes/places.ts';
import { removeTree } from '../../../src/platform/fs/remove-tree.ts';
import type { Members } from '../../../src/platform/pki/members.ts';
import type { AgentDown, Assigned } from '../../../src/protocol/agent/agent.ts';
import type { VolumeOrders, Witness } from '../../../src/protocol/agent/volume-orders.ts';
import type { Lifecycle } from '../../lifecycle.ts';
import type { ModuleHost } from '../../module.ts';
import { unmountOverlays } from '../../trials/overlays.ts';
import { clockReading } from '../clocks.ts';
import { VolumeDirectories } from '../directories.ts';
import { HostPaths } from '../host-paths/host-paths.ts';
import { VolumeLayout } from '../layout.ts';
import { volumesDirectoryOf } from '../paths.ts';
import type { Pausing } from '../pausing/pausing.ts';
import { Faults } from '../places/faults.ts';
import { memoryDirectoryOf } from '../places/memory.ts';
import { NamedDisks } from '../places/named-disks.ts';
import { Place } from '../places/place.ts';
import type { JobInput, JobName, JobOutput, Work } from '../replication/jobs.ts';
import { spareBytesIn } from '../space.ts';
import { Abandoned } from './abandoned.ts';
import { type Contents, readContents, refreshLineages } from './contents.ts';
import { CopierClient } from './copier-client.ts';
import { configureCopier } from './copier-settings.ts';
import type { VolumeExtension, VolumeHost } from './extension.ts';
import { isFenced } from './fence.ts';
import { buildNodeState } from './node-state.ts';
import { type TaskContext, orderedTasks } from './ordered-tasks.ts';
import { Ownership } from './ownership.ts';
import type { VolumeParts } from './parts.ts';
import { assertReadable, createGenerationReader } from './reading.ts';
import { Reporter } from './reporter.ts';
import { SavedOrders } from './saved-orders.ts';
import { Sizes } from './sizes.ts';
import { abandonedStagings } from './staging.ts';
import { Synchronous } from './synchronous.ts';
import { Tasks } from './tasks.ts';
import { Watch } from './watch.ts';

const retryMs = 1_000;

interface ReconcilerOptions extends ModuleHost {
  readonly pausing: Pausing;
  readonly members: () => Members | undefined;
  /** Whether a program runs on the volume of this name, or is about to. */
  readonly isUsed: (name: string) => boolean;
  /** Whether the leader has sent the deletion of the volume with this uid. */
  readonly isDeleted: (uid: string) => boolean;
  /** The place may have become usable. */
  readonly onPlace: () => void;
}

export class VolumeReconciler implements Lifecycle, VolumeHost {
  readonly place: Place;
  readonly namedDisks: NamedDisks;
  readonly layout: VolumeLayout;
  readonly directories: VolumeDirectories;
  readonly synchronous: Synchronous;
  readonly paths: HostPaths;
  readonly withGenerations: VolumeHost['withGenerations'];
  readonly #options: ReconcilerOptions;
  readonly #faults: Faults;
  readonly #orders: SavedOrders;
  readonly #copier: CopierClient;
  readonly #ownership: Ownership;
  readonly #abandoned: Abandoned;
  readonly #tasks: Tasks;
  readonly #sizes: Sizes;
  readonly #reporter: Reporter;
  readonly #watch: Watch;
  readonly #parts: VolumeParts;
  readonly #extensions: VolumeExtension[] = [];
  readonly #coolDown = new CoolDown(systemClock);
  #faultListener = (): void => {};
  /** The last orders are from: the disk, an earlier session of this agent, or the current one. */
  #ordersSource: 'disk' | 'earlier' | 'session' = 'disk';
  /** When the last assignments came from a leader that sends orders. */
  #assignmentsMs = -Infinity;
  /** Between two sessions: the uids of the volumes on which replicas may restart (C4). */
  #leasedUids: readonly string[] = [];
  /** The copies on other nodes that the leader has named, since they may be ahead of this node's volumes. */
  #witnesses: readonly Witness[] = [];
  #diskErrors = 0;
  #phase: 'new' | 'running' | 'closed' = 'new';
  /** The identities of this node's places, as in the last orders. */
  #placeIdentities: VolumeOrders['places'];
  /** Undefined until a review has succeeded, and after one has failed. */
  #contents: Contents | undefined;
  #isCopierWanted = false;
  #isReviewDue = false;
  #isUpdateDue = false;
  /** The names of the volumes that were copied since the last update. */
  readonly #copied = new Set<string>();
  #retry: NodeJS.Timeout | undefined;

  /** Throws CONFIG_INVALID if the saved orders are damaged. */
  constructor(options: ReconcilerOptions) {
    const { directory, nodeId, send, log } = options;
    const isUsed = (name: string): boolean => options.isUsed(name) || this.paths.holds(name);
    const onChange = (): void => this.onChange();
    this.#options = options;
    const place = (this.place = new Place({
      name: defaultPlace,
      root: volumesDirectoryOf(directory),
      agentDirectory: directory,
      awaitsOrders: () =>
        this.#phase === 'running' && this.#ordersSource === 'disk' && options.session.hasMetPeer,
    }));
    const disks = (this.namedDisks = new NamedDisks({ ...options, orders: () => this.orders() }));
    this.layout = new VolumeLayout(directory, place, disks);
    this.directories = new VolumeDirectories(directory, place, disks);
    this.#orders = new SavedOrders(directory);
    this.#copier = new CopierClient({
      ...options,
      place,
      disks,
      onChange,
      onCopied: (names) => this.#onCopied(names),
    });
    this.#tasks = new Tasks(onChange, log);
    this.#sizes = new Sizes(this.directories, () => this.#scheduleUpdate());
    this.#reporter = new Reporter((state) =>
      send({ type: 'volumes.state', ...state, clock: clockReading() }),
    );
    this.#ownership = new Ownership({
      nodeId,
      layout: this.layout,
      directories: this.directories,
      orders: () => this.orders(),
      isAbandoned: (uid) => this.#orders.abandoned.includes(uid),
      isUsed,
      copies: () => (this.#copier.problem === undefined ? this.#copier.state?.copies : undefined),
      take: (volumes, use) =>
        this.#copier.borrow('take', volumes, undefined, async (held) =>
          use(Object.fromEntries(held.map(({ uid, generation }) => [uid, generation]))),
        ),
      revert: (request) => this.#copier.process.call('revert', request),
      adopt: (copy) => this.#copier.process.call('adopt', copy),
      onChange,
      log,
    });
    this.#faults = this.#createFaults();
    this.#parts = {
      place,
      disks,
      layout: this.layout,
      directories: this.directories,
      orders: this.#orders,
      ownership: this.#ownership,
      faults: this.#faults,
      copier: this.#copier,
      sizes: this.#sizes,
    };
    this.#abandoned = new Abandoned(this.#parts, {
      ...options,
      onDone: () => {
        options.onPlace();
        onChange();
      },
    });
    this.#watch = new Watch(this.#parts, { onChange, onSpace: () => this.#scheduleUpdate() });
    this.withGenerations = createGenerationReader(this.#parts, (name, input, work) =>
      this.run(name, input, work),
    );
    this.synchronous = new Synchronous(this.#parts, {
      ...options,
      isHeld: isUsed,
      onChange,
      run: (...call) => this.run(...call),
    });
    this.paths = new HostPaths(this.#parts, {
      ...options,
      isUsable: (volume) => {
        const claim = this.synchronous.claimOf(volume);
        return this.#ordersSource === 'session' && this.startBlocker(claim) === undefined;
      },
      isSettled: (volume) => this.synchronous.isReadyFor(this.synchronous.claimOf(volume)),
      onChange,
    });
    options.credentials.onChange(onChange);
    options.on('volumes.orders', (message) => this.#onOrders(message));
    this.#inBackground(this.#emptyScratch());
  }

  /**
   * Removes the scratch data of earlier agents. It lists the entries synchronously, so it spares new work. On
   * a share that does not respond, they stay until the next start.
   */
  async #emptyScratch(): Promise<void> {
    const paths = this.layout.entriesOf('scratch').map((entry) => this.layout.pathOf('scratch', entry));
    for (const path of paths) unmountOverlays(path);
    await Promise.all(paths.map(removeTree));
  }

  #createFaults(): Faults {
    const { place, layout, directories } = this;
    const { directory, isUsed, onPlace, log } = this.#options;
    return new Faults({
      place,
      disks: this.namedDisks,
      layout,
      directories,
      memory: memoryDirectoryOf(directory),
      owned: () => this.#ownership.owned,
      awaitsPromotion: (volume) => this.#ownership.awaitsPromotion(volume),
      witnesses: () => [...this.#witnesses, ...(this.#copier.state?.witnesses ?? [])],
      isCompared: (uid) => this.#copier.state?.compared?.includes(uid) === true,
      isUsed,
      deviceFailureOf: (uid, isMounted) => this.synchronous.devices?.failureOf(uid, isMounted),
      copy: ({ volumes }, signal) =>
        this.#copier.process.call('copy', { volumes, isFinal: true }, { signal, onProgress: () => {} }),
      onPlaceChange: () => {
        log(
          { ...place.report(), disks: this.namedDisks.places.map((one) => one.report()) },
          'the disk for volumes has changed',
        );
        this.#copier.forget();
        onPlace();
      },
      onFault: () => setImmediate(this.#faultListener), // A review may be part of a replica's start.
      onChange: () => this.onChange(),
    });
  }

  /** Calls `listener` soon after each new fault. A poll of {@link faultOf} would miss a disk that is replaced and accepted at once. */
  onFault(listener: () => void): void {
    this.#faultListener = listener;
  }

  extend(extension: VolumeExtension): void {
    this.#extensions.push(extension);
  }

  start(): void {
    this.#phase = 'running';
    this.extend(this.synchronous); // Last, since it checks what the others have staged.
    this.#review();
  }

  close(): void {
    this.#phase = 'closed';
    clearTimeout(this.#retry);
    this.#tasks.want([]);
    for (const extension of this.#extensions) extension.close?.();
    this.#ownership.close();
    this.#watch.close();
    this.paths.close();
    this.#sizes.close();
    this.#reporter.reset();
    this.#copier.process.close();
  }

  onWelcome(): void {
    this.#leasedUids = [];
    this.#reporter.reset();
    this.onChange();
  }

  onSessionEnd(): void {
    if (this.#ordersSource !== 'session') return;
    this.#ordersSource = 'earlier';
    this.#leasedUids = this.#options
      .supervisor()
      .running.flatMap(({ assigned: { leaseSeconds, volumes = [] } }) =>
        leaseSeconds === undefined ? [] : volumes.map(({ uid }) => uid),
      );
  }

  onAssignments(): void {
    this.#assignmentsMs = performance.now();
    if (this.#ownership.owned.length > 0) this.#scheduleUpdate();
  }

  /** Returns a reason to close the session, if any. */
  #onOrders(message: Extract<AgentDown, { type: 'volumes.orders' }>): string | undefined {
    const clusterId = this.#options.clusterId() ?? '';
    const { type: _type, version, wallMs, places, witnesses = [], devices = [], ...orders } = message;
    const last = [
      this.#ordersSource,
      this.#orders.side,
      this.orders(),
      this.#placeIdentities,
      this.synchronous.orders,
    ];
    const { nodeId, side } = this.#options;
    if (!this.#orders.accept({ clusterId, version, orders }, { nodeId, takeover: side.takeover }))
      return 'the orders about volumes are older than those already accepted';
    const isFirst = this.#ordersSource === 'disk';
    this.layout.clock.onLeaderTime(wallMs);
    this.#ordersSource = 'session';
    this.#witnesses = witnesses;
    this.#placeIdentities = places;
    this.synchronous.orders = devices;
    this.place.onOrders(places);
    this.namedDisks.onOrders(places);
    // If a holder reports a regular copy before the owner does, the leader briefly names it as a witness.
    if (isDeepStrictEqual(last, [this.#ordersSource, this.#orders.side, orders, places, devices]))
      this.#onCopied(witnesses.flatMap(({ uid }) => this.#ownership.ordered(uid)?.name ?? []));
    else this.#review();
    if (isFirst || side.takeover !== undefined) this.#options.onPlace();
    for (const extension of this.#extensions) extension.onOrders?.(orders);
    return undefined;
  }

  /** Schedules a review. */
  onChange(): void {
    this.#isReviewDue = true;
    this.#scheduleUpdate();
  }

  /** Called when a replica may have started or stopped using its volumes. */
  onUse(replica: Assigned): void {
    if (this.#areSteady(volumeNamesOf(replica))) this.#scheduleUpdate();
    else this.onChange();
  }

  #onCopied(names: readonly string[]): void {
    for (const name of names) this.#copied.add(name);
    this.#scheduleUpdate();
  }

  #areSteady(names: readonly string[]): boolean {
    return names.every((name) => this.#contents?.steady.has(name) === true);
  }

  #scheduleUpdate(): void {
    if (this.#isUpdateDue) return;
    this.#isUpdateDue = true;
    const update = (): void => {
      this.#isUpdateDue = false;
      if (this.#phase === 'running') this.#attempt(() => this.#update());
    };
    const { waitMs } = this.#coolDown;
    if (waitMs === 0) setImmediate(update);
    else setTimeout(update, waitMs);
  }

  /** Renews the report, with a review only if that is needed (C1). */
  #update(): void {
    const contents = this.#isReviewDue ? undefined : this.#contents;
    const copied = [...this.#copied];
    this.#copied.clear();
    if (contents === undefined || !this.#areSteady(copied) || !this.#faults.confirms(copied))
      return this.#review();
    refreshLineages(this.#parts, contents, copied);
    this.paths.review();
    this.#report(contents);
  }

  orders(): VolumeOrders {
    return this.#orders.current;
  }

  /**
   * Whether this node's data of the volume is, or may be, from the losing side of a takeover (A1 of
   * abandoned.ts).
   */
  isUndecided(uid: string): boolean {
    return this.#awaitsOrdersAfterTakeover || this.#orders.abandoned.includes(uid);
  }

  /** The first orders after a takeover have yet to arrive. */
  get #awaitsOrdersAfterTakeover(): boolean {
    const { takeover } = this.#options.side;
    return takeover !== undefined && takeover.id !== this.#orders.side;
  }

  async run<Name extends JobName>(name: Name, input: JobInput<Name>, work: Work): Promise<JobOutput<Name>> {
    this.place.use();
    return (await this.#copier.process.call('job', { name, input }, work)) as JobOutput<Name>;
  }

  liveOf({ name, uid }: VolumeId): ReturnType<VolumeHost['liveOf']> {
    const volume = this.#ownership.groupOf(uid)?.volumes.find((one) => one.uid === uid);
    if (volume === undefined || !this.#ownership.has(volume)) return undefined;
    assertReadable(this.#parts, [volume]);
    return {
      data: this.directories.dataOf(name),
      exclude: volume.exclude,
      isUsed: this.#options.isUsed(name),
    };
  }

  /** Reads the files of a replica's group again, as before its start (C6). */
  inspect(replica: Assigned): void {
    const grouped = (replica.volumes ?? []).flatMap(({ uid }) => this.#ownership.groupOf(uid)?.volumes ?? []);
    const names = [...volumeNamesOf(replica), ...grouped.map(({ name }) => name)];
    if (!this.#areSteady(names) || !this.#faults.confirms(names)) this.#faults.review();
  }

  /** Returns why a replica must stop, if so (C6). */
  faultOf({ volumes = [] }: Assigned): string | undefined {
    const group = volumes.map(({ uid }) => this.#ownership.groupOf(uid)).find((one) => one !== undefined);
    const fault = group && this.#faults.faultOf(group);
    return fault && `the volume ${fault.name} cannot be used: ${fault.message}`;
  }

  /** Returns a path on each disk with volumes or copies. */
  disks(): readonly string[] {
    return this.#contents?.diskPaths ?? [];
  }

  /** The ids of the versions that have run on the kept data. It reads no disk. */
  keptVersions(): ReadonlySet<string> {
    return new Set(this.#contents?.kept.flatMap(({ version }) => version ?? []));
  }

  /** The capacity of the default place for copies. */
  spareBytes(): Promise<number> {
    const { problem } = this.#contents?.places[0] ?? this.place;
    return spareBytesIn({ root: this.place.root, problem });
  }

  /** Schedules a test write on the disks of a replica that has failed. */
  suspect(replica: Assigned): void {
    this.#attempt(() => {
      this.place.suspect();
      const roots = new Set(volumeNamesOf(replica).map((name) => this.layout.sites.ofName(name).root));
      for (const place of this.namedDisks.places) if (roots.has(place.root)) place.suspect();
    });
  }

  /**
   * Returns what the creation of a volume must wait for, if anything. Its claim may arrive before the orders
   * that name the disk.
   */
  creationBlocker({ name, disk }: VolumeClaim): string | undefined {
    if (!this.namedDisks.isFaulty({ disk })) return undefined;
    return `the disk of its volume ${name}: ${this.layout.sites.named(disk).obstacle() ?? `the disk ${disk} is failing`}`;
  }

  /** Returns what a replica with this claim must wait for, if anything (C3, C4, C6). */
  startBlocker(claim: VolumeClaim): string | undefined {
    const { name, uid, epoch } = claim;
    const ownership = this.#ownership;
    if (this.isUndecided(uid)) return `the leader to confirm that its volume ${name} is on this node`;
    if (this.startError(claim) !== undefined) return undefined;
    const group = ownership.groupOf(uid);
    const awaited = group && this.#faults.startBlocker(group, claim);
    if (awaited !== undefined) return awaited;
    const volume = group?.volumes.find((one) => one.uid === uid && one.epoch === epoch);
    if (volume !== undefined && ownership.awaitsPromotion(volume)) return `the data of its volume ${name}`;
    if (volume?.operation !== undefined && volume.operation.step !== 'preparing')
      return `the ${volume.operation.kind} of its volume ${name}`;
    if (ownership.has(claim) && !this.synchronous.isReadyFor(claim))
      return `the device of its volume ${name}`;
    if (this.paths.isChanging(name)) return `the path of its volume ${name}`;
    const mayGetOrders = performance.now() - this.#assignmentsMs < this.#options.timing.volumeOrdersMs;
    // The first orders of a session may name a copy that is ahead.
    const needsOrders = isFenced(group, uid) || (mayGetOrders && this.#options.session.hasMetPeer);
    const isInDoubt = ownership.has(claim)
      ? ownership.isHandedOver(name) ||
        (needsOrders && this.#ordersSource !== 'session' && !this.#leasedUids.includes(uid))
      : volume === undefined && mayGetOrders;
    return isInDoubt ? `the leader to confirm that its volume ${name} is on this node` : undefined;
  }

  /** Returns why a replica with this claim must not start, if so (C3). */
  startError({ name, uid, epoch }: VolumeEpoch): string | undefined {
    const isOutdated = (this.#ownership.ordered(uid)?.epoch ?? epoch) > epoch;
    return isOutdated ? `the volume ${name} has newer data than this replica was assigned` : undefined;
  }

  /**
   * Makes a last copy at a shutdown, after the services have ended. It needs no leader, and never rejects.
   */
  async copyLast(signal: AbortSignal): Promise<void> {
    if (this.#ownership.owned.every(({ holders }) => holders.length === 0)) return;
    const copied = this.#copier.process.call('copyLast', null, { signal, onProgress: () => {} });
    await Promise.race([copied, once(signal, 'abort')]).catch((error: unknown) =>
      this.#options.log({ error: messageOf(error) }, 'the last copy before the shutdown failed'),
    );
  }

  /** Call it before any data of a deleted volume is removed, and call the result afterwards. */
  beginRemoval(): () => void {
    const endings = this.#extensions.flatMap((one) => one.onRemoval?.() ?? []);
    return () => endings.forEach((end) => end());
  }

  /** Removes all that this node has of a deleted volume, other than its directory. */
  async remove(volume: VolumeId): Promise<void> {
    const { layout, place } = this;
    const obstacle = place.obstacle();
    if (obstacle !== undefined) throw new Error(obstacle);
    if (layout.entriesOf('copies').includes(volume.uid)) await this.#copier.process.call('remove', volume);
    await layout.discard(layout.pathOf('filling', volume.uid));
    for (const { uid, path } of layout.kept()) if (uid === volume.uid) await layout.discard(dirname(path));
    if (this.namedDisks.hasUnreachableData(volume.uid))
      throw new Error('a disk with its data is missing or failing');
    this.onChange();
  }

  /** Derives all work and the report again, and retries after an error (C1). */
  #review(): void {
    if (this.#phase !== 'running') return;
    clearTimeout(this.#retry);
    this.#isReviewDue = false;
    this.#attempt(() => this.#orders.save());
    this.#attempt(() => this.#coolDown.run(() => this.#reconcile()));
  }

  #attempt(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#options.log({ error: messageOf(error) }, 'cannot follow the orders about volumes');
      this.#contents = undefined;
      clearTimeout(this.#retry);
      this.#retry = setTimeout(() => this.#review(), retryMs);
    }
  }

  #reconcile(): void {
    const isConfirmed = this.#ordersSource === 'session' && this.#orders.isSaved;
    const { diskErrors = 0 } = this.#copier.state ?? {};
    if (diskErrors > this.#diskErrors)
      for (const place of [this.place, ...this.namedDisks.places]) place.suspect();
    this.#diskErrors = diskErrors;
    this.#faults.followPlace();
    if (this.#faults.isPostponed) {
      this.#isReviewDue = true;
      clearTimeout(this.#retry);
      this.#retry = setTimeout(() => this.#review(), retryMs);
      return;
    }
    this.#abandoned.review();
    if (this.place.problem === undefined) this.#ownership.review(isConfirmed);
    this.#faults.review(isConfirmed);
    this.synchronous.review();
    this.paths.review();
    this.#isCopierWanted = configureCopier(this.#parts, this.#options);
    if (this.#ordersSource !== 'disk') this.#reconcileTasks(); // C2
    this.#contents = readContents(this.#parts, this.#options.nodeId);
    this.#watch.follow(this.#contents);
    this.#report(this.#contents);
  }

  #report(contents: Contents): void {
    const isKnown = this.#copier.state !== undefined || !this.#isCopierWanted; // C5
    if (!isKnown || this.synchronous.isLoading || this.#awaitsOrdersAfterTakeover) return;
    const work = [
      this.#tasks.state(),
      this.paths.state(),
      ...this.#extensions.map((one) => one.state?.() ?? {}),
    ];
    this.#reporter.report(buildNodeState(this.#parts, contents, work, this.#options));
  }

  #reconcileTasks(): void {
    const context: TaskContext = {
      nodeId: this.#options.nodeId,
      layout: this.layout,
      ownership: this.#ownership,
      extensions: this.#extensions,
      isUsed: this.#options.isUsed,
      seal: (volumes, signal) => this.paths.seal(volumes, signal),
      copy: async (request, work) => {
        assertReadable(this.#parts, request.volumes, request.to !== undefined);
        configureCopier(this.#parts, this.#options);
        return this.#copier.process.call('copy', request, work);
      },
      flush: async (volume, signal) => {
        assertReadable(this.#parts, [volume]);
        await this.synchronous.flush(volume.uid, signal);
      },
      verify: async (volumes, work) => {
        assertReadable(this.#parts, volumes);
        return this.#copier.process.call('verify', volumes, work);
      },
    };
    this.#tasks.want(this.orders().groups.flatMap((group) => orderedTasks(group, context)));
    for (const path of abandonedStagings(this.layout, this.orders()))
      if (!this.namedDisks.isFaulty(this.layout.sites.around(path)))
        this.#inBackground(this.layout.discard(path));
  }

  #inBackground(removal: Promise<unknown>): void {
    removal.catch((error: unknown) =>
      this.#options.log({ error: messageOf(error) }, 'failed to remove data'),
    );
  }
}

const volumeNamesOf = ({ workload: { volumes = [] } }: Assigned): string[] =>
  volumes.map(({ volume }) => volume);
