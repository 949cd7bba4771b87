// Checks that a push reads the volume's own, latest data: its directories were not unmounted or replaced, and
// no holder has newer writes (copier/lineage.ts). owning.ts gets one `LineageCheck` for each volume of a
// push, and the agent learns the results from `state`.

import { OrionError } from '../../../src/lib/errors.ts';
import type { VolumeEpoch, VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { Witness } from '../../../src/protocol/agent/volume-orders.ts';
import { ownMountPoints } from '../../mounts/mount-points.ts';
import type { Ancestry } from '../copier/ancestry.ts';
import { LineageCheck, LineageFile } from '../copier/lineage.ts';
import type { VolumeDirectories } from '../directories.ts';
import type { VolumeLayout } from '../layout.ts';
import { stampOf, observeDirectories } from '../places/sights.ts';
import type { CopierConfig, CopierState } from './calls.ts';

interface LineageChecksOptions {
  readonly ancestry: Ancestry;
  readonly layout: VolumeLayout;
  readonly directories: VolumeDirectories;
  /** See places/memory.ts. */
  readonly memory: string;
  readonly onChange: () => void;
}

export class LineageChecks {
  readonly #options: LineageChecksOptions;
  #stamps: CopierConfig['stamps'];
  /** By uid: the copy that was ahead at the last comparison. */
  readonly #compared = new Map<string, Witness | undefined>();

  constructor(options: LineageChecksOptions) {
    this.#options = options;
  }

  configure({ owned, stamps }: CopierConfig): void {
    this.#stamps = stamps;
    const uids = new Set(owned.flatMap(({ volumes }) => volumes.map(({ uid }) => uid)));
    for (const uid of this.#compared.keys()) if (!uids.has(uid)) this.#compared.delete(uid);
  }

  state(): Pick<CopierState, 'compared' | 'witnesses'> {
    const witnesses = [...this.#compared.values()].filter((one) => one !== undefined);
    return { compared: [...this.#compared.keys()], witnesses };
  }

  /** For one push. */
  of(volume: VolumeEpoch): LineageCheck {
    const { ancestry, layout, directories, memory, onChange } = this.#options;
    const { name, uid } = volume;
    const paths = { directory: directories.pathOf(name), ledger: layout.pathOf('sending', uid), memory };
    const stamp = this.#stampOf(name);
    return new LineageCheck(volume, new LineageFile(volume, paths), {
      ancestry,
      onCompared: (witness) => {
        const isNews = !this.#compared.has(uid) || witness !== undefined;
        this.#compared.set(uid, witness);
        if (isNews) onChange();
      },
      assertUnchanged: () => this.#assertStamp(name, stamp),
    });
  }

  /** Throws unless the volume has the directories that the agent has seen. */
  assertUnchanged({ name, uid }: VolumeId): void {
    const stamp = this.#stamps?.[uid];
    if (stamp !== undefined) this.#assertStamp(name, stamp);
  }

  #assertStamp(name: string, stamp: string): void {
    if (this.#stampOf(name) !== stamp)
      throw new OrionError('NOT_FOUND', `a directory of ${name} was unmounted or replaced`);
  }

  #stampOf(name: string): string {
    const { directories } = this.#options;
    return (
      directories.obstacle(name) ??
      stampOf(observeDirectories(directories.pathOf(name), ownMountPoints()).sights)
    );
  }
}
