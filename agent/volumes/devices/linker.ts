// Carries out the steps of a link (link.ts) on an image and the tunnel.

import * as fs from 'node:fs';
import { present } from '../../../src/lib/assert.ts';
import type { DeviceOrder } from '../../../src/protocol/agent/device-orders.ts';
import { connectToTunnel, disconnect, freezeOnLoss, goAlone, loopbackOf } from './drbd.ts';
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
}

export class Linker {
  readonly #image: Image;
  readonly #host: LinkerHost;
  #isBinding = false;

  readonly actions = {
    open: () => this.#image.open(),
    close: () => this.#image.close(),
    disconnect: () => disconnect(this.#image.minor),
    spoil: () => this.#image.update({ isWhole: false, isSuspect: true }),
    freeze: () => tool('drbdsetup', 'suspend-io', this.#image.minor),
    release: (order) => goAlone(this.#image.minor).then(() => this.#enterLink(order)),
    promote: () => this.#image.promote(),
    connect: (order) => this.#connect(order),
    bind: () => this.#bind(),
    listen: (order) => this.#listen(order),
    confirm: () => this.#confirm(),
  } satisfies Record<string, (order: DeviceOrder) => Promise<unknown> | void>;

  constructor(image: Image, host: LinkerHost) {
    this.#image = image;
    this.#host = host;
  }

  factsOf({ device, peer }: DeviceOrder): LinkFacts {
    const { record, kernel } = this.#image;
    return { device: present(device, 'it is synchronous'), peer, record, kernel };
  }

  /** A complete link has none, so nothing connects it again. */
  passageOf(order: DeviceOrder): Passage | undefined {
    const { uid, owner, device, peer } = order;
    if (device === undefined || peer === undefined || this.#isBinding) return undefined;
    const facts = this.factsOf(order);
    if (facts.kernel === undefined || !isInLink(facts) || isBound(facts)) return undefined;
    const common = { key: `${uid} ${device.id} ${device.link}`, host: loopbackOf(this.#image.minor) };
    if (owner !== this.#host.nodeId) return { ...common, node: owner };
    const { address, port } = peer;
    return port === undefined ? undefined : { ...common, node: device.mirror ?? '', to: { address, port } };
  }

  #enterLink({ device, epoch }: DeviceOrder): void {
    const { id, link, pair } = present(device, 'it is synchronous');
    this.#image.update({ id, link, pair, epoch, isComplete: false });
  }

  async #connect({ megabytesPerSecond }: DeviceOrder): Promise<void> {
    const image = this.#image;
    if (image.kernel?.isPrimary === true && image.record?.isSuspect === true) {
      await tool('drbdsetup', 'invalidate-remote', image.minor);
      image.update({ isSuspect: false });
    }
    await this.#host.updateTunnel();
    await connectToTunnel(image.minor, megabytesPerSecond);
  }

  /** The connection that is there afterwards is the last one of this link, and its end freezes the device. */
  async #bind(): Promise<void> {
    this.#isBinding = true;
    try {
      await this.#host.updateTunnel();
      await freezeOnLoss(this.#image.minor);
      if (this.#image.kernel?.connection === 'equal') this.#image.update({ isComplete: true });
      else await goAlone(this.#image.minor);
    } finally {
      this.#isBinding = false;
    }
  }

  async #listen(order: DeviceOrder): Promise<void> {
    const image = this.#image;
    const facts = this.factsOf(order);
    const { sizeBytes } = present(order.peer, 'a mirror listens for its peer');
    if (sizeBytes > roundedSize(order.sizeBytes ?? Infinity))
      throw new Error('its image is larger than its `size`: raise that');
    if (image.record === undefined || !fs.existsSync(image.pathOf('root'))) await this.#host.create();
    await image.reserve(sizeBytes);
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
