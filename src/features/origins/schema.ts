// Keeps the stored copy of mounted files equal to their origin (M5 of src/model/services/mounted-files.ts), so that a renewed
// certificate or an edited rule is there after a failover.
//
// O1. The leader asks the agent of each origin for changes. That uploads a new archive once the files have stopped changing.
// O2. The status keeps that archive, and new replicas get it. The spec keeps the one that was sent, so the next start sees the change.
//     A replica on the origin's node has the new ones already.
// O3. A replica on another node is restarted with them, and so is any once the origin is in a volume.
//     Files that keep changing are copied less and less often.

import { commandSet, type FeatureModel } from '../../model/feature.ts';
import type { Fenced } from '../../model/preconditions.ts';
import type { SealedSecret } from '../../model/security/security.ts';
import type { MountedArchive } from '../../model/services/mounted-files-schema.ts';

export type OriginCommand = Fenced & {
  readonly kind: 'service.refreshFiles';
  readonly name: string;
  readonly changes: readonly {
    readonly target: string;
    /** The digest of the archive that `files` replaces. */
    readonly replaces: string;
    readonly files: MountedArchive;
    /** Where the origin is now. */
    readonly path: string;
    /** It is in a converted directory by now. */
    readonly isInVolume?: true;
    /** In a secure cluster. */
    readonly key?: SealedSecret;
  }[];
};

export const originModel = {
  commands: commandSet<OriginCommand>({ 'service.refreshFiles': true }),
} satisfies FeatureModel;
