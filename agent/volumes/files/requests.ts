// Serves the leader's requests for single files: finds the data, and keeps it valid while a helper process
// works on it.
//
// Q1. Work on live data ends with the first orders that begin to move or replace it. A restore would miss the
//     last copy, and an open file would keep a device mounted.
// Q2. The restores and uploads of one volume take turns.

import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { type Readable, Writable } from 'node:stream';
import { finished } from 'node:stream/promises';
import { present } from '../../../src/lib/assert.ts';
import { isOrionError, OrionError } from '../../../src/lib/errors.ts';
import { isWithin } from '../../../src/lib/posix-path.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import { compareGenerations } from '../../../src/model/volumes/generations.ts';
import type { FrameSocket } from '../../../src/platform/tunnels/frame-socket.ts';
import type { Storage } from '../../../src/protocol/agent/tunnel.ts';
import type { FilesRequest } from '../../../src/protocol/agent/volume-files.ts';
import type { GroupOrder } from '../../../src/protocol/agent/volume-orders.ts';
import type { ModuleHost } from '../../module.ts';
import { BackupFiles } from '../../volume-backups/files.ts';
import { openRepository } from '../../volume-backups/repository.ts';
import { inResticSlot } from '../../volume-backups/slots.ts';
import type { VolumeDirectories } from '../directories.ts';
import { keptRecordOf } from '../layout.ts';
import type { VolumeExtension, VolumeHost } from '../orders/extension.ts';
import { dataName } from '../paths.ts';
import { versionLabelIn } from '../versions/store.ts';
import { runJob, type Transfer } from './helper.ts';
import type { ReadJob } from './jobs.ts';
import { parcelEnd } from './parcel.ts';
import type { Destination } from './restore.ts';

/** Each request has a helper process. */
const requestsMax = 8;
const slotKinds = { list: 'query', download: 'download', tar: 'download', send: 'restore' } as const;

type Data<Kind> = Extract<FilesRequest['data'], { kind: Kind }>;
type Reading = Omit<ReadJob, 'from'> & { readonly volume: VolumeId };
type Host = VolumeHost & { readonly directories: VolumeDirectories };
type Node = Pick<ModuleHost, 'nodeId' | 'directory' | 'supervisor'>;
type Claim = Pick<FilesRequest, 'action' | 'volume' | 'data'>;

export class FileRequests implements VolumeExtension {
  readonly #host: Host;
  readonly #node: Node;
  readonly #running = new Map<Claim, AbortController>();
  /** By uid: the last restore in line. */
  readonly #restores = new Map<string, Promise<void>>();

  constructor(host: Host, node: Node) {
    this.#host = host;
    this.#node = node;
  }

  /** Aborts the work on live data that the orders begin to move or replace (Q1). */
  onOrders(): void {
    for (const [{ action, volume, data }, controller] of this.#running) {
      if (data.kind !== 'live') continue;
      const { epoch, operation } = this.#groupOf(volume)?.volumes.find(({ uid }) => uid === volume.uid) ?? {};
      const isWrite = action === 'restore' || action === 'upload';
      const isInTheWay = operation !== undefined && (isWrite || operation.step !== 'preparing');
      if (epoch !== data.epoch || isInTheWay) controller.abort(notHere(volume));
    }
  }

  async serve(
    request: FilesRequest,
    frames: FrameSocket,
    closed: AbortSignal,
    input: Readable,
  ): Promise<void> {
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) => void frames.send('output', chunk).then(() => done()),
      final: (done) => void frames.send('output').then(() => done()),
    });
    try {
      await this.#claiming(request, closed, (signal) => this.#run(request, { input, output, signal }));
    } catch (cause) {
      throw isOrionError(cause) ? new Error(`${cause.code}: ${cause.message}`, { cause }) : cause;
    }
    if (request.action === 'send') output.write(parcelEnd);
    await finished(output.end());
  }

  /** `orion cp` for a service that does not run. */
  async copy(
    {
      kind,
      path,
      storage,
    }: { readonly kind: 'read' | 'write'; readonly path: string; readonly storage: Storage },
    frames: FrameSocket,
    closed: AbortSignal,
    input: Readable,
  ): Promise<void> {
    const shownPath = resolve(storage.path, path);
    const mounts = storage.mounts
      .map((mount) => ({
        mount,
        target: mount.target ?? join(this.#host.directories.dataOf(mount.volume), mount.subPath ?? ''),
      }))
      .toSorted((a, b) => b.target.length - a.target.length);
    const found = mounts.find(({ target }) => isWithin(shownPath, [target]));
    if (found === undefined)
      throw new Error(
        `The service does not run, so only its volumes can be reached: ${mounts.map(({ target }) => target).join(', ')}.`,
      );
    const { id: volume, epoch, subPath = '', readOnly } = found.mount;
    if (kind === 'write' && readOnly === true) throw new Error(`${found.target} is mounted read-only.`);
    const action = kind === 'read' ? 'pack' : 'unpack';
    const job = { action, path: join('/', subPath, relative(found.target, shownPath)), shownPath } as const;
    const output = new Writable({
      write: (chunk: Buffer, _encoding, done) =>
        void frames
          .send('output', action === 'unpack' && String(chunk) !== 'folder' ? '' : chunk)
          .then(() => done()),
    });
    const claim = {
      action: kind === 'read' ? 'send' : 'restore',
      volume,
      data: { kind: 'live', epoch },
    } as const;
    await this.#claiming(claim, closed, (signal) =>
      this.#withDestination(volume, job.path.slice(1), (to) =>
        runJob({ ...job, to }, { input, output, signal }),
      ),
    );
  }

  async #claiming(
    claim: Claim,
    closed: AbortSignal,
    run: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    this.#admit();
    const controller = new AbortController();
    this.#running.set(claim, controller);
    try {
      this.onOrders();
      await run(AbortSignal.any([closed, controller.signal]));
    } finally {
      this.#running.delete(claim);
    }
  }

  #admit(): void {
    if (this.#running.size >= requestsMax)
      throw new OrionError(
        'BUSY',
        `The node ${this.#node.nodeId} serves ${requestsMax} requests for files: try again later.`,
      );
  }

  #run({ action, data, upload, ...rest }: FilesRequest, transfer: Transfer): Promise<void> {
    if (action === 'restore')
      return this.#withDestination(rest.volume, rest.path, (to) =>
        runJob({ action, path: rest.path, to }, transfer),
      );
    if (action === 'upload')
      return this.#withDestination(rest.volume, rest.path, (to) =>
        runJob({ action, path: rest.path, ...present(upload, 'an upload has a size'), to }, transfer),
      );
    const reading = { ...rest, action };
    if (data.kind === 'kept') return this.#readKept(reading, data, transfer);
    if (data.kind === 'copy') return this.#readCopy(reading, data, transfer);
    if (data.kind === 'backup') return this.#readBackup(reading, data, transfer);
    return this.#readLive(reading, transfer);
  }

  /** A directory with open files, such as those of a database, is packed from a copy of one moment. */
  async #readLive(reading: Reading, transfer: Transfer): Promise<void> {
    const from = { data: this.#liveOf(reading.volume).data };
    try {
      await runJob({ ...reading, from, onlyIfClosed: true }, transfer);
    } catch (error) {
      if (!isOrionError(error, 'BUSY')) throw error;
      const work = { signal: transfer.signal, onProgress: () => {}, reader: 'download' } as const;
      await this.#host.withGenerations([reading.volume], work, async (held, signal) => {
        for (const { data } of held) await runJob({ ...reading, from: { data } }, { ...transfer, signal });
      });
    }
  }

  /** Runs the restores of one volume one after the other (Q2). */
  #withDestination(volume: VolumeId, path: string, run: (to: Destination) => Promise<void>): Promise<void> {
    const { uid } = volume;
    const restore = (): Promise<void> => this.#restore(volume, path, run);
    const own = this.#restores.get(uid)?.then(restore, restore) ?? restore();
    this.#restores.set(uid, own);
    return own.finally(() => this.#restores.get(uid) === own && this.#restores.delete(uid));
  }

  async #restore(volume: VolumeId, path: string, run: (to: Destination) => Promise<void>): Promise<void> {
    const { layout } = this.#host;
    const { data } = this.#liveOf(volume);
    const mounted = this.#node
      .supervisor()
      .running.flatMap(({ assigned }) => assigned.workload.volumes ?? [])
      .flatMap((mount) => (mount.volume === volume.name ? (mount.subPath ?? []) : []));
    const time = new Date(layout.clock.nowMs()).toISOString();
    const version = versionLabelIn(this.#host.directories.pathOf(volume.name));
    const record = { ...keptRecordOf(volume, 'replaced', time), only: path, version };
    await layout.withScratch((scratch) => {
      const to = { data, scratch, kept: layout.keptNextTo(scratch), mounted, record };
      return run(to).finally(() => this.#host.onChange());
    }, layout.sites.ofName(volume.name));
  }

  async #readKept(reading: Reading, { id }: Data<'kept'>, transfer: Transfer): Promise<void> {
    const { layout, directories } = this.#host;
    const removed = new OrionError(
      'NOT_FOUND',
      `The kept data ${id} was removed or rearranged: see the history.`,
    );
    const kept = layout.kept().find((one) => one.id === id && one.name === reading.volume.name);
    if (kept === undefined) throw removed;
    const { name, uid, path, isThin } = kept;
    const from = isThin
      ? {
          thin: dirname(path),
          copy: layout.pathOf('copies', uid),
          live: directories.dataOf(name),
          sending: layout.pathOf('sending', uid),
        }
      : { data: path, seal: dirname(path) };
    await runJob({ ...reading, from }, transfer);
    // Kept data is renamed before its first file is removed, so all was read if the path still exists.
    if (!existsSync(path)) throw removed;
  }

  async #readCopy(reading: Reading, { generation }: Data<'copy'>, transfer: Transfer): Promise<void> {
    const replaced = new OrionError('NOT_FOUND', 'A newer copy has replaced that one: see the history.');
    // An owner would copy the whole volume.
    if (this.#groupOf(reading.volume)?.owner === this.#node.nodeId) throw replaced;
    const reader = slotKinds[reading.action] === 'download' ? ('download' as const) : undefined;
    const work = { signal: transfer.signal, onProgress: () => {}, reader };
    await this.#host.withGenerations([reading.volume], work, async ([held], signal) => {
      if (held === undefined || compareGenerations(held.generation, generation) !== 0) throw replaced;
      await runJob(
        { ...reading, from: { data: held.data, seal: dirname(held.data) } },
        { ...transfer, signal },
      );
    });
  }

  async #readBackup(
    reading: Reading,
    { repository, snapshot }: Data<'backup'>,
    transfer: Transfer,
  ): Promise<void> {
    const { layout } = this.#host;
    const { output, signal } = transfer;
    const node = { directory: this.#node.directory, clock: layout.clock };
    const read = <Result>(work: (files: BackupFiles) => Promise<Result>): Promise<Result> =>
      inResticSlot(slotKinds[reading.action], { signal }, async () => {
        const open = await openRepository(node, repository, signal);
        return work(new BackupFiles(open, { snapshot, path: reading.path, signal }));
      });
    if (reading.action === 'list')
      return void output.write(JSON.stringify(await read((files) => files.list(reading.after))));
    if (reading.action === 'download') return read((files) => files.download(output));
    if (reading.action === 'tar') return read((files) => files.dump(output));
    return layout.withScratch(async (scratch) => {
      const data = join(scratch, dataName);
      await read((files) => files.unpack(data));
      await runJob({ ...reading, from: { data } }, transfer);
    }, layout.sites.ofName(reading.volume.name));
  }

  /** Throws for a volume with a fault, too. */
  #liveOf(volume: VolumeId): NonNullable<ReturnType<Host['liveOf']>> {
    const live = this.#host.liveOf(volume);
    if (live === undefined) throw notHere(volume);
    return live;
  }

  #groupOf({ uid }: VolumeId): GroupOrder | undefined {
    return this.#host.orders().groups.find(({ volumes }) => volumes.some((one) => one.uid === uid));
  }
}

const notHere = ({ name }: VolumeId): OrionError =>
  new OrionError('CONFLICT', `The volume "${name}" is being moved or replaced: try again afterwards.`);
