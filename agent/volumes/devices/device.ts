// The state machine of one synchronous volume on this node. Its files are in an ext4 *image*, which DRBD
// replicates from the owner to a *mirror*. devices.ts passes it the orders with `onOrder`, and calls
// `review`, which takes one step after another until the node matches them.
//
// This file has the steps that create, fill, grow and remove an image. link.ts has those that connect the
// owner and its mirror.
//
// D1. A frozen device blocks whatever reads its files, and only these steps thaw it. So no step, and nothing
//     else on the agent's event loop, waits for the files of a bound device.
// D2. An owner that is frozen and has lost the leader may have been replaced. It pauses its replicas, which
//     ends their stale reads, until the device thaws. A shutdown cannot wait for that, and closes the device.
// D3. Writes do not stall when only the mirror's disk has failed, so the agent freezes that owner itself.
//     Unless the owner drops flushes, it first asks the leader to let it continue alone, and freezes only if
//     the response is late (K3 of drbd.ts).
// D4. A mirror that was cut off from the leader for long reports that for a while afterwards. Its owner may
//     have been cut off, too, and is then about to return.
// D5. While its place hangs, a device stays as it is, and so does its reported phase. The pool may only be
//     slow.
// D6. An image from the losing side of a takeover is set aside whatever the orders say. That side may have
//     written to it under the same id.

import { messageOf } from '../../../src/lib/errors.ts';
import type { Log } from '../../../src/lib/log.ts';
import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { Progress } from '../../../src/model/volumes/status-schema.ts';
import { readDiskSpaceSync } from '../../../src/platform/fs/disk-space.ts';
import { removeTree } from '../../../src/platform/fs/remove-tree.ts';
import type { DeviceOrder, DeviceReport } from '../../../src/protocol/agent/device-orders.ts';
import { unlessUnreadable } from '../directories.ts';
import type { Work } from '../replication/jobs.ts';
import { VolumeFiles, type VolumeFilesHost } from './contents.ts';
import { goAlone } from './drbd.ts';
import { Image, roundedSize } from './image.ts';
import { isBound, isInLink, mirrorStep, ownerStep } from './link.ts';
import { Linker } from './linker.ts';
import type { Passage } from './tunnel.ts';

const retryMs = 2_000;
/** For work that the services do not wait for. */
const slowRetryMs = 60_000;
/**
 * How long a device must be frozen (D2), or a node cut off (D4), before that counts. A new agent needs a
 * moment to get its lease.
 */
const graceMs = 5_000;
/**
 * How long a mirror reports that it was cut off (D4). An agent makes several attempts to connect in this
 * time.
 */
const returnMs = 10_000;
/** How long an owner waits for the leader's permission to continue alone, before it freezes (D3). */
const releaseMs = 2_000;

export interface DeviceHost extends VolumeFilesHost {
  readonly nodeId: string;
  readonly memory: string;
  readonly isUsed: (name: string) => boolean;
  /** Whether the volume is held back, or its disk does not work. */
  readonly isUnusable: (uid: string) => boolean;
  /** Whether the volume's place does not respond (D5). */
  readonly hangs: (uid: string) => boolean;
  /** Whether its directory is about to get the epoch of the orders. */
  readonly isAccepted: (uid: string) => boolean;
  /** Whether the image is from the losing side of a takeover (D6). */
  readonly isAbandoned: (uid: string) => boolean;
  readonly isCutOff: () => boolean;
  /** Kills the replicas on a device, and returns whether any still runs or starts. */
  readonly evict: (name: string) => boolean;
  /** Pauses or resumes the replicas of a volume (D2). Idempotent. */
  readonly setPaused: (name: string, isPaused: boolean) => void;
  readonly updateTunnel: () => Promise<void>;
  readonly onChange: () => void;
  readonly log: Log;
}

type Phase = DeviceReport['phase'];
type Step = readonly [name: string, run: () => Promise<unknown> | void];

/**
 * Returns a function that takes samples of a condition, and says whether it has been true for more than
 * `durationMs`.
 */
function createDurationCheck(durationMs: number): (holds: boolean) => boolean {
  let sinceMs: number | undefined;
  return (holds) => {
    sinceMs = holds ? (sinceMs ?? performance.now()) : undefined;
    return performance.now() - (sinceMs ?? Infinity) > durationMs;
  };
}

export class Device {
  readonly volume: VolumeId;
  readonly image: Image;
  /** The errors of the last step, and of the last work in the background. */
  readonly problems: { step?: string | undefined; background?: string | undefined } = {};
  progress: Omit<Progress, 'id'> | undefined;
  /** The files are moving into or out of the image, so nothing may start on them. */
  isSwitching = false;
  isShuttingDown = false;
  readonly #host: DeviceHost;
  readonly #files: VolumeFiles;
  readonly #linker: Linker;
  #order: DeviceOrder | undefined;
  #status: Pick<DeviceReport, 'phase' | 'link'> = { phase: 'idle' };
  /** Where the files have been copied in advance, while the services ran. */
  #drafted: DeviceReport['drafted'];
  /** Aborts the copies in flight when the order gets another epoch or size. */
  #orderChanged = new AbortController();
  #running: Promise<void> | undefined;
  #background: Promise<void> | undefined;
  readonly #retryAtMs = { step: 0, background: 0 };
  readonly #hasLasted = {
    frozen: createDurationCheck(graceMs),
    cutOff: createDurationCheck(graceMs),
    unmirrored: createDurationCheck(releaseMs),
  };
  /** Whether the replicas are paused because the device is frozen (D2). */
  #isPaused = false;
  /** When this node was last cut off for longer than `graceMs` (D4). */
  #cutOffAtMs = -Infinity;
  #isEnded = false;

  constructor(volume: VolumeId, host: DeviceHost) {
    const { name, uid } = volume;
    this.volume = { name, uid };
    this.#host = host;
    this.image = new Image({
      uid,
      memory: host.memory,
      directory: () => host.layout.pathOf('devices', uid),
      evict: () => host.evict(name),
    });
    this.#linker = new Linker(this.image, { ...host, create: () => this.#create() });
    this.#files = new VolumeFiles(this.volume, this.image, host);
  }

  onOrder(order: DeviceOrder | undefined): void {
    const last = this.#order;
    this.#order = order;
    if (order?.device?.link !== last?.device?.link) this.#retryAtMs.step = 0;
    if (order?.epoch === last?.epoch && order?.sizeBytes === last?.sizeBytes) return;
    this.#orderChanged.abort();
    this.#orderChanged = new AbortController();
    this.#drafted = this.problems.background = undefined;
    Object.assign(this.#retryAtMs, { step: 0, background: 0 });
  }

  review(): void {
    const { isFrozen } = this.image;
    const isCutOff = this.#host.isCutOff();
    if (this.#hasLasted.cutOff(isCutOff)) this.#cutOffAtMs = performance.now();
    this.#isPaused = this.#hasLasted.frozen(isFrozen) && (isCutOff || this.#isPaused);
    this.#host.setPaused(this.volume.name, this.#isPaused);
    if (performance.now() < this.#retryAtMs.step) return;
    this.#running ??= this.#runSteps().finally(() => (this.#running = undefined));
  }

  /** Takes no further step. */
  async end(): Promise<void> {
    this.#isEnded = true;
    this.#orderChanged.abort();
    await this.#running;
    this.#linker.reviewDoorbell(undefined);
  }

  /** Whether this node has neither a role for the volume nor an image of it. */
  get isGone(): boolean {
    const { owner, device, sizeBytes } = this.#order ?? {};
    const hasRole =
      owner === this.#host.nodeId
        ? (device ?? sizeBytes) !== undefined
        : device?.mirror === this.#host.nodeId;
    return !hasRole && (this.image.record ?? this.image.kernel) === undefined;
  }

  report(): DeviceReport {
    const { record, kernel } = this.image;
    const isWhole =
      record?.isWhole === true &&
      kernel?.disk === 'good' &&
      !kernel.isPrimary &&
      !this.#host.isUnusable(this.volume.uid);
    const checked = record?.link === (this.#status.link ?? record?.link) ? record : undefined;
    return {
      ...this.volume,
      ...this.#status,
      ...(checked?.isWriteThrough === true && { isWriteThrough: true }),
      ...(checked?.weakness !== undefined && { weakness: checked.weakness }),
      isSuspect: record?.isSuspect === true,
      ...(performance.now() - this.#cutOffAtMs < returnMs && { wasCutOff: true }),
      ...(isWhole && { whole: record.id }),
      ...(record?.isWhole === false && record.isComplete && { spoiledIn: record.link }),
      ...(record?.aloneIn !== undefined && { aloneIn: record.aloneIn }),
      ...(this.#drafted !== undefined && { drafted: this.#drafted }),
      capacityBytes: record?.sizeBytes ?? 0,
      ...(kernel?.isPrimary === true &&
        this.#files.isMounted && { usedPercent: usedPercentOf(this.image.pathOf('root')) }),
    };
  }

  get passage(): Passage | undefined {
    return this.#order && this.#linker.passageOf(this.#order);
  }

  async remove(): Promise<void> {
    await this.image.close();
    this.#host.setPaused(this.volume.name, false);
    const removal = this.#host.layout.discard(this.image.pathOf(''));
    this.image.forget();
    this.#drafted = undefined;
    await removal;
  }

  async #runSteps(): Promise<void> {
    const { log, onChange } = this.#host;
    let link: number | undefined;
    try {
      while (!this.#isEnded) {
        link = this.#order?.device?.link;
        this.#linker.reviewDoorbell(this.#order);
        const next = this.#nextStep();
        if (next === undefined) return;
        if (typeof next === 'string') return this.#settle({ phase: next, link }, undefined);
        log({ volume: this.volume.name, step: next[0], link }, 'synchronous volume');
        await next[1]();
        onChange();
      }
    } catch (error) {
      log({ volume: this.volume.name, error: messageOf(error) }, 'failed to update a synchronous volume');
      const isOptional =
        this.#order?.device === undefined && !this.#host.directories.isOnDevice(this.volume.name);
      this.#retryAtMs.step = performance.now() + (isOptional ? slowRetryMs : retryMs);
      this.#settle({ phase: 'failed', link }, messageOf(error));
    }
  }

  #settle(status: Pick<DeviceReport, 'phase' | 'link'>, problem: string | undefined): void {
    const isChanged =
      status.phase !== this.#status.phase ||
      status.link !== this.#status.link ||
      problem !== this.problems.step;
    [this.#status, this.problems.step] = [status, problem];
    if (this.#background === undefined) this.progress = undefined;
    if (isChanged) this.#host.onChange();
  }

  /** Returns the next step, or else the phase to report. Undefined leaves all as it is. */
  #nextStep(): Step | Phase | undefined {
    const { nodeId, directories, isUnusable } = this.#host;
    const { name, uid } = this.volume;
    const [order, { kernel }] = [this.#order, this.image];
    const close: Step = ['close', () => this.image.close()];
    if (this.#isPaused && this.isShuttingDown && kernel !== undefined) return close; // D2
    if (this.#host.hangs(uid)) return undefined; // D5
    if (this.image.isHalfOpen) return close;
    const isAbandoned = this.#host.isAbandoned(uid);
    if (order === undefined && !isAbandoned) return 'idle';
    if (isUnusable(uid)) {
      if (kernel?.disk === 'failed' && this.image.record?.isWhole === true && this.image.record.isComplete)
        return ['spoil', this.#linker.actions.spoil];
      if (kernel !== undefined) return close;
      if (this.image.record?.isWhole === true) this.image.forget(); // Its disk may be replaced.
      return 'failed';
    }
    const marker = unlessUnreadable(() => directories.markerOf(name));
    const hasFiles = directories.isOnDevice(name) && (marker?.uid ?? uid) === uid;
    if (order === undefined || isAbandoned) return this.#stepOfAbandoned(hasFiles);
    const epoch = marker?.uid === uid ? marker.epoch : 0;
    if (epoch > order.epoch) return 'idle';
    const isLost = order.owner === nodeId && order.device?.isCurrent === true && epoch < order.epoch;
    if (isLost) return kernel === undefined ? 'failed' : close;
    if (hasFiles) {
      if (epoch < order.epoch) return this.#stepOfFormerOwner(order);
      if (order.owner !== nodeId) return 'idle';
      return order.device === undefined ? this.#stepOutOfImage() : this.#stepOfOwner(order);
    }
    if (order.owner !== nodeId) return this.#stepOfMirror(order);
    return epoch === order.epoch ? this.#stepIntoImage(order) : 'idle';
  }

  /**
   * Sets an abandoned image aside (D6). `hasFiles`: it has the files of the volume's directory, which is set
   * aside once they are back in it.
   */
  #stepOfAbandoned(hasFiles: boolean): Step | Phase {
    const { record, kernel } = this.image;
    if (kernel !== undefined) return ['close', () => this.image.close()];
    if (record === undefined) return hasFiles ? ['create', () => this.#create()] : 'idle';
    if (!hasFiles) return ['remove', () => this.#removeOrKeep(record.isWhole)];
    if (this.#host.isUsed(this.volume.name)) return 'idle';
    return ['set aside', () => this.#leaveImage((work) => this.#files.salvage(work))];
  }

  #stepOfFormerOwner({ owner, device, promotes }: DeviceOrder): Step | Phase {
    const { nodeId, isUsed, isAccepted } = this.#host;
    const { record, kernel } = this.image;
    if (kernel !== undefined) return ['close', () => this.image.close()];
    if (isUsed(this.volume.name) || isAccepted(this.volume.uid)) return 'idle';
    if (record === undefined) return ['create', () => this.#create()];
    if (record.id !== undefined && record.id === (owner === nodeId ? promotes : device?.id))
      return ['yield', () => this.#files.dropDirectory()];
    return ['set aside', () => this.#leaveImage((work) => this.#files.salvage(work))];
  }

  #stepOutOfImage(): Step | Phase {
    const { kernel, record } = this.image;
    this.#drafted = 'device';
    if (kernel !== undefined && (kernel.isFrozen || kernel.connection !== 'none'))
      return ['release', () => goAlone(this.image.minor)];
    if (record?.isWhole !== true) return 'failed';
    if (this.#host.isUsed(this.volume.name)) return 'idle';
    return ['copy out', () => this.#leaveImage((work) => this.#files.copyOut(true, work))];
  }

  #stepIntoImage(order: DeviceOrder): Step | Phase {
    const { device, sizeBytes } = order;
    if (this.#drafted !== 'device' && this.image.record !== undefined)
      return ['remove', () => this.#retire(order)];
    if (sizeBytes === undefined) {
      this.#drafted = 'directory';
      return 'idle';
    }
    if (this.#drafted !== 'device') return ['draft', () => this.#draft(roundedSize(sizeBytes))];
    if (device === undefined || this.#host.isUsed(this.volume.name)) return 'idle';
    const enter = async (work: Work): Promise<void> => {
      await this.#files.copyIn(true, work);
      work.signal.throwIfAborted();
      this.image.update({ id: device.id, epoch: order.epoch, isWhole: true });
      await this.#files.useImage();
    };
    return ['copy in', () => this.#whileSwitching(enter)];
  }

  #stepOfOwner(order: DeviceOrder): Step | Phase {
    const { image } = this;
    const facts = this.#linker.factsOf(order);
    const step = ownerStep(facts);
    const { record, kernel } = image;
    const wouldFreeze = 'action' in step && step.action === 'freeze';
    const mayFreeze =
      this.#hasLasted.unmirrored(wouldFreeze) || this.#linker.dropsFlushes || this.#host.isCutOff();
    const hasGrown =
      record !== undefined && this.#background === undefined && image.reservedBytes > record.sizeBytes;
    if (kernel?.isPrimary === true && kernel.disk === 'good' && record?.isWhole === true) {
      if (this.#files.isReadOnly) return ['close', () => image.close()]; // The next mount repairs it.
      if (isInLink(facts) && !isBound(facts) && !kernel.isFrozen) {
        if (!this.#files.isMounted) return ['mount', () => this.#files.mount()];
        if (kernel.connection === 'none' && image.sampleRequests() !== 'fine') return 'idle'; // K3 of drbd.ts
        if (hasGrown) return ['grow', () => goAlone(this.image.minor).then(() => image.grow())];
      }
      this.#prepareInBackground(order);
    }
    if ('phase' in step) {
      // The mirror reports write-through only after the binding if an agent or the cluster was upgraded in this link.
      if (step.phase === 'complete')
        this.#linker
          .dropFlushes(order)
          .catch((error: unknown) => (this.problems.background = messageOf(error)));
      const needsLink = hasGrown || !this.#files.isMounted;
      return step.phase === 'complete' && needsLink ? 'broken' : step.phase;
    }
    if (wouldFreeze && !mayFreeze) {
      const isRecorded = record?.aloneIn === record?.link;
      return isRecorded ? 'broken' : ['record', () => this.#linker.recordAlone()]; // D3
    }
    return [step.action, () => this.#linker.actions[step.action](order)];
  }

  #stepOfMirror(order: DeviceOrder): Step | Phase {
    const { record, kernel } = this.image;
    const { device, peer, isUnneeded } = order;
    const isReplaced =
      peer !== undefined && record !== undefined && record.id !== device?.id && record.sizeBytes > 0;
    if (record !== undefined && (isUnneeded === true || isReplaced))
      return ['remove', () => this.#retire(order)];
    if (device === undefined) return 'idle';
    const facts = this.#linker.factsOf(order);
    const isTooSmall =
      kernel !== undefined &&
      isInLink(facts) &&
      !isBound(facts) &&
      (peer?.sizeBytes ?? 0) > (record?.sizeBytes ?? 0);
    const step = isTooSmall ? ({ action: 'close' } as const) : mirrorStep(facts);
    return 'phase' in step ? step.phase : [step.action, () => this.#linker.actions[step.action](order)];
  }

  #create(): Promise<void> {
    const { layout } = this.#host;
    const { name, uid } = this.volume;
    const { sites } = layout;
    // The default place has a link to a directory on a named disk.
    const site = sites.having(name) === undefined ? sites.named(this.#order?.disk) : sites.ofName(name);
    return this.image.create(layout.prepare('devices', uid, site), name);
  }

  async #draft(sizeBytes: number): Promise<void> {
    const work = this.#work();
    try {
      await this.#create();
      await this.image.reserve(sizeBytes);
      await this.image.format();
      await this.#files.copyIn(false, work);
      work.signal.throwIfAborted();
      this.#drafted = 'device';
    } catch (error) {
      await this.remove();
      if (!work.signal.aborted) throw error;
    }
  }

  /**
   * Reserves the space for a larger size, or copies the files out for the end of `sync`, while the steps go
   * on (D1).
   */
  #prepareInBackground({ sizeBytes }: DeviceOrder): void {
    const isDue =
      sizeBytes === undefined
        ? this.#drafted !== 'directory'
        : roundedSize(sizeBytes) > this.image.reservedBytes;
    if (
      !isDue ||
      this.#background !== undefined ||
      performance.now() < this.#retryAtMs.background ||
      !this.#files.isMounted
    )
      return;
    const work = this.#work();
    const prepare = async (): Promise<void> => {
      try {
        await (sizeBytes === undefined
          ? this.#files.copyOut(false, work)
          : this.image.reserve(roundedSize(sizeBytes)));
        if (sizeBytes === undefined && !work.signal.aborted) this.#drafted = 'directory';
        this.problems.background = undefined;
      } catch (error) {
        if (work.signal.aborted) return;
        this.problems.background = messageOf(error);
        this.#retryAtMs.background = performance.now() + slowRetryMs;
        await removeTree(this.image.pathOf('plain')).catch(() => {});
      }
    };
    this.#background = prepare().finally(() => {
      this.#background = this.progress = undefined;
      this.#host.onChange();
    });
  }

  #leaveImage(copy: (work: Work) => Promise<void>): Promise<void> {
    return this.#whileSwitching(async (work) => {
      await this.#background;
      await copy(work);
      await this.image.close();
      await this.#files.useDirectory();
      await this.remove();
    });
  }

  async #whileSwitching(run: (work: Work) => Promise<void>): Promise<void> {
    this.isSwitching = true;
    try {
      await run(this.#work());
      this.#drafted = undefined;
    } finally {
      this.isSwitching = false;
    }
  }

  /**
   * Removes an image that is not in use. One that may have the last writes before a restore or a failover
   * becomes kept data.
   */
  #retire({ device, epoch }: DeviceOrder): Promise<void> {
    const { record } = this.image;
    return this.#removeOrKeep(
      record?.isWhole === true && record.id !== device?.id && record.epoch < (device?.keepsBefore ?? epoch),
    );
  }

  async #removeOrKeep(isKept: boolean): Promise<void> {
    if (isKept) await this.#files.setAside(this.#work());
    await this.remove();
  }

  #work(): Work {
    const onProgress: Work['onProgress'] = (progress) => {
      this.progress = { ...progress, activity: 'switching sync' };
      this.#host.onChange();
    };
    return { signal: this.#orderChanged.signal, onProgress };
  }
}

/** Of its space or its inodes. The kernel has both in memory. */
function usedPercentOf(root: string): number {
  const { sizeBytes, freeBytes, inodes, freeInodes } = readDiskSpaceSync(root);
  return Math.floor(100 * Math.max(1 - freeBytes / sizeBytes, 1 - freeInodes / inodes));
}
