// Runs all synchronous volumes of this node: a `Device` for each, and the tunnel that they share. It polls
// the kernel, which announces no changes. The reconciler loads this file once the node has such a volume
// (../orders/synchronous.ts).

import { dirname } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { mebibytes } from '../../../src/model/quantity.ts';
import type { VolumeClaim } from '../../../src/model/services/volume-schema.ts';
import type { DeviceOrder } from '../../../src/protocol/agent/device-orders.ts';
import type { VolumeState } from '../../../src/protocol/agent/volume-orders.ts';
import type { Staging } from '../orders/extension.ts';
import { Device, type DeviceHost } from './device.ts';
import { closeLoopback } from './drbd.ts';
import { assertSpace } from './image.ts';
import { lostRequestProblem } from './lost-requests.ts';
import { readImageRecord } from './record.ts';
import { script, tool } from './tools.ts';
import { Tunnel, type TunnelConfig } from './tunnel.ts';

/** Adds to the stall after the loss of a mirror. It reads one file in /proc for each volume. */
const pollMs = 200;
/** Without a change in the kernel, the devices are reviewed after this many polls. */
const slowPolls = 10;
const firewallPolls = 50;
/** The journal and the tables of ext4 take about this share of an image. */
const overheadShare = 0.05;

export interface DevicesHost extends Omit<DeviceHost, 'updateTunnel'> {
  readonly identity: () => Pick<TunnelConfig, 'credentials' | 'members' | 'insecure' | 'directory'>;
}

export class Devices {
  readonly #host: DevicesHost;
  readonly #tunnel: Tunnel;
  /** By uid. */
  readonly #devices = new Map<string, Device>();
  #orders: readonly DeviceOrder[] = [];
  #timer: NodeJS.Timeout | undefined;
  readonly #seen = { polls: 0, kernel: '', reports: '' };
  #isClosed = false;

  constructor(host: DevicesHost) {
    this.#host = host;
    this.#tunnel = new Tunnel(host.memory, host.onChange, () => ({
      ...host.identity(),
      passages: this.#all.flatMap(({ passage }) => passage ?? []),
      listens: this.#orders.some(({ device }) => device?.mirror === host.nodeId),
    }));
  }

  get #all(): readonly Device[] {
    return [...this.#devices.values()];
  }

  /** `orders`: only those that this agent has got from a leader. Saved ones may be of an earlier link. */
  review(orders = this.#orders): void {
    if (this.#isClosed) return;
    const { layout } = this.#host;
    this.#orders = orders;
    const stored = layout.entriesOf('devices').flatMap((uid) => {
      const record = this.#devices.has(uid) ? undefined : readImageRecord(layout.pathOf('devices', uid));
      return record === undefined ? [] : { name: record.name, uid };
    });
    for (const volume of [...orders, ...stored])
      if (!this.#devices.has(volume.uid))
        this.#devices.set(
          volume.uid,
          new Device(volume, { ...this.#host, updateTunnel: () => this.#tunnel.update() }),
        );
    for (const [uid, device] of this.#devices) {
      const order = orders.find((one) => one.uid === uid);
      device.onOrder(order);
      device.review();
      if (order === undefined && device.isGone) this.#devices.delete(uid);
    }
    this.#tunnel.review();
    if (this.#all.some(({ isGone }) => !isGone)) this.#timer ??= setTimeout(() => this.#poll(), pollMs);
  }

  state(): Pick<VolumeState, 'devices' | 'warnings' | 'progress'> {
    const { port, problems } = this.#tunnel.status;
    const devices = this.#all.filter(({ isGone }) => !isGone);
    const lead = `${this.#host.nodeId} cannot update its synchronous device`;
    return {
      devices: devices.map((device) => Object.assign(device.report(), port !== undefined && { port })),
      warnings: devices.flatMap(({ volume: { uid }, problems: { step, background }, passage, image }) =>
        [
          image.sampleRequests() === 'lost' ? lostRequestProblem : step,
          background,
          problems[passage?.key ?? ''],
        ].flatMap((problem) => (problem === undefined ? [] : { uid, message: `${lead}: ${problem}` })),
      ),
      progress: devices.flatMap(({ volume: { uid }, progress }) =>
        progress === undefined ? [] : Object.assign({ uid }, progress),
      ),
    };
  }

  /** Returns why the owner cannot serve the files in its image, unless waiting would solve that. */
  failureOf(uid: string, isMounted: boolean): string | undefined {
    const device = this.#devices.get(uid);
    if (device === undefined || device.isSwitching) return undefined;
    if (device.image.record?.isWhole !== true)
      return `${device.image.pathOf('image')} is missing, or has had I/O errors`;
    return isMounted ? undefined : device.problems.step;
  }

  /** Whether a start would wait for the files, or see them go away. */
  isBusy({ uid, isSync }: VolumeClaim): boolean {
    const device = this.#devices.get(uid);
    const kernel = device?.image.kernel;
    return device?.isSwitching === true || (isSync === true && (kernel?.disk !== 'good' || kernel.isFrozen));
  }

  /** Fails a restore or an import while that still changes nothing. */
  async assertFits({ volume, data }: Staging): Promise<void> {
    const { sizeBytes } = this.#orders.find(({ uid }) => uid === volume.uid) ?? {};
    if (sizeBytes === undefined) return;
    const bytes = Number.parseInt(await tool('du', '-sB1', dirname(data)), 10);
    if (bytes > sizeBytes * (1 - overheadShare))
      throw new Error(`its ${mebibytes(bytes)} do not fit the volume: raise its \`size\` first`);
    // The files that it replaces are copied out of their image, which then makes room for the new one.
    const { usedPercent = 100 } = this.#devices.get(volume.uid)?.report() ?? {};
    assertSpace(dirname(data), (sizeBytes * usedPercent) / 100);
  }

  /** Removes the device and the image of a deleted volume. */
  async remove(uid: string): Promise<void> {
    const device = this.#devices.get(uid);
    await device?.end();
    await device?.remove();
    this.#devices.delete(uid);
  }

  /** Call it before the services are stopped, which a frozen device would prevent (D2 of device.ts). */
  beginShutdown(): void {
    for (const device of this.#all) device.isShuttingDown = true;
  }

  /**
   * After the services have ended. The mirror gets their unsynced writes, too, unless D2 of device.ts closes
   * the device first.
   */
  async shutDown(): Promise<void> {
    const onError = (error: unknown): void =>
      this.#host.log({ error: messageOf(error) }, 'failed to close a synchronous volume');
    await Promise.all(this.#all.map((device) => flushAndClose(device).catch(onError)));
    this.close();
    this.#orders = []; // The tunnel then exits.
    await this.#tunnel.update().catch(onError);
  }

  /** Stops managing the devices. They and the tunnel keep running for the next agent. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    for (const device of this.#all) void device.end();
  }

  #poll(): void {
    const seen = this.#seen;
    const kernel = JSON.stringify(this.#all.map(({ image }) => image.kernel));
    const isDue = kernel !== seen.kernel || ++seen.polls % slowPolls === 0;
    seen.kernel = kernel;
    this.#timer = isDue ? undefined : setTimeout(() => this.#poll(), pollMs);
    if (!isDue) return;
    // A reload of the firewall removes the rule. The next connection reports a failure.
    if (seen.polls % firewallPolls === 0 && this.#all.some(({ passage }) => passage !== undefined))
      script(closeLoopback).catch(() => {});
    try {
      this.review();
      const reports = JSON.stringify(this.state());
      if (reports !== seen.reports) this.#host.onChange();
      seen.reports = reports;
    } catch {
      this.#host.onChange(); // That review logs the error, and is repeated.
    }
  }
}

async function flushAndClose(device: Device): Promise<void> {
  if (device.image.sampleRequests() === 'lost') throw new Error(lostRequestProblem); // `sync` might never end.
  if (device.image.kernel?.isPrimary === true) await tool('sync', '-f', device.image.pathOf('root'));
  await device.end();
  await device.image.close();
}
