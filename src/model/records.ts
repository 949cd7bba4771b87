// Records: replicated data beside the objects, such as operations and revisions. They are hashed, backed up and sent to other peers
// like objects, but have no metadata and do not appear in watches.

import type { ErrorCode } from '../lib/errors.ts';
import type { ObjectChange } from './command.ts';
import type { Commit } from './commit.ts';
import type { Metadata } from './metadata.ts';
import type { OrionObject, ServiceSpec } from './objects.ts';
import type { StoredReason } from './refusals/reason.ts';
import type { RevisionPin } from './services/image-pin.ts';
import type { Origin } from './services/site-schema.ts';
import type { ImageVariant } from './services/stored-image.ts';

/** A user's write that apply accepted or refused. Serves the audit, idempotency and `/api/operations`. */
export interface OperationRow {
  readonly kind: 'Operation';
  /** The request id, or a digest of actor, method, path and `Idempotency-Key`. */
  readonly id: string;
  /** Log index at which it was applied. */
  readonly index: number;
  /** RFC 3339. */
  readonly time: string;
  /** The caller. */
  readonly actor: string;
  readonly method: string;
  readonly path: string;
  /** The caller's remote address. */
  readonly from: string;
  /** Their User-Agent. */
  readonly agent: string;
  readonly bodyDigest?: string;
  /** How long the client had been working before this request. Only while traces are exported. */
  readonly clientMs?: number;
  /** `OK`, or why it was refused. */
  readonly code: 'OK' | ErrorCode;
  /** HTTP status. */
  readonly status: number;
  /** Describes the change if no other field does. Below level 4, a refusal has its text here. */
  readonly message?: string;
  /** Why it was refused. */
  readonly reason?: StoredReason;
  readonly object?: Pick<Metadata, 'name' | 'uid' | 'resourceVersion'> & {
    readonly kind: OrionObject['kind'];
  };
  readonly changes?: readonly ObjectChange[];
  /** For a membership change: the members before and after. */
  readonly members?: { readonly before: MemberNames; readonly after: MemberNames };
  /** For a leadership transfer: the leader before and after. */
  readonly leader?: { readonly before: string; readonly after: string };
}

/** Ids of peers. */
export interface MemberNames {
  readonly learners: readonly string[];
  readonly voters: readonly string[];
}

export interface KeptSecret {
  readonly version: string;
  readonly bytes: number;
}

/** The values that a revision runs in place of the current ones, by name. */
export interface KeptValues {
  readonly settings?: Readonly<Record<string, string>>;
  readonly secrets?: Readonly<Record<string, KeptSecret>>;
}

/** One version of a service's workload, as it was requested. */
export interface RevisionRow {
  readonly kind: 'Revision';
  readonly service: string;
  readonly serviceUid: string;
  /** From 1. */
  readonly revision: number;
  /** Log index of the entry that made it. */
  readonly index: number;
  /** RFC 3339. */
  readonly time: string;
  /** The caller that created it. */
  readonly actor: string;
  /** No proxy may serve it by its labels (B1 of src/server/state/ambassadors.ts). */
  readonly byDeveloper?: true;
  readonly spec: ServiceSpec;
  readonly labels: Readonly<Record<string, string>>;
  readonly result: 'progressing' | 'complete' | 'failed' | 'superseded';
  /** The revision that first asked for this workload, where this one runs it again: an undo, a restart, a secret that a user set. */
  readonly repeats?: number;
  /** Why it failed, with the last log lines of a replica. */
  readonly message?: string;
  /** The revision whose rollout failed, where this one goes back to what ran before. */
  readonly reverts?: number;
  /** Its `onFailure` hook was started. */
  readonly isFailureTold?: true;
  /** The feature level whose defaults its replicas get: the active one at its creation, or that of a revert's target. */
  readonly level?: number;
  /** The commit that it was deployed from. */
  readonly commit?: Commit;
  /** The image that its replicas have reported. */
  readonly image?: RevisionPin;
  /** The pushed image that `spec.image` stands for in this revision. */
  readonly pushed?: readonly ImageVariant[];
  /** Its first replicas pull the tag: `orion restart --pull`. */
  readonly pullsImage?: true;
  /** Until its first replica reports: a tag that a user has moved on its node replaces `image`. */
  readonly followsTag?: true;
  /** Of one without `level`, whose spec has no such mark (stop-signal.ts): its manifest names SIGTERM. */
  readonly overridesImageSignal?: true;
  readonly kept?: KeptValues;
  /** The origins whose files had changed, as they were at its end (M6 of mounted-files.ts). */
  readonly followed?: readonly Origin[];
  /** The values that differ from those of the revision before, such as `setting/mode`. */
  readonly changedValues?: readonly string[];
  /** The indexes on whose data a later revision has run while this one was the last complete one. */
  readonly laterWriters?: readonly number[];
  /** Another image has run on its data while it was the last complete one. */
  readonly hasLaterImage?: true;
  /** A replica with `restart: on-failure` has run to its end. */
  readonly hasEnded?: true;
  /** The images of the updates between `updatedFrom` and its own. */
  readonly updatedVia?: readonly string[];
  /** An update has chosen its image, in place of this one of its manifest. As the next three. */
  readonly updatedFrom?: string;
  /** An update has begun it, and had kept the data of the app under this time. */
  readonly keptAt?: string;
  /** The nodes of that data. A restore that begins it sets this, too, since it keeps the data that it replaces. */
  readonly keptOn?: readonly string[];
  /** Its update has failed, although its own rollout may be complete. */
  readonly hasFailedUpdate?: true;
  /** A restore has since replaced the data together with the version, so only a user returns to it. */
  readonly hasOtherData?: true;
  /** It has completed with zero replicas, and none has been ready since. */
  readonly isUntried?: true;
}

/** The active level (level.ts). */
export interface LevelRow {
  readonly kind: 'Level';
  readonly level: number;
}
