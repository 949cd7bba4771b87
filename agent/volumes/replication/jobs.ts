// The work that the agent hands to the copier process, because it needs much CPU time or blocks. Inputs and outputs are JSON.

import type { VolumeId } from '../../../src/model/services/volume-schema.ts';
import type { RolloutKeep } from '../../../src/model/volumes/keep-schema.ts';
import type { Generation, Progress } from '../../../src/model/volumes/status-schema.ts';
import type { KeepStage } from '../../../src/protocol/agent/keeping.ts';
import { hasReflinks } from '../../file-systems/traits.ts';
import type { Copies, ThinSource } from '../copier/copies.ts';
import { fingerprintOf } from '../copier/fingerprint.ts';
import { copyTree } from '../copier/local-copy.ts';
import { type ResumableCopy, type ResumableCopyOptions, copyResumably } from '../copier/resumable-copy.ts';
import { findDamageIn } from '../copier/seals.ts';
import { areWithin } from '../copier/sizes.ts';
import { Work as CopierWork } from '../copier/work.ts';
import { allMappedInodes } from '../pausing/processes.ts';

export interface Work {
  /** Aborted when the work is not wanted any more, or the agent stops. */
  readonly signal: AbortSignal;
  readonly onProgress: (progress: Omit<Progress, 'id'>) => void;
}

export interface RolloutRequest extends Omit<RolloutKeep, 'volumes'> {
  readonly volumes: readonly VolumeId[];
  /** `draft`: nothing is kept, and only slow copies are prepared. */
  readonly stage: KeepStage | 'draft';
  /** For local copies. It may have drafts of them. */
  readonly directory: string;
  /** The leader's clock minus this node's. */
  readonly shiftMs: number;
}

export interface RolloutData extends Pick<Generation, 'time'> {
  /** Those that were copied locally, at `time`. Absent: all, unless the stage is `draft`. */
  readonly local?: readonly VolumeId[];
  readonly onHolders?: readonly VolumeId[];
  readonly drafted?: readonly VolumeId[];
  /** Their local copies take so much space that they stay only for a week. */
  readonly expiring?: readonly VolumeId[];
  readonly skipped?: { readonly volumes: readonly VolumeId[]; readonly reason: string };
}

export interface JobContext extends Work {
  keepForRollout(request: RolloutRequest): Promise<RolloutData>;
  /** `name`: of the volume that had the data. */
  stageThin(source: ThinSource & Pick<VolumeId, 'name'>): ReturnType<Copies['stageThin']>;
  /** Describes the damage of this node's copy, if it has any. */
  verifyCopy(uid: string): Promise<string | undefined>;
  /**
   * Copies volumes of one group that this node owns, at one point in time and without their excluded paths, to `directory/UID/data`.
   * Pauses their services if it must. The files are durable afterwards.
   */
  copyLocally(volumes: readonly VolumeId[], directory: string): Promise<Pick<Generation, 'time'>>;
}

let lastResumableCopy = Promise.resolve();

export const jobs = {
  copyLocally: (
    { volumes, directory }: { readonly volumes: readonly VolumeId[]; readonly directory: string },
    context: JobContext,
  ) => context.copyLocally(volumes, directory),
  keepForRollout: (request: RolloutRequest, context: JobContext) => context.keepForRollout(request),
  stageThin: (source: Parameters<JobContext['stageThin']>[0], context: JobContext) =>
    context.stageThin(source),
  verifyCopy: ({ uid }: Pick<VolumeId, 'uid'>, context: JobContext) => context.verifyCopy(uid),
  fingerprint: (tree: Parameters<typeof fingerprintOf>[0], { signal }: JobContext) =>
    fingerprintOf(tree, allMappedInodes(), signal),
  /** `directory`: an empty one on the disk that would get the copies. */
  isCheapToCopy: async (
    { trees, directory }: { readonly trees: Parameters<typeof areWithin>[1]; readonly directory: string },
    { signal }: JobContext,
  ) => hasReflinks(directory) || areWithin('affordable', trees, new CopierWork(directory, { signal })),
  copyTree: (
    { from, to }: { readonly from: string; readonly to: string },
    { signal, onProgress }: JobContext,
  ) =>
    copyTree(from, to, {
      signal,
      onProgress: (doneBytes, totalBytes) => onProgress({ activity: 'copying', doneBytes, totalBytes }),
    }),
  /**
   * A resumable copy, which has nothing to do with the mirror of a volume. One runs at a time,
   * since an aborted one may still write.
   */
  mirrorTree: (
    { reserveBytes, ...copy }: ResumableCopy & Pick<ResumableCopyOptions, 'reserveBytes'>,
    { signal, onProgress }: JobContext,
  ) => {
    const options: ResumableCopyOptions = {
      signal,
      reserveBytes,
      mappedInodes: allMappedInodes,
      onProgress: (doneBytes, totalBytes) => onProgress({ activity: 'copying', doneBytes, totalBytes }),
    };
    const done = lastResumableCopy.then(() => copyResumably(copy, options));
    lastResumableCopy = done.catch(() => {});
    return done;
  },
  /** `directory` has kept data or a pinned copy. */
  findDamage: ({ directory }: { readonly directory: string }, { signal, onProgress }: JobContext) =>
    findDamageIn(directory, {
      signal,
      onProgress: (doneBytes) => onProgress({ activity: 'verifying', doneBytes }),
    }),
} satisfies Record<string, (input: never, context: JobContext) => Promise<unknown>>;

export type JobName = keyof typeof jobs;
export type JobInput<Name extends JobName> = Parameters<(typeof jobs)[Name]>[0];
export type JobOutput<Name extends JobName> = Awaited<ReturnType<(typeof jobs)[Name]>>;
