// Carries out the steps of a link (link.ts) on an image and the tunnel.

import * as fs from 'node:fs';
import { present } from '../../../src/lib/assert.ts';
import type { DeviceOrder } from '../../../src/protocol/agent/device-orders.ts';
import { Doorbell } from './doorbell.ts';
import {
  connectToTunnel,
  disconnect,
  drain,
  dropFlushes,
  freezeOnLoss,
  goAlone,
  loopbackOf,
  passFlushes,
} from './drbd.ts';
import { type Image, roundedSize } from './image.ts';
import { isBound, isInLink, type LinkFacts } from './link.ts';
import { tool } from './tools.ts';
import type { Passage } from './tunnel.ts';

interface LinkerHost {
  readonly nodeId: string;
  /** Resolves when the tunnel admits exactly the present passages. */
  readonly updateTunnel: () => Promise<void>;
  /** Creates the directory of the image. */
  readonly create: () => Promise<void>;
  readonly onChange: () => void;
}

export class Linker {
  readonly #image: Image;
  readonly #host: LinkerHost;
  #isBinding = false;
  /** Since this agent has started: the last link in which it has dropped flushes. */
  #dropping:
    | { readonly link: number | undefined; readonly done: Promise<unknown>; isDone: boolean }
    | undefined;
  #waiting: { readonly link: number | undefined; readonly doorbell: Doorbell } | undefined;

  readonly actions = {
    open: () => this.#image.open(),
    close: () => this.#image.close(),
    disconnect: () => disconnect(this.#image.minor),
    spoil: () => this.#image.update({ isWhole: false, isSuspect: true }),
    writeThrough: () => this.#image.writeThrough(),
    freeze: () => tool('drbdsetup', 'suspend-io', this.#image.minor).then(() => this.recordAlone()),
    release: (order) => goAlone(this.#image.minor).then(() => this.#enterLink(order)),
    promote: () => this.#image.promote(),
    connect: (order) => this.#connect(order),
    bind: (order) => this.#bind(order),
    expect: (order) => this.#awaitOwner(order),
    listen: (order) => this.#listen(order),
    confirm: () => this.#confirm(),
  } satisfies Record<string, (order: DeviceOrder) => Promise<unknown> | void>;

  constructor(image: Image, host: LinkerHost) {
    this.#image = image;
    this.#host = host;
  }

  factsOf({ device, peer }: DeviceOrder): LinkFacts {
    const { record, kernel } = this.#image;
    return {
      device: present(device, 'it is synchronous'),
      peer,
      record,
      kernel,
      doorbell: this.#waiting?.doorbell,
    };
  }

  /**
   * Records that the owner has acknowledged writes without its mirror (M2 of src/model/volumes/mirrors.ts).
   * The mirror may be unable to record its own error, and would look current after a power cut of both nodes.
   */
  recordAlone(): void {
    this.#image.update({ aloneIn: this.#image.record?.link });
  }

  /** Whether the device drops flushes in the present link (K3 of drbd.ts). */
  get dropsFlushes(): boolean {
    return this.#dropping?.isDone === true && this.#dropping.link === this.#image.record?.link;
  }

  /**
   * For a connected owner. It does nothing unless both images are write-through. A bound one must not wait
   * for it (D1 of device.ts).
   */
  async dropFlushes({ peer }: DeviceOrder): Promise<void> {
    const { link, isWriteThrough } = this.#image.record ?? {};
    if (isWriteThrough !== true || peer?.isWriteThrough !== true) return;
    if (this.#dropping === undefined || this.#dropping.link !== link)
      this.#dropping = { link, done: dropFlushes(this.#image.minor), isDone: false };
    const dropping = this.#dropping;
    await dropping.done;
    dropping.isDone = true;
  }

  /** Stops waiting for the owner, unless `order` still announces it. */
  reviewDoorbell(order: DeviceOrder | undefined): void {
    const isDue = order?.peer !== undefined && order.device?.link === this.#waiting?.link;
    if (isDue && this.#image.kernel !== undefined) return;
    this.#waiting?.doorbell.close();
    this.#waiting = undefined;
  }

  /**
   * The connections that the tunnel must admit for this volume. A complete link has none, so that nothing
   * connects it again.
   */
  passageOf(order: DeviceOrder): Passage | undefined {
    const { uid, owner, device, peer } = order;
    if (device === undefined || peer === undefined || this.#isBinding) return undefined;
    const facts = this.factsOf(order);
    const isDue = isInLink(facts) || this.#waiting?.link === device.link;
    if (facts.kernel === undefined || !isDue || isBound(facts)) return undefined;
    const common = { key: `${uid} ${device.id} ${device.link}`, host: loopbackOf(this.#image.minor) };
    if (owner !== this.#host.nodeId) return { ...common, node: owner };
    const { address, port } = peer;
    return port === undefined ? undefined : { ...common, node: device.mirror ?? '', to: { address, port } };
  }

  #enterLink({ device, epoch }: DeviceOrder): void {
    const { id, link, pair } = present(device, 'it is synchronous');
    this.#image.update({
      id,
      link,
      pair,
      epoch,
      isComplete: false,
      isWriteThrough: undefined,
      weakness: undefined,
    });
  }

  async #connect({ megabytesPerSecond }: DeviceOrder): Promise<void> {
    const image = this.#image;
    if (image.kernel?.isPrimary === true && image.record?.isSuspect === true) {
      await tool('drbdsetup', 'invalidate-remote', image.minor);
      image.update({ isSuspect: false });
    }
    // First, since the image may turn out to be write-through no longer.
    await passFlushes(image.minor);
    this.#dropping = undefined;
    await image.writeThrough();
    await this.#host.updateTunnel();
    await connectToTunnel(image.minor, megabytesPerSecond);
  }

  /**
   * Binds the owner to the link. The connection that exists afterwards is the last one of this link, and its
   * end freezes the device.
   */
  async #bind(order: DeviceOrder): Promise<void> {
    this.#isBinding = true;
    try {
      await this.#host.updateTunnel();
      await this.dropFlushes(order);
      if (this.dropsFlushes) await drain(this.#image.minor);
      await freezeOnLoss(this.#image.minor);
      if (this.#image.kernel?.connection === 'equal') this.#image.update({ isComplete: true });
      else await goAlone(this.#image.minor);
    } finally {
      this.#isBinding = false;
    }
  }

  /** Makes the mirror's image as large as the owner's, and returns that size. */
  async #reserveSpace(order: DeviceOrder): Promise<number> {
    const image = this.#image;
    const { sizeBytes } = present(order.peer, 'a mirror listens for its peer');
    if (sizeBytes > roundedSize(order.sizeBytes ?? Infinity))
      throw new Error('its image is larger than its `size`: raise that');
    if (image.record === undefined || !fs.existsSync(image.pathOf('root'))) await this.#host.create();
    await image.reserve(sizeBytes);
    return sizeBytes;
  }

  async #awaitOwner(order: DeviceOrder): Promise<void> {
    const image = this.#image;
    await this.#reserveSpace(order);
    // An image that cannot be opened is of no use to a failover, and the resync replaces its metadata.
    if (image.kernel === undefined) await image.open().catch(this.actions.spoil);
    if (image.kernel?.disk !== 'good') return;
    const doorbell = new Doorbell(this.#host.onChange);
    await doorbell.listen(image.minor);
    this.#waiting = { link: order.device?.link, doorbell };
    await this.#host.updateTunnel();
  }

  async #listen(order: DeviceOrder): Promise<void> {
    const image = this.#image;
    const facts = this.factsOf(order);
    this.reviewDoorbell(undefined);
    const sizeBytes = await this.#reserveSpace(order);
    await image.close();
    const { id, pair, isSuspect, isOpen } = present(image.record, 'it was created');
    // A second attempt in one link may follow a handshake in which DRBD has found the images unrelated.
    const isNew =
      isSuspect || isOpen || id !== facts.device.id || pair !== facts.device.pair || isInLink(facts);
    image.update({ isWhole: false, isSuspect: isNew, sizeBytes });
    this.#enterLink(order);
    await image.open(isNew);
    await this.#connect(order);
  }

  async #confirm(): Promise<void> {
    await this.#image.flush();
    if (this.#image.kernel?.connection === 'equal') this.#image.update({ isComplete: true, isWhole: true });
  }
}
