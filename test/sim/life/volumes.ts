// A model of an agent's volumes (agent/volumes/orders/), by the contract of src/protocol/agent/volume-orders.ts. Its disk never fails:
// ../whole/volumes/ tests that. It calls the agent's own rules for what to keep.

import { causeToKeepDiscarded } from '../../../agent/volumes/copier/succession.ts';
import { keptRecordOf } from '../../../agent/volumes/layout.ts';
import { uncoveredPaths } from '../../../src/model/services/image-volumes.ts';
import { isSameImage } from '../../../src/model/services/same-image.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import { defaultPlace } from '../../../src/model/volumes/places.ts';
import type { AgentDown, AgentUp, Assigned } from '../../../src/protocol/agent/agent.ts';
import type { GroupOrder, VolumeOrders, VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import { dataPath, noData } from '../../life/app.ts';
import type { AgentVolumes } from '../whole/agent.ts';
import type { AppBox } from './box.ts';
import { isCall, respond } from './calls.ts';
import { Copier } from './copier.ts';
import type { Contents, Directory, Disk } from './disk.ts';
import { keepForRollout, transferKept } from './keeping.ts';
import type { Node, Surroundings } from './node.ts';
import { Tasks } from './tasks.ts';
import { Recorder, versionOf } from './versions.ts';

const lookMs = 500;
const noOrders: VolumeOrders = { groups: [], discard: [] };

type Ordered = GroupOrder['volumes'][number];

const now = (): string => new Date().toISOString();

export class AppVolumes implements AgentVolumes, Node {
  readonly box: AppBox;
  readonly disk: Disk;
  readonly surroundings: Surroundings;
  readonly #copier = new Copier(this);
  /** They are saved, so they outlast a power cut. */
  orders = noOrders;
  #tasks = new Tasks(this, this.#copier);
  #recorder: Recorder;
  #agent: Parameters<AgentVolumes['start']>[0] | undefined;
  /** The orders are from the current session. */
  #isConfirmed = false;
  #reported = '';

  constructor(box: AppBox, surroundings: Surroundings) {
    this.box = box;
    this.disk = box.disk;
    this.surroundings = surroundings;
    this.#recorder = new Recorder(box.disk);
    const look = (): void => surroundings.time.after(lookMs, () => (this.#review(), look()));
    look();
  }

  get owned(): readonly GroupOrder[] {
    return this.orders.groups.filter(({ owner }) => owner === this.box.name);
  }

  start(agent: Parameters<AgentVolumes['start']>[0]): void {
    this.#agent = agent;
    this.#recorder = new Recorder(this.disk);
    this.#tasks = new Tasks(this, this.#copier);
  }

  stop(): void {
    this.#agent = undefined;
    this.#isConfirmed = false;
  }

  onWelcome(): void {
    this.#reported = '';
    this.#review();
  }

  onMessage(message: AgentDown): void {
    const agent = this.#agent;
    if (message.type === 'volumes.orders') {
      this.orders = message;
      this.#isConfirmed = true;
      this.#review();
    } else if (message.type === 'versions.current') this.#recorder.onDescription(message);
    else if (isCall(message))
      void respond(this, message).then((response) => agent === this.#agent && agent?.send(response));
  }

  awaitsImageVolumes({ assignmentId, asksForVolumes, workload }: Assigned): boolean {
    const paths = asksForVolumes === true ? [...uncoveredPaths(workload, [dataPath])] : [];
    if (paths.length > 0)
      this.#agent?.send({ type: 'volumes', created: [], removed: [], wanted: [{ assignmentId, paths }] });
    return paths.length > 0;
  }

  mayStart(assigned: Assigned): boolean {
    const { assignmentId, workload, volumes: claims = [], keep } = assigned;
    const { directories } = this.disk;
    const created = claims.filter(({ isNew }) => isNew).map(({ name, uid, epoch }) => ({ name, uid, epoch }));
    for (const volume of created.filter(({ name }) => directories.get(name)?.isNew !== false))
      directories.set(volume.name, { ...volume, data: noData, isNew: true });
    if (created.length > 0) this.#agent?.send({ type: 'volumes', created, removed: [] });
    const isUsable = claims.every((claim) => {
      const group = this.owned.find(({ volumes }) => volumes.some(({ uid }) => uid === claim.uid));
      const { epoch, operation } = group?.volumes.find(({ uid }) => uid === claim.uid) ?? {};
      const isHeld =
        (operation?.step ?? 'preparing') !== 'preparing' ||
        (group?.fence !== undefined && !this.#isConfirmed);
      return (
        epoch === claim.epoch && !isHeld && this.disk.has(claim) && !directories.get(claim.name)?.handedOver
      );
    });
    if (created.length > 0 || claims.length !== (workload.volumes?.length ?? 0) || !isUsable) return false;
    if (this.box.everStarted.has(assignmentId)) return true;
    const changesImage =
      keep?.lastImage !== undefined && !isSameImage(keep.lastImage, this.box.nextImageOf(assigned));
    if (keep !== undefined && (keep.isExpiring !== true || changesImage)) keepForRollout(this, keep);
    if (this.orders.awaitingVersion?.includes(assigned.service) === true) return false;
    this.#recorder.onFirstStart(assigned);
    return true;
  }

  onStart(): void {}

  isUsed(name: string): boolean {
    return [...this.box.programs.values()].some(({ assigned }) =>
      assigned.volumes?.some((one) => one.name === name),
    );
  }

  #review(): void {
    if (this.#agent === undefined) return;
    const owned = this.owned.flatMap(({ volumes }) => volumes);
    const { groups, discard } = this.orders;
    for (const volume of owned) this.#promote(volume);
    for (const volume of [...groups.flatMap(({ volumes }) => volumes), ...discard])
      if (!owned.some(({ uid }) => uid === volume.uid)) this.#retire(volume);
    for (const order of discard) this.#discard(order);
    this.#tasks.review();
    this.#copier.review();
    transferKept(this);
    this.#report();
  }

  /** The data from which the directory of a new epoch is yet to be made, if it is here. */
  #originOf({ name, uid, epoch, origin }: Ordered): Contents | undefined {
    const { directories, copies, staged } = this.disk;
    const [directory, copy, ready] = [directories.get(name), copies.get(name), staged.get(name)];
    if (directory?.uid === uid && directory.epoch >= epoch) return undefined;
    if (origin?.kind === 'directory') return directory?.data;
    if (origin?.kind === 'staged') return ready?.operation === origin.operation ? ready.data : undefined;
    const isRecent =
      origin?.kind === 'copy' &&
      copy?.uid === uid &&
      compareGenerations(copy.generation, origin.generation) >= 0;
    return isRecent ? copy.data : undefined;
  }

  #promote(volume: Ordered): void {
    const { name, uid, epoch, origin, operation } = volume;
    const { directories, copies, staged } = this.disk;
    const [former, data] = [directories.get(name), this.#originOf(volume)];
    if (
      former !== undefined &&
      this.disk.has(volume) &&
      this.#isConfirmed &&
      former.handedOver !== operation?.id
    )
      former.handedOver = undefined; // The move has ended without a commit.
    if (data === undefined || this.isUsed(name)) return;
    if (former !== undefined && origin?.kind !== 'directory') this.#setAside(former, volume);
    directories.set(name, { name, uid, epoch, data, isNew: false });
    (origin?.kind === 'copy' ? copies : staged).delete(name);
  }

  /** After a move, the directory of a former owner becomes its copy if it is a holder. */
  #retire(volume: Pick<Ordered, 'name' | 'uid' | 'epoch' | 'origin'>): void {
    const { name, uid, epoch, origin } = volume;
    const { directories, copies } = this.disk;
    const directory = directories.get(name);
    if (directory?.uid !== uid || directory.epoch >= epoch || this.isUsed(name)) return;
    directories.delete(name);
    const { captured, handedOver } = directory;
    const hasMoved =
      handedOver !== undefined &&
      captured !== undefined &&
      origin?.kind === 'copy' &&
      compareGenerations(captured.generation, origin.generation) === 0;
    if (!hasMoved) this.#setAside(directory, volume);
    else if ('isCopied' in volume && !copies.has(name)) copies.set(name, captured);
  }

  #setAside({ name, uid, epoch, data }: Directory, { origin }: Pick<Ordered, 'origin'>): void {
    const { disk, box } = this;
    if (origin?.kind !== 'staged')
      return disk.keep(box.name, { name, uid, reason: 'failover', time: now() }, data);
    const { operation } = origin;
    const time = disk.kept.find((one) => one.operation === operation)?.time ?? now();
    disk.keep(box.name, { name, uid, reason: 'replaced', time, epoch, operation }, data);
  }

  #discard(order: VolumeOrders['discard'][number]): void {
    const copy = this.disk.copies.get(order.name);
    if (copy?.uid !== order.uid || copy.generation.epoch > order.epoch) return;
    const { generation, data } = copy;
    this.disk.copies.delete(order.name);
    const cause = causeToKeepDiscarded({ epoch: generation.epoch, generation }, order);
    if (cause !== undefined) this.disk.keep(this.box.name, keptRecordOf(copy, cause, generation.time), data);
  }

  #report(): void {
    const { directories, copies, kept } = this.disk;
    const isFenced = this.#agent?.assigned().every(({ onIsolation }) => onIsolation === 'stop') === true;
    const state: VolumeState = {
      port: 7_171,
      places: [{ name: defaultPlace, id: this.box.name }],
      directories: [...directories.values()].map(({ name, uid, epoch, isNew, lineage }) =>
        Object.assign({ name, uid, epoch, lineage, sizeBytes: 4_096 }, isNew && { isNew }),
      ),
      missing: this.owned
        .flatMap(({ volumes }) => volumes)
        .filter(
          (one) =>
            !this.disk.has(one) && this.#originOf(one) === undefined && one.operation?.source === undefined,
        )
        .map(({ name, uid, epoch }) => ({ name, uid, epoch })),
      copies: [...copies.values()].map(({ name, uid, generation, data }) => ({
        name,
        uid,
        generation,
        version: versionOf(data),
      })),
      kept: kept.map(({ data, epoch: _epoch, operation: _operation, ...entry }) =>
        Object.assign(entry, { path: '/kept', version: versionOf(data) }),
      ),
      fences: isFenced ? this.owned.flatMap(({ fence }) => fence ?? []) : [],
      progress: [],
      warnings: [],
      results: this.#tasks.results,
    };
    const text = JSON.stringify(state);
    const clock = { wallMs: Date.now(), uptimeMs: performance.now() };
    if (text !== this.#reported)
      this.#agent?.send({ type: 'volumes.state', ...state, clock } satisfies AgentUp);
    this.#reported = text;
  }
}
