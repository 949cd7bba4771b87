// The commands of jobs and runs: a part of `CommandBody` (command.ts).

import type { Run } from '../objects.ts';
import type { MissedTick, Period } from './job-schema.ts';

export type JobUserCommand =
  | ({ readonly kind: 'job.run'; readonly name: string } & Pick<Run['spec'], 'env' | 'args' | 'input'>)
  /** Deletes its runs, too, and asks their attempts to stop. */
  | { readonly kind: 'job.delete'; readonly name: string }
  | { readonly kind: 'run.cancel'; readonly name: string };

interface OfRun {
  readonly run: string;
  readonly resourceVersion: string;
}

export type JobControlCommand =
  /**
   * Advances a schedule. Refused unless the job's generation and settled periods are those that the leader
   * saw.
   */
  | {
      readonly kind: 'job.tick';
      readonly job: string;
      readonly uid: string;
      readonly generation: number;
      readonly settledBefore: readonly Period[];
      readonly settled: readonly Period[];
      readonly nextTick: string;
      /** The tick that shall create a run. */
      readonly due?: string;
      readonly missed: readonly MissedTick[];
    }
  /** Places an attempt. Its fields have the names that they have in the assignment. */
  | {
      readonly kind: 'run.place';
      readonly run: string;
      readonly service: string;
      readonly serviceUid: string;
      readonly revision: number;
      readonly index: number;
      readonly node: string;
    }
  /** Records why a pending run does not start. */
  | (OfRun & { readonly kind: 'run.wait'; readonly reason: string; readonly message: string })
  /** Fails a run that was not placed within `startWithinSeconds`. */
  | (OfRun & { readonly kind: 'run.expire' });

export const jobCommandKinds = {
  'job.run': true,
  'job.delete': true,
  'job.tick': true,
  'run.cancel': true,
  'run.place': true,
  'run.wait': true,
  'run.expire': true,
} as const;
