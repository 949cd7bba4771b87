// Commands are the only way to change the state. One command is one log entry, and `state.apply` returns a result for each. The
// API proposes them for users; controllers and the dispatcher propose fenced ones on the leader.
//
// C1. A command contains everything that apply needs: no clock, no random values, no lookup outside the state.
// C2. A command of a controller or the dispatcher carries its term (`fence`) and the versions that it was planned on; apply
//     refuses it (STALE) if either has changed.
// C3. `schema` is the format version. A peer stops on an unknown one; it never skips a committed command.

import type { PlannedFor, Target } from '../features/git/schema.ts';
import type { ErrorCode, Issue } from '../lib/errors.ts';
import { mergeParts } from '../lib/merge-parts.ts';
import type { Commit } from './commit.ts';
import type { ConditionUpdate } from './conditions.ts';
import type { CommandsOf } from './feature.ts';
import * as features from './features.ts';
import { jobCommandKinds, type JobControlCommand, type JobUserCommand } from './jobs/job-commands.ts';
import type { StepOutcome } from './jobs/queue-records.ts';
import type { manifestKinds, Sections } from './manifest/sections.ts';
import type { Setback } from './metadata.ts';
import type { NodeProxy } from './network/network-rows.ts';
import type { RouteSpec } from './network/route-schema.ts';
import type {
  Event,
  JobSpec,
  NodeState,
  OrionObject,
  ReplicaReport,
  Resources,
  Runtime,
  ServiceSpec,
} from './objects.ts';
import type { Fenced, Preconditions } from './preconditions.ts';
import type { Reason } from './refusals/reason.ts';
import type { MachineFacts } from './scheduling/machine-facts.ts';
import type { AccountCommand } from './security/accounts.ts';
import type { KeyLimits } from './security/key-limits.ts';
import type { LoginCommand } from './security/logins.ts';
import type { TokenRole } from './security/roles.ts';
import type {
  CaRecord,
  IssuedCertificate,
  JoinedMachine,
  MachineRole,
  NewInvite,
  SealedSecret,
  SecretRecord,
  SecurityRow,
} from './security/security.ts';
import type { Session } from './security/sessions.ts';
import type { Fallback } from './services/fallback-schema.ts';
import type { HookEnd } from './services/hooks.ts';
import type { SentOrigin } from './services/mounted-files-schema.ts';
import type { SiteReport } from './services/site-schema.ts';
import type { StopCause } from './services/stop-cause.ts';

export const commandSchemaVersion = 1;

/** A replica and the node that was chosen for it. */
export interface NewReplica {
  readonly index: number;
  readonly node: string;
  readonly replaces?: string | undefined;
  /** It is prepared, and starts with `assignment.release`. */
  readonly held?: true | undefined;
  /** With `held`: it takes no slot, and only prepares its node for a move. */
  readonly trial?: 'planned' | 'requested' | undefined;
  /** The move is recorded in `spreadAttempts` of the replica that it replaces. */
  readonly spreads?: true | undefined;
  /** It runs this revision, the last complete one, instead of the current one. */
  readonly fallback?: number | undefined;
}

/** The rollout that a controller planned for. */
export interface PlannedOn {
  readonly service: string;
  readonly serviceUid: string;
  readonly generation: number;
  readonly revision: number;
}

/**
 * `promote`: continue without waiting for the canary; `abort`: revert to the last complete revision; `pause`: replace no more
 * replicas until `resume` or the next revision.
 */
export const rolloutActions = ['promote', 'abort', 'pause', 'resume'] as const;

export type RolloutAction = (typeof rolloutActions)[number];

export interface ManifestService {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly spec: ServiceSpec;
}

export interface ManifestJob extends Omit<ManifestService, 'spec'> {
  readonly spec: JobSpec;
}

export interface ManifestRoute {
  readonly name: string;
  readonly spec: RouteSpec;
}

/** What one `kind: Config` document asks for, normalised: defaults filled in, commands split, sizes in bytes. */
export interface Manifest {
  /** `metadata.name`. */
  readonly owner: string;
  readonly services: readonly ManifestService[];
  /** Absent: none. */
  readonly routes?: readonly ManifestRoute[];
  readonly jobs?: readonly ManifestJob[];
  readonly sections?: Sections;
  /** `metadata.commit`. */
  readonly commit?: Commit;
}

/** An agent's report about the replica of one assignment. */
export type AssignmentReport = ReplicaReport & {
  readonly assignmentId: string;
  /** Of a successful attempt, in base64. */
  readonly output?: string | undefined;
  /** With `image`: the id of the image that had its tag on the node at its first start. Empty if none had. */
  readonly tagged?: string | undefined;
  readonly site?: SiteReport | undefined;
};

/** An event that occurred `count` times since it was last recorded. */
export type SeenEvent = Event['spec'] & Event['status'];

interface Staging {
  /** The value is part of an import. Services get it with their next apply. */
  readonly staged?: true;
}

/** The objects that a commit deploys. */
export interface CommitContent {
  readonly manifests: readonly Manifest[];
  /** As in `manifest.apply`. */
  readonly candidates?: readonly SealedSecret[];
  readonly fileKeys?: readonly SealedSecret[];
  /** The values of an imported Compose file. The leader omits the secrets that are unchanged. */
  readonly secrets: readonly SealedSecret[];
  readonly settings: readonly { readonly name: string; readonly data: string }[];
  readonly notes: readonly string[];
  /** The files that define the deployment. */
  readonly files?: readonly string[];
}

/** Applies a commit. No feature can declare a command with manifests, because their sections come from all features. */
export type DeploymentStart = PlannedFor & {
  readonly kind: 'deployment.start';
  readonly target: Target;
  readonly content: CommitContent;
};

export type FeatureCommand = CommandsOf<(typeof features)[keyof typeof features]> | DeploymentStart;

export type CommandBody =
  | FeatureCommand
  // Users. ------------------------------------------------------------------------------------------------
  /** All or nothing. `prune` also deletes what these owners applied before and no longer list. */
  | ({
      readonly kind: 'manifest.apply';
      readonly manifests: readonly Manifest[];
      readonly prune: boolean;
      /** A random value for each of `spec.secrets`, used if that secret does not exist. */
      readonly candidates?: readonly SealedSecret[];
      /** The new keys of mounted files. */
      readonly fileKeys?: readonly SealedSecret[];
      /** Of mounted files. The specs have none. */
      readonly origins?: readonly SentOrigin[];
      /** Secrets and settings to store first. They belong to the owner of the first manifest. */
      readonly values?: {
        readonly secrets: readonly SealedSecret[];
        readonly settings: readonly {
          readonly name: string;
          readonly data: string;
          readonly isGenerated: boolean;
        }[];
      };
      /** With `values`: refuses owners that exist. */
      readonly isNew?: boolean;
      /** Binds the services and jobs whose data mounts are on no node yet to this one. */
      readonly bindTo?: string;
      /** With one service, job or route alone, and without `prune`. */
    } & Preconditions)
  /** Records a completed leadership transfer in the audit. */
  | { readonly kind: 'leadership.moved'; readonly before: string; readonly after: string }
  | ({ readonly kind: 'service.scale'; readonly name: string; readonly replicas: number } & Preconditions)
  /** A new revision with the workload of `revision` (default: the previous one). The number of replicas is unchanged. */
  | ({
      readonly kind: 'service.undo';
      readonly name: string;
      readonly revision?: number | undefined;
    } & Preconditions)
  /** A new revision with the same spec: every replica is replaced. */
  | ({ readonly kind: 'service.restart'; readonly name: string; readonly pull?: true } & Preconditions)
  /** Stops or starts all replicas without changing their number. Idempotent. */
  | ({ readonly kind: 'service.stop'; readonly name: string } & Preconditions)
  | ({ readonly kind: 'service.start'; readonly name: string } & Preconditions)
  /** Starts a replacement of replica `index` on `node`; the replica stops once that is healthy. A member of an app moves the whole app. */
  | ({
      readonly kind: 'service.move';
      readonly name: string;
      readonly index: number;
      readonly node: string;
    } & Preconditions)
  /** Releases the bindings of the service or `job/NAME`, or moves them to `node`. `index`: only that of one replica. */
  | ({
      readonly kind: 'service.unbind';
      readonly name: string;
      readonly index?: number | undefined;
      readonly node?: string | undefined;
    } & Preconditions)
  /** An action on the current rollout; refused if there is none. */
  | ({
      readonly kind: 'service.rollout';
      readonly name: string;
      readonly action: RolloutAction;
    } & Preconditions)
  /** Its replicas are asked to stop in the same entry; each is deleted once its end is reported. */
  | ({ readonly kind: 'service.delete'; readonly name: string } & Preconditions)
  | (JobUserCommand & Preconditions)
  | ({ readonly kind: 'route.delete'; readonly name: string } & Preconditions)
  | ({ readonly kind: 'setting.put'; readonly name: string; readonly data: string } & Staging & Preconditions)
  | ({ readonly kind: 'setting.delete'; readonly name: string } & Preconditions)
  /** Sealed by the client, or by the peer that received the request (src/platform/pki/secrets.ts). */
  | ({ readonly kind: 'secret.put'; readonly sealed: SealedSecret; readonly bytes: number } & Staging &
      Preconditions)
  | ({ readonly kind: 'secret.delete'; readonly name: string } & Preconditions)
  /** Reseals the keys of secrets with the current cluster secret. Skips a secret that was set meanwhile. */
  | {
      readonly kind: 'secret.reseal';
      readonly keys: readonly Pick<SealedSecret, 'name' | 'version' | 'key' | 'generation'>[];
    }
  /** Refused if the name is taken. Without `ttlSeconds` it never expires. */
  | {
      readonly kind: 'token.create';
      readonly name: string;
      readonly role: TokenRole;
      /** Only with the role `model`. */
      readonly limits?: KeyLimits | undefined;
      readonly ttlSeconds?: number | undefined;
      /** The peer that asked for it with its certificate (machine-tokens.ts). */
      readonly machine?: string | undefined;
    }
  | ({ readonly kind: 'token.delete'; readonly name: string } & Preconditions)
  /** Refused if this session of the dashboard has ended already. */
  | { readonly kind: 'session.end'; readonly token: string; readonly session: Session }
  | LoginCommand
  | AccountCommand
  /** Its lost assignments go with it. A node that has volumes needs `force`, and so does one that is not down. */
  | ({ readonly kind: 'node.delete'; readonly name: string; readonly force?: true } & Preconditions)
  /** Whether the node takes new replicas; true also ends a drain. */
  | ({ readonly kind: 'node.schedule'; readonly name: string; readonly schedulable: boolean } & Preconditions)
  /** Moves its replicas to other nodes, and stops the rest after `deadlineSeconds`. Absent: a running drain keeps its deadline. */
  | ({
      readonly kind: 'node.drain';
      readonly name: string;
      readonly deadlineSeconds?: number | undefined;
    } & Preconditions)
  | ({ readonly kind: 'node.trust'; readonly name: string; readonly trusted: boolean } & Preconditions)
  /** Makes the node a witness, after a drain if it has work or data. False also ends that drain. */
  | ({ readonly kind: 'node.witness'; readonly name: string; readonly witness: boolean } & Preconditions)
  /** Sets user labels; null removes one. */
  | ({
      readonly kind: 'node.label';
      readonly name: string;
      readonly labels: Readonly<Record<string, string | null>>;
    } & Preconditions)
  // Security of the cluster (security.ts). -------------------------------------------------------------------
  /** Creates the first CA and cluster secret, with their private parts sealed. Refused if they exist. */
  | {
      readonly kind: 'security.found';
      readonly mode: SecurityRow['mode'];
      readonly domain: string;
      readonly authority: CaRecord;
      readonly authorityKey: string;
      /** The secret, sealed for the recovery key and each peer in `machines`. */
      readonly secret: SecretRecord['sealed'];
      readonly recoveryKey: string;
      readonly machines: readonly JoinedMachine[];
      readonly invite?: NewInvite | undefined;
    }
  /** Completes the conversion of an insecure cluster. */
  | { readonly kind: 'security.lock' }
  /** Adds a CA and a cluster secret. Refused unless the secret is the next generation and is sealed for every peer. */
  | {
      readonly kind: 'security.rotate';
      readonly generation: number;
      readonly authority: CaRecord;
      readonly authorityKey: string;
      /** The new CA, signed by the previous one. */
      readonly cross: string;
      readonly sealed: SecretRecord['sealed'];
    }
  /** Revokes all CAs and cluster secrets except the current ones. */
  | { readonly kind: 'security.forget' }
  | { readonly kind: 'invite.create'; readonly invite: NewInvite }
  /** Takes an invitation, and adds the machines that came with it. */
  | {
      readonly kind: 'machine.join';
      /** Its id. */
      readonly invite: string;
      readonly machines: readonly JoinedMachine[];
      /** With a peer: each secret by its generation, sealed for that peer. */
      readonly sealed: Readonly<Record<number, string>>;
      readonly next?: NewInvite | undefined;
    }
  /** While an insecure cluster is being locked: gives a peer or node credentials, unless it uses some already. */
  | {
      readonly kind: 'machine.admit';
      readonly machine: JoinedMachine;
      /** For a peer: each secret by its generation, sealed for it. */
      readonly sealed: Readonly<Record<number, string>>;
    }
  /** Replaces the key of the first peer of a cluster that is restored from a backup. */
  | {
      readonly kind: 'machine.restore';
      readonly machine: JoinedMachine;
      /** Each secret by its generation, sealed for that peer. */
      readonly sealed: Readonly<Record<number, string>>;
    }
  /** A machine got another certificate for the same key. */
  | ({
      readonly kind: 'machine.renew';
      readonly role: MachineRole;
      readonly name: string;
      readonly key: string;
    } & IssuedCertificate)
  /** Revokes its credentials. */
  | { readonly kind: 'machine.remove'; readonly role: MachineRole; readonly name: string }
  // Controllers. --------------------------------------------------------------------------------------------
  /**
   * Places replica `index` of a service's `revision` on a node. Refused when the service's generation has moved, when
   * the slot (service uid, revision, index) is held by an assignment neither stopped nor lost, or when the replica no
   * longer fits the node. It can name the holder of the slot in `replaces`: it takes the slot over, and the
   * holder runs until the new replica is ready.
   */
  | (Fenced & { readonly kind: 'assignment.create' } & PlannedOn & NewReplica)
  /** The same for up to `limits.controlBatchMax` replicas with different indexes. Places those that it can, and is refused if there is none. */
  | (Fenced & {
      readonly kind: 'assignment.createSome';
      readonly replicas: readonly NewReplica[];
    } & PlannedOn)
  /**
   * Asks for its end: `desired` becomes stopped. Refused when its resourceVersion or its service's generation has moved:
   * the replica may be wanted again by now.
   */
  | (Fenced & {
      readonly kind: 'assignment.stop';
      readonly assignmentId: string;
      readonly resourceVersion: string;
      /** Of the service of that name; 0 when there is none. */
      readonly generation: number;
      /** Absent in the logs of earlier releases. */
      readonly cause?: StopCause;
    })
  /**
   * Gives an app its node, and asks its replicas on other nodes to stop. Refused if the app is no longer on `from`, does not fit the
   * node, or must not be interrupted.
   */
  | (Fenced & {
      readonly kind: 'app.place';
      readonly app: string;
      readonly node: string;
      /** Absent: it has no node. */
      readonly from?: string;
      readonly reason?: string;
      /** Nodes on which a member could not start. */
      readonly avoided?: readonly string[];
    })
  /** Lets a held replica start. Refused while a predecessor may run, or its node lacks capacity. */
  | (Fenced & { readonly kind: 'assignment.release'; readonly assignmentId: string } & PlannedOn)
  /**
   * Stops a replica whose capacity a service of higher priority needs, and records an event. Refused if its resourceVersion, the
   * priorities, or the generation of that service have changed.
   */
  | (Fenced & {
      readonly kind: 'assignment.preempt';
      readonly assignmentId: string;
      readonly resourceVersion: string;
      /** The preempting service. */
      readonly service: string;
      readonly generation: number;
    })
  /** Sets the conditions from the scheduler and the rollout. Refused if the generation or revision has changed. */
  | (Fenced & {
      readonly kind: 'service.conditions';
      readonly service: string;
      readonly serviceUid: string;
      readonly generation: number;
      readonly revision: number;
      /** Replaced by type; `lastTransitionTime` is kept where the status is the same. */
      readonly conditions: readonly ConditionUpdate[];
    })
  /** Its load needs another number of replicas, as `message` says. Refused when its generation has moved. */
  | (Fenced & {
      readonly kind: 'service.autoscale';
      readonly service: string;
      readonly serviceUid: string;
      readonly generation: number;
      readonly replicas: number;
      readonly message: string;
    })
  /** Its canary was ready for long enough: the other replicas follow. Refused when its generation or revision has moved. */
  | (Fenced & PlannedOn & { readonly kind: 'rollout.promote' })
  /**
   * Its rollout failed, as `message` says: it goes back to the revision `target` in a new one, which takes over the replicas that
   * still run the same. Refused when its generation or revision has moved.
   */
  | (Fenced & PlannedOn & { readonly kind: 'rollout.revert'; readonly target: number } & Setback)
  /** Sets or removes `status.fallback`. Refused when its generation or revision has moved. */
  | (Fenced & PlannedOn & { readonly kind: 'rollout.fallback'; readonly fallback?: Fallback })
  | (Fenced & JobControlCommand)
  /** Gives a run of a hook to the agent of this replica. Refused when it has a node already. */
  | (Fenced & {
      readonly kind: 'hook.give';
      readonly service: string;
      /** Its id. */
      readonly run: string;
      readonly assignmentId: string;
    })
  /** The node of a hook run is down, so its result is unknown unless the node returns. */
  | (Fenced & {
      readonly kind: 'hook.lose';
      readonly service: string;
      readonly run: string;
      readonly node: string;
    })
  /** A change of a node's state; `down` makes its assignments lost. Refused when its resourceVersion has moved. */
  | (Fenced & {
      readonly kind: 'node.state';
      readonly node: string;
      readonly resourceVersion: string;
      readonly state: NodeState;
      readonly reason: string;
    })
  /** Makes a node `unknown`, and its stateless replicas lost. Refused when its resourceVersion has moved. */
  | (Fenced & { readonly kind: 'node.unreachable'; readonly node: string; readonly resourceVersion: string })
  /** Removes open leases of a node, which have ended. */
  | (Fenced & {
      readonly kind: 'node.endLeases';
      readonly node: string;
      readonly leases: readonly { readonly replica: string; readonly since: number }[];
    })
  /** Records the progress of a joining peer. */
  | (Fenced & {
      readonly kind: 'machine.progress';
      readonly name: string;
      readonly state: 'learner' | 'voter';
    })
  /**
   * Asks every replica of a node to stop: after the deadline of its drain, or since its machine shuts down. Those that run at most
   * once keep their slots. Refused when there is no such deadline, or it has not passed.
   */
  | (Fenced & {
      readonly kind: 'node.evict';
      readonly node: string;
      readonly cause: 'deadline' | 'shutdown';
    })
  /** Records the progress of a drain. Refused if the node's resourceVersion has changed. */
  | (Fenced & {
      readonly kind: 'node.drained';
      readonly node: string;
      readonly resourceVersion: string;
      readonly condition: ConditionUpdate;
    })
  /** Every member supports `level`: it is the active one from here on. Refused when it is not above the active one. */
  | (Fenced & { readonly kind: 'level.raise'; readonly level: number })
  /** Creates or replaces a key of the cluster itself (src/model/security/own-secrets.ts). */
  | (Fenced & { readonly kind: 'secret.keep'; readonly sealed: SealedSecret })
  /** Records events, merged by their content. At most `eventLimits.keptMax` are kept. */
  | (Fenced & { readonly kind: 'event.record'; readonly events: readonly SeenEvent[] })
  // The dispatcher. -------------------------------------------------------------------------------------------
  /**
   * A node opened a session and is ready, with these properties. Lost assignments that it still runs are restored if their slots
   * are free; those that it does not run are deleted.
   */
  | (Fenced & {
      readonly kind: 'node.register';
      readonly node: string;
      readonly address: string;
      readonly labels: Readonly<Record<string, string>>;
      readonly capacity: Resources;
      readonly runtimes: readonly Runtime[];
      readonly capabilities?: readonly string[];
      readonly facts?: MachineFacts;
      readonly running: readonly string[];
    })
  /**
   * What an agent observed. A report with a sequence not above the one applied is ignored, as is one about another
   * node's assignment. An assignment whose end was asked for is deleted once it is reported exited or failed.
   */
  | (Fenced & {
      readonly kind: 'assignment.report';
      readonly node: string;
      readonly reports: readonly AssignmentReport[];
    })
  /** Where the proxy of a node listens, and what it cannot serve. Also the networks of its engine. */
  | (Fenced & {
      readonly kind: 'node.proxy';
      readonly node: string;
      readonly proxy: NodeProxy;
      readonly engineNetworks?: readonly string[];
    })
  /** How a run of a hook ended on `node`. Ignored if the run is not there, or not on this node. */
  | (Fenced & {
      readonly kind: 'hook.end';
      readonly service: string;
      readonly run: string;
      readonly node: string;
      readonly end: HookEnd;
    });

/** Identifies a user's write and its caller, for the audit (records.ts, OperationRow). */
export interface Origin {
  /** The name of a token; `anonymous` in an insecure cluster. */
  readonly actor: string;
  readonly method: string;
  /** Without the query; at most `limits.operationPathCharsMax` characters. */
  readonly path: string;
  /** The caller's remote address. */
  readonly from: string;
  /** Their User-Agent, at most `limits.operationAgentCharsMax` characters. */
  readonly agent: string;
  /** 32 hex digits: random, or a digest of actor, method, path and `Idempotency-Key`. Applied once, however often it comes. */
  readonly operation: string;
  /** Only with an `Idempotency-Key`: a digest of the body, the query and the preconditions. */
  readonly bodyDigest?: string | undefined;
  /** As in the row of the operation. */
  readonly clientMs?: number | undefined;
  /** Present for a developer, whom apply keeps away from privileged objects (state/authorization.ts). */
  readonly role?: 'developer' | undefined;
  /** Of a key `rv:RV:RANDOM`: a log index that its author had seen before the first try. */
  readonly since?: number | undefined;
  /** That of the author's machine, unless it is UTC (schedule-zones.ts). */
  readonly timeZone?: string | undefined;
}

export type Command = CommandBody & {
  readonly schema: typeof commandSchemaVersion;
  /** A random UUID that identifies a command without an origin in logs. */
  readonly requestId?: string | undefined;
  /** Only in commands of users, and absent in the oldest logs. */
  readonly origin?: Origin | undefined;
};

/** The kinds of commands that this build can apply. */
export const commandKinds: Readonly<Record<CommandBody['kind'], true>> = {
  'manifest.apply': true,
  'leadership.moved': true,
  'service.scale': true,
  'service.undo': true,
  'service.restart': true,
  'service.rollout': true,
  'service.stop': true,
  'service.start': true,
  'service.delete': true,
  'route.delete': true,
  'setting.put': true,
  'setting.delete': true,
  'secret.put': true,
  'secret.delete': true,
  'secret.reseal': true,
  'secret.keep': true,
  'session.end': true,
  'token.create': true,
  'token.delete': true,
  'device.add': true,
  'device.use': true,
  'device.revoke': true,
  'phone.offer': true,
  'phone.add': true,
  'account.bind': true,
  'account.unbind': true,
  'invitation.create': true,
  'invitation.use': true,
  'node.delete': true,
  'node.schedule': true,
  'node.drain': true,
  'service.move': true,
  'service.unbind': true,
  'node.label': true,
  'node.trust': true,
  'node.witness': true,
  'node.evict': true,
  'node.drained': true,
  'node.proxy': true,
  'assignment.create': true,
  'assignment.createSome': true,
  'assignment.stop': true,
  'assignment.preempt': true,
  'assignment.release': true,
  'app.place': true,
  'service.conditions': true,
  'service.autoscale': true,
  'rollout.promote': true,
  'rollout.revert': true,
  'rollout.fallback': true,
  'node.state': true,
  'node.unreachable': true,
  'node.endLeases': true,
  'event.record': true,
  'level.raise': true,
  'node.register': true,
  'assignment.report': true,
  'security.found': true,
  'security.lock': true,
  'security.rotate': true,
  'security.forget': true,
  'invite.create': true,
  'machine.join': true,
  'machine.admit': true,
  'machine.restore': true,
  'machine.renew': true,
  'machine.progress': true,
  'machine.remove': true,
  'hook.give': true,
  'hook.lose': true,
  'hook.end': true,
  'deployment.start': true,
  ...jobCommandKinds,
  ...mergeParts(features, 'commands'),
};

export interface ObjectChange {
  readonly kind: (typeof manifestKinds)[number];
  readonly name: string;
  readonly action: 'created' | 'updated' | 'deleted' | 'unchanged';
}

/** The result of a command that was not refused. */
type Success =
  | { readonly kind: 'applied'; readonly changes: readonly ObjectChange[] }
  /** The object as it is after the command. */
  | {
      readonly kind: 'object';
      readonly created: boolean;
      readonly object: OrionObject;
      /** Of a repeated command, from a leader of version 0.1: what it made then, while `object` is as it is now. Default: that of `object`. */
      readonly version?: string | undefined;
    }
  | { readonly kind: 'deleted' }
  /** `outcomes`: one for each step of a `queue.batch`. */
  | { readonly kind: 'done'; readonly outcomes?: readonly StepOutcome[] };

export interface Refusal {
  readonly kind: 'refused';
  readonly code: ErrorCode;
  readonly reason: Reason;
  readonly issues: readonly Issue[];
}

/** What an apply function returns; the same on every peer. A refusal has no text yet, so apply cannot copy one into a row. */
export type ApplyResult = Success | Refusal;

/** The result of a command, as callers and other peers receive it. */
export type CommandResult = Success | (Omit<Refusal, 'reason'> & { readonly message: string });

/** The result of an entry. A known operation is not run again. */
export type EntryResult =
  | CommandResult
  | { readonly kind: 'repeated'; readonly index: number; readonly result: CommandResult };
