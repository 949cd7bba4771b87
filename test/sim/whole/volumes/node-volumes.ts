// A model of the volumes of a node, by the contract of src/protocol/agent/volume-orders.ts.
// Owns: its disk, its saved orders, and the rows that its programs write. Does not own: copying (copier.ts), what must hold (ledger.ts).
//
// N1. A program starts only on directories with the uid and epoch of its claims.
// N2. The owner makes the directory of a new epoch from its copy. A directory of an older epoch is set aside once no program uses it.
// N3. After a move, the directory of the former owner becomes its copy.

import type { Prng } from '../../../../src/lib/prng.ts';
import { compareGenerations } from '../../../../src/model/volumes/generations.ts';
import type { AgentDown, AgentUp, Assigned } from '../../../../src/protocol/agent/agent.ts';
import type { GroupOrder, VolumeOrders } from '../../../../src/protocol/agent/volume-orders.ts';
import type { VirtualTime } from '../../virtual-time.ts';
import type { AgentVolumes } from '../agent.ts';
import type { Program, SimBox } from '../box.ts';
import { type CopierOptions, SimCopier } from './copier.ts';
import type { Directory, VolumeDisk, VolumeLedger } from './ledger.ts';

const writeMs = 50;
const lookMs = 100;

export interface NodeVolumesOptions extends Pick<CopierOptions, 'guard' | 'reach'> {
  readonly box: SimBox;
  readonly time: VirtualTime;
  readonly prng: Prng;
  readonly ledger: VolumeLedger;
}

const directoryOf = (name: string, epoch: number, rows: readonly number[]): Directory => ({
  name,
  epoch,
  rows: [...rows],
  captured: undefined,
});

export class NodeVolumes implements AgentVolumes {
  readonly disk: VolumeDisk = { directories: new Map(), copies: new Map() };
  readonly copier: SimCopier;
  readonly #options: NodeVolumesOptions;
  #orders: VolumeOrders = { groups: [], discard: [] };
  /** Undefined while no agent runs. */
  #agent: Parameters<AgentVolumes['start']>[0] | undefined;
  #reported = '';

  constructor(options: NodeVolumesOptions) {
    this.#options = options;
    this.copier = new SimCopier({
      ...options,
      node: options.box.name,
      disk: this.disk,
      groups: () => this.#orders.groups,
      onChange: () => this.#report(),
    });
    this.#look();
  }

  /** Its orders name it the owner in an epoch for which it has no directory yet. */
  get isPromoting(): boolean {
    return this.#owned().some(({ uid, epoch }) => this.disk.directories.get(uid)?.epoch !== epoch);
  }

  start(agent: Parameters<AgentVolumes['start']>[0]): void {
    this.#agent = agent;
    this.copier.start();
  }

  stop(): void {
    this.#agent = undefined;
    this.copier.stop();
  }

  onWelcome(): void {
    this.#reported = '';
    this.#report();
  }

  onMessage(message: AgentDown): void {
    if (message.type !== 'volumes.orders') return;
    this.#orders = message;
    // At once, so that the ledger judges the order by the copies that exist when it is given.
    const { ledger, guard } = this.#options;
    for (const { uid, epoch } of message.discard) {
      const copy = this.disk.copies.get(uid);
      if (copy === undefined || copy.generation.epoch > epoch) continue;
      this.disk.copies.delete(uid);
      guard(() => ledger.replaced(uid, copy, undefined));
    }
  }

  /** N1. */
  mayStart({ workload, volumes: claims = [] }: Assigned): boolean {
    const { directories } = this.disk;
    const created = claims.filter(({ isNew }) => isNew).map(({ name, uid, epoch }) => ({ name, uid, epoch }));
    for (const { name, uid, epoch } of created) directories.set(uid, directoryOf(name, epoch, []));
    if (created.length > 0) this.#agent?.send({ type: 'volumes', created, removed: [] });
    return (
      created.length === 0 &&
      claims.length === (workload.volumes ?? []).length &&
      claims.every(({ uid, epoch }) => directories.get(uid)?.epoch === epoch)
    );
  }

  onStart(program: Program): void {
    const { box, time, ledger, guard } = this.#options;
    const { assignmentId, volumes = [] } = program.assigned;
    const mounted = new Map(
      [...this.disk.directories].filter(([uid]) => volumes.some((one) => one.uid === uid)),
    );
    guard(() => ledger.started(box.name, mounted));
    const write = (): void => {
      if (box.programs.get(assignmentId) !== program) return;
      guard(() => ledger.write(box.name, mounted));
      time.after(writeMs, write);
    };
    write();
  }

  #owned(): GroupOrder['volumes'] {
    return this.#orders.groups.flatMap(({ owner, volumes }) =>
      owner === this.#options.box.name ? volumes : [],
    );
  }

  #look(): void {
    this.#options.time.after(lookMs, () => {
      if (this.#agent !== undefined) {
        this.#follow();
        this.#report();
      }
      this.#look();
    });
  }

  /** N2. */
  #follow(): void {
    const { box } = this.#options;
    const { directories, copies } = this.disk;
    const { groups, discard } = this.#orders;
    if (box.programs.size > 0 && this.#owned().length === 0) return;
    for (const { uid, epoch, origin } of [...groups.flatMap(({ volumes }) => volumes), ...discard]) {
      const { epoch: own = epoch, rows = [], captured } = directories.get(uid) ?? {};
      if (own >= epoch) continue;
      directories.delete(uid);
      const hasMoved =
        origin?.kind === 'copy' &&
        captured?.rows.length === rows.length &&
        compareGenerations(captured.generation, origin.generation) === 0;
      if (hasMoved && !copies.has(uid)) copies.set(uid, captured); // N3
    }
    for (const { name, uid, epoch, origin } of this.#owned()) {
      const copy = copies.get(uid);
      if (directories.has(uid) || origin?.kind !== 'copy' || copy === undefined || this.copier.isFull)
        continue;
      if (compareGenerations(copy.generation, origin.generation) < 0) continue;
      directories.set(uid, directoryOf(name, epoch, copy.rows));
      copies.delete(uid);
    }
  }

  #report(): void {
    const { directories, copies } = this.disk;
    const isFenced = this.#agent?.assigned().every(({ onIsolation }) => onIsolation === 'stop') === true;
    const owned = this.#orders.groups.filter(({ owner }) => owner === this.#options.box.name);
    const state: AgentUp = {
      type: 'volumes.state',
      ...(this.copier.isUp && { port: 7_171 }),
      directories: [...directories].map(([uid, { name, epoch }]) => ({ name, uid, epoch })),
      missing: [],
      copies: [...copies].map(([uid, { name, generation }]) => ({ name, uid, generation })),
      kept: [],
      fences: isFenced ? owned.flatMap(({ fence }) => fence ?? []) : [],
      progress: [],
      warnings: [],
      results: this.copier.results,
    };
    const text = JSON.stringify(state);
    if (text !== this.#reported) this.#agent?.send(state);
    this.#reported = text;
  }
}
