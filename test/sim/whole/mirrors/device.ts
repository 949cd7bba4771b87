// A model of agent/volumes/devices/device.ts, around the agent's own decisions in link.ts. A step has parts, between which time passes
// and the agent may end.

import {
  isBound,
  isInLink,
  type LinkFacts,
  mirrorStep,
  ownerStep,
} from '../../../../agent/volumes/devices/link.ts';
import { present } from '../../../../src/lib/assert.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import type { VolumeId } from '../../../../src/model/services/volume-schema.ts';
import type { DeviceOrder, DeviceReport } from '../../../../src/protocol/agent/device-orders.ts';
import type { SimBox } from '../box.ts';
import type { Directory, Image, VolumeDisk } from '../volumes/disk.ts';
import { SimDrbd } from './drbd.ts';

type Step = (() => unknown)[];
type Phase = DeviceReport['phase'];

interface DeviceHost {
  readonly box: SimBox;
  readonly disk: VolumeDisk;
  readonly prng: Prng;
}

/** Lost with the agent. */
interface Memory extends Pick<DeviceReport, 'phase' | 'link' | 'drafted'> {
  step: Step;
  order?: DeviceOrder | undefined;
  /** The first order of this epoch and device. */
  first?: DeviceOrder | undefined;
  doorbell?: { readonly link: number; hasRung: boolean } | undefined;
}

export class SimDevice {
  kernel: SimDrbd | undefined;
  readonly #volume: VolumeId;
  readonly #host: DeviceHost;
  #memory: Memory = { phase: 'idle', step: [] };

  constructor({ name, uid }: VolumeId, host: DeviceHost) {
    this.#volume = { name, uid };
    this.#host = host;
  }

  get image(): Image | undefined {
    return this.#host.disk.images.get(this.#volume.uid);
  }

  get #directory(): Directory | undefined {
    return this.#host.disk.directories.get(this.#volume.uid);
  }

  get isReadable(): boolean {
    return this.kernel?.isPrimary === true && !this.kernel.isFrozen;
  }

  onOrder(order: DeviceOrder | undefined): void {
    const last = this.#memory.order;
    if (order?.epoch !== last?.epoch || order?.sizeBytes !== last?.sizeBytes)
      this.#memory.drafted = undefined;
    if (order?.epoch !== last?.epoch || order?.device?.id !== last?.device?.id) this.#memory.first = order;
    this.#memory.order = order;
  }

  /** As from a deposed leader. Returns what ends that, unless new orders have. */
  replayOrder(): () => void {
    const memory = this.#memory;
    const { order, first } = memory;
    if (order === first) return () => {};
    memory.order = first;
    return () => void (memory.order === first && (memory.order = order));
  }

  onAgentEnd(): void {
    this.#memory = { phase: 'idle', step: [] };
  }

  losePower(): void {
    this.kernel = undefined;
    if (this.image !== undefined) this.image.rows = this.image.flushed;
  }

  report(): DeviceReport | undefined {
    const { image, kernel } = this;
    const { order, phase, link, drafted } = this.#memory;
    const { name } = this.#host.box;
    const hasRole =
      order?.owner === name
        ? (order.device ?? order.sizeBytes) !== undefined
        : order?.device?.mirror === name;
    if (!hasRole && image === undefined) return undefined;
    const whole = image?.isWhole && kernel?.disk === 'good' && !kernel.isPrimary ? image.id : undefined;
    return {
      ...this.#volume,
      phase,
      link,
      drafted,
      whole,
      ...(image?.isWriteThrough && { isWriteThrough: true }),
      capacityBytes: 64 * 1024 ** 2,
      port: 7_172,
    };
  }

  /** Runs one part of a step. */
  advance(): void {
    const memory = this.#memory;
    if (memory.step.length === 0) {
      const { order, doorbell } = memory;
      if (order?.peer === undefined || order.device?.link !== doorbell?.link || this.kernel === undefined)
        memory.doorbell = undefined;
      else if (doorbell !== undefined && this.kernel.isCalled) doorbell.hasRung = true;
      this.#updateTunnel();
      const next = this.#next();
      if (typeof next === 'string') Object.assign(memory, { phase: next, link: memory.order?.device?.link });
      else memory.step = next;
    }
    memory.step.shift()?.();
  }

  #facts(): LinkFacts | undefined {
    const { device, peer } = this.#memory.order ?? {};
    return (
      device && { device, peer, record: this.image, kernel: this.kernel, doorbell: this.#memory.doorbell }
    );
  }

  #updateTunnel(): void {
    const facts = this.#facts();
    const isOpen =
      facts?.peer !== undefined && (isInLink(facts) || facts.doorbell !== undefined) && !isBound(facts);
    this.#set({ passage: isOpen ? `${facts.device.id} ${facts.device.link}` : undefined });
  }

  #next(): Step | Phase {
    const [{ order }, directory] = [this.#memory, this.#directory];
    if (order === undefined) return 'idle';
    const isOwner = order.owner === this.#host.box.name;
    if (directory?.device !== undefined && directory.epoch < order.epoch)
      return this.#stepOfFormerOwner(isOwner ? order.promotes : order.device?.id);
    if (!isOwner) return this.#stepOfMirror(order);
    if (directory?.epoch !== order.epoch) return 'idle';
    this.#memory.drafted = order.sizeBytes === undefined ? 'directory' : 'device';
    if (directory.device === undefined) return this.#stepIntoImage(order, directory);
    if (order.device !== undefined) return this.#stepInLink(order, ownerStep);
    return [() => this.#goAlone(), () => this.#host.box.programs.size === 0 && this.#leaveImage()];
  }

  #stepOfFormerOwner(continued: string | undefined): Step {
    if (this.kernel !== undefined) return [() => this.#close()];
    if (this.image?.id !== continued) return [() => this.#leaveImage()];
    return [() => this.#host.disk.directories.delete(this.#volume.uid)];
  }

  #stepIntoImage(order: DeviceOrder, directory: Directory): Step | Phase {
    const { device, epoch, sizeBytes } = order;
    if (this.image !== undefined) return [() => this.#retire(order)];
    if (sizeBytes === undefined || device === undefined || this.#host.box.programs.size > 0) return 'idle';
    const rows = [...directory.rows];
    this.#update({ id: device.id, epoch, rows, flushed: rows, isWhole: true, isConsistent: true });
    directory.device = 'unreadable';
    return [];
  }

  #stepOfMirror(order: DeviceOrder): Step | Phase {
    const { device, peer, isUnneeded } = order;
    if (this.image !== undefined && (isUnneeded || (peer !== undefined && this.image.id !== device?.id)))
      return [() => this.#retire(order)];
    return device === undefined ? 'idle' : this.#stepInLink(order, mirrorStep);
  }

  #stepInLink({ epoch }: DeviceOrder, decide: typeof ownerStep | typeof mirrorStep): Step | Phase {
    const facts = present(this.#facts(), 'it is synchronous');
    const step = decide(facts);
    if ('phase' in step) return step.phase;
    const entered = { id: facts.device.id, link: facts.device.link, epoch, isComplete: false };
    const isEqual = (): boolean => this.kernel?.connection === 'equal';
    const writeThrough = (): void => this.#update({ isWriteThrough: true });
    const connect = (): void => this.#set({ connection: 'waiting' });
    return {
      open: [() => this.#open()],
      close: [() => this.#close()],
      disconnect: [() => this.kernel?.disconnect()],
      spoil: [() => this.#update({ isWhole: false })],
      freeze: [() => this.#set({ isFrozen: true })],
      release: [() => this.kernel?.disconnect(), () => this.#goAlone(), () => this.#update(entered)],
      promote: [() => this.#set({ isPrimary: this.kernel?.disk === 'good' })],
      writeThrough: [writeThrough],
      connect: [writeThrough, connect],
      bind: [
        () => this.#set({ passage: undefined }),
        () => this.#set({ hasFencing: true }),
        () => (isEqual() ? this.#update({ isComplete: true }) : this.#goAlone()),
      ],
      expect: [
        () => this.kernel ?? this.#open(),
        () => (this.#memory.doorbell = { link: facts.device.link, hasRung: false }),
      ],
      listen: [
        () => (this.#memory.doorbell = undefined),
        () => this.#close(),
        () => this.#update({ ...entered, isWhole: false }),
        () => this.#open(),
        writeThrough,
        connect,
      ],
      confirm: [() => this.#flush(), () => isEqual() && this.#update({ isComplete: true, isWhole: true })],
    }[step.action];
  }

  #set(change: Partial<SimDrbd>): void {
    Object.assign(this.kernel ?? {}, change);
  }

  /** Creates the image if there is none. */
  #update(change: Partial<Image>): void {
    const { name, uid } = this.#volume;
    const flags = { isRotten: false, isConsistent: false, isComplete: false, isWhole: false };
    const image: Image = this.image ?? { name, rows: [], flushed: [], epoch: 0, link: 0, ...flags };
    this.#host.disk.images.set(uid, Object.assign(image, change));
  }

  #open(): void {
    this.kernel = new SimDrbd(present(this.image, 'it exists'), this.#host.prng);
  }

  #flush(): void {
    if (this.image !== undefined) this.image.flushed = this.image.rows;
  }

  #goAlone(): void {
    this.kernel?.disconnect();
    this.#set({ hasFencing: false, isFrozen: false });
  }

  #close(): void {
    const { box } = this.#host;
    if (this.kernel?.isPrimary)
      for (const { assigned, handle } of box.programs.values()) box.signal(assigned, handle, 'SIGKILL');
    this.kernel = undefined;
    this.#flush();
  }

  #leaveImage(): void {
    this.#close();
    Object.assign(this.#directory ?? {}, { rows: [...(this.image?.rows ?? [])], device: undefined });
    this.#host.disk.images.delete(this.#volume.uid);
  }

  #retire({ uid, device, epoch }: DeviceOrder): void {
    const { image } = this;
    const { kept, images } = this.#host.disk;
    if (image?.isWhole && image.id !== device?.id && image.epoch < (device?.keepsBefore ?? epoch))
      kept.push({ ...image, uid });
    this.#close();
    images.delete(uid);
  }
}
