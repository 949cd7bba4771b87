// A model of the volumes of a node, by the contract of src/protocol/agent/volume-orders.ts. It calls the agent's own decisions on lineages
// and on what to keep.
// Owns: its saved orders, and the rows that its programs write. Does not own: copying (copier.ts), what must hold (ledger.ts).
//
// N1. A program starts only on directories with the uid and epoch of its claims.
// N2. The owner makes the directory of a new epoch from its origin. A directory of an older epoch is set aside once no program uses it.
// N3. After a move, the directory of the former owner becomes its copy.
// N4. After a takeover, the data of the other side is set aside. Until then it is not used, and the node reports nothing.

import { causeToKeepDiscarded } from '../../../../agent/volumes/copier/succession.ts';
import { abandonedVolumes } from '../../../../agent/volumes/orders/parting.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import type { Takeover } from '../../../../src/model/takeover.ts';
import { compareGenerations } from '../../../../src/model/volumes/generations.ts';
import { isAhead, offeredTo } from '../../../../src/model/volumes/lineage.ts';
import type { AgentDown, AgentUp, Assigned } from '../../../../src/protocol/agent/agent.ts';
import type { VolumeOrders, VolumeState } from '../../../../src/protocol/agent/volume-orders.ts';
import type { VirtualTime } from '../../virtual-time.ts';
import type { AgentVolumes } from '../agent.ts';
import type { Program, SimBox } from '../box.ts';
import { wallStartMs } from '../process.ts';
import { type CopierOptions, type Ordered, SimCopier } from './copier.ts';
import { type Data, directoryOf, emptyDisk, type VolumeDisk } from './disk.ts';
import type { VolumeLedger } from './ledger.ts';
import { OwnerFaults } from './owner-faults.ts';
import { SimPlace } from './place.ts';

const writeMs = 50;
const lookMs = 100;

const hasVolumes = ({ workload }: Assigned): boolean => workload.volumes !== undefined;

export interface NodeVolumesOptions extends Pick<CopierOptions, 'guard' | 'reach'> {
  readonly box: SimBox;
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly ledger: VolumeLedger;
  readonly devices?: () => VolumeState['devices'];
}

export class NodeVolumes implements AgentVolumes {
  readonly place: SimPlace;
  readonly copier: SimCopier;
  readonly #options: NodeVolumesOptions;
  readonly #faults: OwnerFaults;
  #orders: VolumeOrders = { groups: [], discard: [] };
  /** Undefined while no agent runs. */
  #agent: Parameters<AgentVolumes['start']>[0] | undefined;
  #stagings: VolumeState['results'] = [];
  #reported = '';
  /** N4: of the last leader, and the id of the one that the orders are from. */
  #takeover: Takeover | undefined;
  #side: string | undefined;
  #abandoned: readonly string[] = [];

  constructor(options: NodeVolumesOptions) {
    this.#options = options;
    const place = (this.place = new SimPlace(options.box.name));
    const copier = (this.copier = new SimCopier({
      ...options,
      node: options.box.name,
      place,
      wallMs: () => this.#wallMs(),
      groups: () => (this.#isParting ? [] : this.#orders.groups),
      onChange: () => this.#report(),
    }));
    this.#faults = new OwnerFaults({
      ...options,
      place,
      copier,
      owned: () => this.#owned(),
      awaitsPromotion: (volume) => this.#originOf(volume) !== undefined,
    });
    this.#look();
  }

  /** Its orders name it the owner in an epoch for which it has no directory yet. */
  get isPromoting(): boolean {
    return this.#owned().some(({ uid, epoch }) => this.place.disk.directories.get(uid)?.epoch !== epoch);
  }

  get #isParting(): boolean {
    return this.#side !== this.#takeover?.id || this.#abandoned.length > 0;
  }

  start(agent: Parameters<AgentVolumes['start']>[0]): void {
    this.#agent = agent;
    this.copier.start();
    this.#faults.onAgentStart();
  }

  stop(): void {
    this.#agent = undefined;
    this.copier.stop();
  }

  onWelcome(takeover?: Takeover): void {
    this.#takeover = takeover ?? this.#takeover;
    this.#reported = '';
    this.#report();
  }

  onMessage(message: AgentDown): void {
    if (message.type !== 'volumes.orders') return;
    const [takeover, nodeId] = [this.#takeover, this.#options.box.name];
    const before = { orders: this.#orders, side: this.#side };
    if (takeover !== undefined && takeover.id !== this.#side)
      this.#abandoned = abandonedVolumes({ nodeId, before, after: message, takeover });
    this.#side = takeover?.id;
    this.#orders = message;
    this.place.onOrders(message.places, () => this.#options.ledger.lostData());
    for (const witness of message.witnesses ?? []) {
      const directory = this.place.readable?.directories.get(witness.uid);
      if (directory === undefined) continue;
      const follows = offeredTo(directory.lineage, witness.node);
      if (isAhead(witness, { epoch: directory.epoch, follows })) directory.isBehind = true;
    }
    // At once, so that the ledger checks the order against the copies that exist when it is given.
    const disk = this.place.writable;
    if (disk !== undefined && !this.#isParting) this.#discard(disk);
  }

  /** Whether the directories have the uids and epochs of the replica's claims (N1). */
  mayStart({ workload, volumes: claims = [] }: Assigned): boolean {
    if (workload.volumes === undefined) return true;
    if (this.#isParting) return false;
    const { directories } = this.place.disk;
    const created = claims.filter(({ isNew }) => isNew).map(({ name, uid, epoch }) => ({ name, uid, epoch }));
    for (const { name, uid, epoch } of created)
      directories.set(uid, directoryOf({ name, rows: [], isRotten: false }, epoch));
    if (created.length > 0) this.#agent?.send({ type: 'volumes', created, removed: [] });
    return (
      created.length === 0 &&
      claims.length === (workload.volumes ?? []).length &&
      claims.every(({ uid, epoch }) => this.place.readable?.directories.get(uid)?.epoch === epoch) &&
      this.#faults.allowsStart
    );
  }

  onStart(program: Program): void {
    if (!hasVolumes(program.assigned)) return;
    const { box, time, ledger, guard } = this.#options;
    const { assignmentId, volumes = [] } = program.assigned;
    const mounted = new Map(
      [...this.place.disk.directories].filter(([uid]) => volumes.some((one) => one.uid === uid)),
    );
    guard(() => ledger.started(box.name, mounted, this.copier.asked ?? []));
    const write = (): void => {
      if (box.programs.get(assignmentId) !== program) return;
      if (this.place.problem === undefined)
        guard(() => ledger.write(box.name, mounted, program.assigned.leaseSeconds !== undefined));
      time.after(writeMs, write);
    };
    write();
  }

  #wallMs(): number {
    const { box, time } = this.#options;
    return wallStartMs + box.clockAheadMs + Math.floor(time.now);
  }

  #owned(): Ordered[] {
    return this.#orders.groups.flatMap(({ owner, volumes }) =>
      owner === this.#options.box.name ? volumes : [],
    );
  }

  #look(): void {
    this.#options.time.after(lookMs, () => {
      if (this.#agent !== undefined) {
        const disk = this.place.problem === undefined ? this.place.disk : undefined;
        const isUsed = [...this.#options.box.programs.values()].some(({ assigned }) => hasVolumes(assigned));
        if (disk !== undefined && !isUsed) this.#follow(disk);
        this.#stage();
        this.#faults.review();
        this.#report();
      }
      this.#look();
    });
  }

  #discard({ copies, kept }: VolumeDisk): void {
    const { ledger, guard } = this.#options;
    for (const order of this.#orders.discard) {
      const { uid, epoch } = order;
      const copy = copies.get(uid);
      if (copy === undefined || copy.generation.epoch > epoch) continue;
      const { generation } = copy;
      copies.delete(uid);
      if (causeToKeepDiscarded({ epoch: generation.epoch, generation }, order) !== undefined)
        kept.push({ ...copy, uid });
      guard(() => ledger.replaced(uid, copy, undefined));
    }
  }

  /** Creates the directories of new epochs, and sets those of older ones aside (N2). */
  #follow(disk: VolumeDisk): void {
    const { directories, copies, staged, kept } = disk;
    // N4
    for (const uid of this.#abandoned) {
      for (const data of [directories.get(uid), copies.get(uid)]) if (data) kept.push({ ...data, uid });
      directories.delete(uid);
      copies.delete(uid);
    }
    this.#abandoned = [];
    const { groups, discard } = this.#orders;
    const owned = this.#owned();
    this.#discard(disk);
    for (const volume of [...groups.flatMap(({ volumes }) => volumes), ...discard])
      if (!owned.some(({ uid }) => uid === volume.uid)) this.#retire(disk, volume);
    for (const volume of this.place.trouble === 'full' ? [] : owned) {
      const { uid, epoch, origin } = volume;
      const source = this.#originOf(volume);
      if (source === undefined || directories.get(uid)?.device !== undefined) continue;
      if (origin?.kind !== 'directory') this.#retire(disk, volume);
      const directory = directoryOf(source, epoch);
      if (origin?.kind === 'mirror') directory.device = 'unreadable';
      // The target of a failover has not read its copy.
      const copy = origin?.kind === 'copy' ? copies.get(uid) : undefined;
      if (copy?.isRotten === true) directory.doubt = { ...copy.generation, cause: 'damage' };
      directories.set(uid, directory);
      if (copy !== undefined) copies.delete(uid);
      staged.delete(uid);
    }
  }

  /** The data that the volume's directory has yet to be made from, if it is here. */
  #originOf({ uid, epoch, origin }: Ordered): Data | undefined {
    const disk = this.place.readable;
    const directory = disk?.directories.get(uid);
    if (disk === undefined || origin === undefined || (directory?.epoch ?? 0) >= epoch) return undefined;
    if (origin.kind === 'directory') return directory?.epoch === origin.epoch ? directory : undefined;
    const image = disk.images.get(uid);
    if (origin.kind === 'mirror') return image?.isWhole && image.id === origin.device ? image : undefined;
    const [staged, copy] = [disk.staged.get(uid), disk.copies.get(uid)];
    if (origin.kind === 'staged') return staged?.operation === origin.operation ? staged : undefined;
    return copy !== undefined && compareGenerations(copy.generation, origin.generation) >= 0
      ? copy
      : undefined;
  }

  /** Sets an outdated directory aside, or makes it the copy after a move (N2, N3). */
  #retire(
    { directories, copies, kept }: VolumeDisk,
    { uid, epoch, origin }: VolumeOrders['discard'][number],
  ): void {
    const directory = directories.get(uid);
    if (directory === undefined || directory.epoch >= epoch || directory.device !== undefined) return;
    const { rows, captured, isRotten } = directory;
    directories.delete(uid);
    const hasMoved =
      origin?.kind === 'copy' &&
      captured?.rows.length === rows.length &&
      compareGenerations(captured.generation, origin.generation) === 0;
    if (hasMoved && !copies.has(uid)) copies.set(uid, { ...captured, isRotten });
    else kept.push({ ...directory, uid });
  }

  /** Verifies and copies the source of each restore to this node. */
  #stage(): void {
    const disk = this.place.writable;
    const volumes = this.#orders.groups.flatMap((group) => group.volumes);
    this.#stagings = volumes.flatMap(({ uid, operation }) => {
      if (operation?.source === undefined || operation.to !== this.#options.box.name) return [];
      const { id, source } = operation;
      const result = { uid, id, step: 'preparing' } as const;
      if (disk?.staged.get(uid)?.operation === id) return result;
      const data = source.kind === 'kept' ? disk?.kept[Number(source.id)] : disk?.copies.get(uid);
      if (disk === undefined || data === undefined || data.isRotten)
        return Object.assign(result, { error: 'its source is damaged or gone' });
      disk.staged.set(uid, { ...data, operation: id });
      return result;
    });
  }

  #report(): void {
    if (this.#isParting) return;
    const { box, time } = this.#options;
    const { directories, copies, kept } = this.place.readable ?? emptyDisk(undefined);
    const isFenced =
      this.#agent
        ?.assigned()
        .filter(hasVolumes)
        .every(({ onIsolation }) => onIsolation === 'stop') === true;
    const owned = this.#orders.groups.filter(({ owner }) => owner === box.name);
    const faults = this.#faults.report();
    const isMissing = (volume: Ordered): boolean =>
      faults.some(({ uid }) => uid === volume.uid) ||
      (directories.get(volume.uid)?.epoch !== volume.epoch && this.#originOf(volume) === undefined);
    const state = {
      type: 'volumes.state',
      ...(this.copier.isUp && { port: 7_171 }),
      places: [this.place.report()],
      directories: [...directories].map(([uid, { name, epoch, lineage }]) => ({ name, uid, epoch, lineage })),
      missing: this.#owned()
        .filter(isMissing)
        .map(({ name, uid, epoch }) => ({ name, uid, epoch })),
      faults,
      devices: this.#options.devices?.(),
      copies: [...copies].map(([uid, { name, generation }]) => {
        const uptimeMs = this.copier.capturedMs.get(uid);
        return Object.assign({ name, uid, generation }, uptimeMs !== undefined && { uptimeMs });
      }),
      kept: kept.map(({ name, uid }, id) => Object.assign({ name, uid, id: String(id) }, keptFacts)),
      fences: isFenced ? owned.flatMap(({ fence }) => fence ?? []) : [],
      progress: [],
      warnings: [],
      notices: [...directories]
        .filter(([, { isKnownRotten }]) => isKnownRotten)
        .map(([uid]) => ({ uid, id: 'damage', kind: 'damage', message: 'a file is damaged' })),
      results: [...this.copier.results, ...this.#stagings],
    } satisfies AgentUp;
    const text = JSON.stringify(state);
    const clock = { wallMs: this.#wallMs(), uptimeMs: time.now };
    if (text !== this.#reported) this.#agent?.send({ ...state, clock });
    this.#reported = text;
  }
}

const keptFacts = { reason: 'failover', time: new Date(wallStartMs).toISOString(), path: '/kept' } as const;
