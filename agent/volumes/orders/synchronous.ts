// The reconciler's adapter for synchronous volumes (../devices/). It loads their code when the node gets its
// first one, and implements the `DevicesHost` that this code needs.

import { join } from 'node:path';
import { messageOf } from '../../../src/lib/errors.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import type { VolumeClaim, VolumeEpoch } from '../../../src/model/services/volume-schema.ts';
import { mountsVolume } from '../../../src/model/services/volumes.ts';
import type { Members } from '../../../src/platform/pki/members.ts';
import type { DeviceOrder } from '../../../src/protocol/agent/device-orders.ts';
import type { ModuleHost } from '../../module.ts';
import { ownMountPoints } from '../../mounts/mount-points.ts';
import { hangs } from '../../shares/shares.ts';
import type { Devices, DevicesHost } from '../devices/devices.ts';
import type { Pausing } from '../pausing/pausing.ts';
import type { ExtensionState, Staging, VolumeExtension } from './extension.ts';
import type { VolumeParts } from './parts.ts';

interface Options extends ModuleHost, Pick<DevicesHost, 'isUsed' | 'run' | 'onChange'> {
  /** Like `isUsed`, but a converted path that shows the volume counts, too. */
  readonly isHeld: (name: string) => boolean;
  readonly pausing: Pausing;
  readonly members: () => Members | undefined;
}

export class Synchronous implements VolumeExtension {
  devices: Devices | undefined;
  orders: readonly DeviceOrder[] = [];
  readonly #parts: VolumeParts;
  readonly #options: Options;
  #loading: Promise<void> | undefined;

  constructor(parts: VolumeParts, options: Options) {
    this.#parts = parts;
    this.#options = options;
  }

  /** Whether the code is still being loaded, so that the state of the devices is unknown. */
  get isLoading(): boolean {
    return this.#loading !== undefined && this.devices === undefined;
  }

  review(): void {
    if (this.devices !== undefined) return this.devices.review(this.orders);
    if (this.orders.length + this.#parts.layout.entriesOf('devices').length === 0) return;
    const { onChange, log } = this.#options;
    this.#loading ??= import('../devices/devices.ts').then(
      ({ Devices }) => {
        this.devices = new Devices(this.#host());
        onChange();
      },
      (error: unknown) => log({ error: messageOf(error) }, 'cannot load the code of synchronous volumes'),
    );
  }

  /** The claim that a replica would get now. */
  claimOf({ name, uid, epoch }: VolumeEpoch): VolumeClaim {
    const isSync = this.orders.some((one) => one.uid === uid && one.device !== undefined);
    return { name, uid, epoch, ...(isSync && { isSync }) };
  }

  /** Whether the files are where the claim says, and can be used. */
  isReadyFor(claim: VolumeClaim): boolean {
    const { directories } = this.#parts;
    const isOnDevice = directories.isOnDevice(claim.name);
    if (isOnDevice !== (claim.isSync === true) || this.devices?.isBusy(claim) === true) return false;
    return (
      !isOnDevice || (this.devices !== undefined && ownMountPoints().has(directories.dataOf(claim.name)))
    );
  }

  async remove(uid: string): Promise<void> {
    this.orders = this.orders.filter((one) => one.uid !== uid);
    this.review();
    await this.#loading;
    this.review();
    await this.devices?.remove(uid);
  }

  async flush(uid: string, signal: AbortSignal): Promise<void> {
    const { flushImage } = await import('../devices/flush.ts');
    await flushImage(join(this.#parts.layout.pathOf('devices', uid), 'root'), signal);
  }

  stage(staging: Staging): Promise<void> | undefined {
    return this.devices?.assertFits(staging);
  }

  state(): ExtensionState {
    return this.devices?.state() ?? {};
  }

  close(): void {
    this.devices?.close();
  }

  /**
   * An image on a disk that hangs is not found. It is then on the disk of its volume, or on that of its
   * order.
   */
  #hangs(uid: string): boolean {
    const { place, layout } = this.#parts;
    const { sites } = layout;
    if (place.hangs()) return true;
    if (sites.having(join('.devices', uid)) !== undefined) return false;
    const ordered = sites.named(this.orders.find((one) => one.uid === uid)?.disk);
    return [sites.ofVolume(uid), ordered].some(({ root }) => hangs(root));
  }

  #host(): DevicesHost {
    const { place, disks, layout, directories, orders, ownership, faults, copier } = this.#parts;
    const { directory, credentials, members, insecure, lease, supervisor, isUsed, pausing, log } =
      this.#options;
    return {
      ...this.#options,
      isUsed: this.#options.isHeld,
      layout,
      directories,
      memory: `/run/orion-devices-${hash128(directory)}`,
      identity: () => ({ credentials: credentials.current, members: members(), insecure, directory }),
      isCutOff: () => lease.isOver,
      isAccepted: (uid) =>
        ownership.groupOf(uid) !== undefined && ownership.ordered(uid)?.origin?.kind === 'directory',
      isAbandoned: (uid) => orders.abandoned.includes(uid),
      hangs: (uid) => this.#hangs(uid),
      isUnusable: (uid) =>
        place.problem !== undefined ||
        disks.isFaulty(layout.sites.around(layout.pathOf('devices', uid))) ||
        faults.isHeldBack(uid),
      setPaused: (name, isPaused) => {
        if (!isPaused) return pausing.endDevicePause(name);
        pausing
          .beginDevicePause(name)
          .catch((error: unknown) =>
            log({ volume: name, error: messageOf(error) }, 'failed to pause replicas'),
          );
      },
      evict: (name) => {
        if (!directories.isOnDevice(name)) return false;
        for (const { assigned, process, runtime } of supervisor().running)
          if (mountsVolume(assigned.workload, name)) runtime.signal(assigned, process, 'SIGKILL');
        if (isUsed(name)) return true;
        copier.forget(); // It would take the empty mount point for the volume.
        return false;
      },
    };
  }
}
