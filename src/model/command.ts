// Commands: the only way to change the state. One command is one log entry; `state.apply` answers each with a result.
// Made by the API (on behalf of a user), by controllers and by the agents' gateway (both on the leader only, fenced).
//
// C1. A command contains everything that apply needs: no clock, no random values, no lookup outside the state.
// C2. A command of a controller or of the gateway carries its term (`fence`) and the versions that it was planned on; apply refuses it
//     (STALE) if either has changed.
// C3. `schema` names the form. A peer that does not know it stops; it never skips a committed command.

import type { ErrorCode, Issue } from '../lib/errors.ts';
import { mergeParts } from '../lib/merge-parts.ts';
import type { Capability } from './capabilities.ts';
import type { CommandsOf } from './feature.ts';
import * as features from './features.ts';
import { jobCommandLevels, type JobControlCommand, type JobUserCommand } from './jobs/job-commands.ts';
import type { StepOutcome } from './jobs/queue-records.ts';
import type { manifestKinds, Sections } from './manifest/sections.ts';
import type { Condition } from './metadata.ts';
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
import type { MachineFacts } from './scheduling/machine-facts.ts';
import type { Role } from './security/roles.ts';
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
import type { HookEnd } from './services/hooks.ts';

export const commandSchemaVersion = 1;

/** Preconditions of HTTP: `If-Match: "RV"` (or `*`: exists) and `If-None-Match: *` (does not exist). */
export interface Preconditions {
  readonly ifMatch?: string | undefined;
  readonly ifNoneMatch?: boolean | undefined;
}

/** Refused unless the entry's term is this one: its author led when it planned, and leads still. */
export interface Fenced {
  readonly fence: { readonly term: number };
}

/** A replica and the node that was chosen for it. */
export interface NewReplica {
  readonly index: number;
  readonly node: string;
  readonly replaces?: string | undefined;
  /** From level 3 on: it is prepared, and starts with `assignment.release`. */
  readonly held?: true | undefined;
}

/** The rollout that a controller planned for. */
export interface PlannedOn {
  readonly service: string;
  readonly serviceUid: string;
  readonly generation: number;
  readonly revision: number;
}

/**
 * `promote`: go on without waiting for the canary; `abort`: back to the last complete revision; `pause`: replace nothing more until
 * `resume`, or until the next revision.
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
  /** From level 2 on. Absent: none. */
  readonly routes?: readonly ManifestRoute[];
  readonly jobs?: readonly ManifestJob[];
  readonly sections?: Sections;
}

/** An agent's report about the replica of one assignment. */
export type AssignmentReport = ReplicaReport & { readonly assignmentId: string };

/** Something that happened `count` times since the last command that told of it. */
export type SeenEvent = Event['spec'] & Event['status'];

export type FeatureCommand = CommandsOf<(typeof features)[keyof typeof features]>;

export type CommandBody =
  | FeatureCommand
  // Users. ------------------------------------------------------------------------------------------------
  /** All or nothing. `prune` also deletes what these owners applied before and no longer list. */
  | ({
      readonly kind: 'manifest.apply';
      readonly manifests: readonly Manifest[];
      readonly prune: boolean;
      /** With one service alone, and without `prune`. */
    } & Preconditions)
  /** Leadership was handed over, as a user asked: done already, and written down alone. */
  | { readonly kind: 'leadership.moved'; readonly before: string; readonly after: string }
  | ({ readonly kind: 'service.scale'; readonly name: string; readonly replicas: number } & Preconditions)
  /** A new revision with the workload of `revision`; absent, of the one before what it runs. Replicas stay as they are. */
  | ({
      readonly kind: 'service.undo';
      readonly name: string;
      readonly revision?: number | undefined;
    } & Preconditions)
  /** A new revision with the same spec: every replica is replaced. */
  | ({ readonly kind: 'service.restart'; readonly name: string; readonly pull?: true } & Preconditions)
  /** Its replicas end, and their number stays as it is; or they run again. Nothing changes if it is so already. */
  | ({ readonly kind: 'service.stop'; readonly name: string } & Preconditions)
  | ({ readonly kind: 'service.start'; readonly name: string } & Preconditions)
  /** Starts a replacement of replica `index` on `node`; the replica stops once that is healthy. */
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
  /** What a user wants of the rollout under way; refused when there is none. */
  | ({
      readonly kind: 'service.rollout';
      readonly name: string;
      readonly action: RolloutAction;
    } & Preconditions)
  /** Its replicas are asked to stop in the same entry; each is deleted once its end is reported. */
  | ({ readonly kind: 'service.delete'; readonly name: string } & Preconditions)
  | (JobUserCommand & Preconditions)
  | ({ readonly kind: 'route.delete'; readonly name: string } & Preconditions)
  | ({ readonly kind: 'setting.put'; readonly name: string; readonly data: string } & Preconditions)
  | ({ readonly kind: 'setting.delete'; readonly name: string } & Preconditions)
  /** Sealed by the client, or by the peer that it asked (src/platform/pki/secrets.ts). */
  | ({ readonly kind: 'secret.put'; readonly sealed: SealedSecret; readonly bytes: number } & Preconditions)
  | ({ readonly kind: 'secret.delete'; readonly name: string } & Preconditions)
  /** Their keys, sealed anew with the current secret of the cluster. A secret that was set meanwhile is left out. */
  | {
      readonly kind: 'secret.reseal';
      readonly keys: readonly Pick<SealedSecret, 'name' | 'version' | 'key' | 'generation'>[];
    }
  /** Refused when there is one of that name. `ttlSeconds`: until it expires; absent: it does not. */
  | {
      readonly kind: 'token.create';
      readonly name: string;
      readonly role: Role;
      readonly ttlSeconds?: number | undefined;
      /** The peer that asked for it with its certificate (machine-tokens.ts). */
      readonly machine?: string | undefined;
    }
  | ({ readonly kind: 'token.delete'; readonly name: string } & Preconditions)
  /** Refused if this session of the dashboard has ended already. */
  | { readonly kind: 'session.end'; readonly token: string; readonly session: Session }
  /** Only a node that is down; its lost assignments go with it. */
  | ({ readonly kind: 'node.delete'; readonly name: string } & Preconditions)
  /** Whether the node takes new replicas; true also ends a drain. */
  | ({ readonly kind: 'node.schedule'; readonly name: string; readonly schedulable: boolean } & Preconditions)
  /** Its replicas move to other nodes. After `deadlineSeconds` those that are left are stopped; absent: as before, if it is drained. */
  | ({
      readonly kind: 'node.drain';
      readonly name: string;
      readonly deadlineSeconds?: number | undefined;
    } & Preconditions)
  /** Sets labels of people, or removes them where the value is null. */
  | ({
      readonly kind: 'node.label';
      readonly name: string;
      readonly labels: Readonly<Record<string, string | null>>;
    } & Preconditions)
  // Security of the cluster (security.ts). -------------------------------------------------------------------
  /** Its first authority and secret, of which private parts are sealed. Refused when it has one. */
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
  /** Ends the conversion of an open cluster. */
  | { readonly kind: 'security.lock' }
  /** Another authority and secret, beside those before. Refused unless that is sealed for every peer, and follows the last one. */
  | {
      readonly kind: 'security.rotate';
      readonly generation: number;
      readonly authority: CaRecord;
      readonly authorityKey: string;
      /** The new authority, signed by the one before. */
      readonly cross: string;
      readonly sealed: SecretRecord['sealed'];
    }
  /** Authorities and secrets before the current ones are worth nothing from now on. */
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
  /** While an open cluster is being locked: one of its peers or nodes gets credentials, unless it uses some already. */
  | {
      readonly kind: 'machine.admit';
      readonly machine: JoinedMachine;
      /** For a peer: each secret by its generation, sealed for it. */
      readonly sealed: Readonly<Record<number, string>>;
    }
  /** The first peer of a cluster that begins anew from a backup has another key. */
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
  /** Its credentials are worth nothing from now on. */
  | { readonly kind: 'machine.remove'; readonly role: MachineRole; readonly name: string }
  // Controllers. --------------------------------------------------------------------------------------------
  /**
   * Places replica `index` of a service's `revision` on a node. Refused when the service's generation has moved, when
   * the slot (service uid, revision, index) is held by an assignment neither stopped nor lost, or when the replica no
   * longer fits the node. From level 2 on it can name the holder of the slot in `replaces`: it takes the slot over, and the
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
    })
  /** Lets a held replica start. Refused while a predecessor may run, or its node lacks capacity. */
  | (Fenced & { readonly kind: 'assignment.release'; readonly assignmentId: string } & PlannedOn)
  /**
   * Asks for the end of a replica whose room a service of higher priority needs, and records an event that says so. Refused
   * when its resourceVersion, the priorities, or the generation of the service that takes the room have moved.
   */
  | (Fenced & {
      readonly kind: 'assignment.preempt';
      readonly assignmentId: string;
      readonly resourceVersion: string;
      /** The one that takes the room. */
      readonly service: string;
      readonly generation: number;
    })
  /** What the scheduler and the rollout have to say about a service. Refused when its generation or revision has moved. */
  | (Fenced & {
      readonly kind: 'service.conditions';
      readonly service: string;
      readonly serviceUid: string;
      readonly generation: number;
      readonly revision: number;
      /** Replaced by type; `lastTransitionTime` is kept where the status is the same. */
      readonly conditions: readonly Omit<Condition, 'lastTransitionTime'>[];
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
  | (Fenced &
      PlannedOn & { readonly kind: 'rollout.revert'; readonly target: number; readonly message: string })
  | (Fenced & JobControlCommand)
  /** Gives a run of a hook to the agent of this replica. Refused when it has a node already. */
  | (Fenced & {
      readonly kind: 'hook.give';
      readonly service: string;
      /** Its id. */
      readonly run: string;
      readonly assignmentId: string;
    })
  /** The node that has a run of a hook is down: nobody can tell how it ended, unless the node comes back. */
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
  /** How far a peer is that joined. */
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
  /** How far the drain of a node is. Refused when its resourceVersion has moved. */
  | (Fenced & {
      readonly kind: 'node.drained';
      readonly node: string;
      readonly resourceVersion: string;
      readonly condition: Omit<Condition, 'lastTransitionTime'>;
    })
  /** Every member supports `level`: it is the active one from here on. Refused when it is not above the active one. */
  | (Fenced & { readonly kind: 'level.raise'; readonly level: number })
  /** A key of the cluster itself, which takes the place of the one of that name (src/model/security/own-secrets.ts). */
  | (Fenced & { readonly kind: 'secret.keep'; readonly sealed: SealedSecret })
  /** What happened to objects, for people: counted by what it says. At most `limits.eventsMax` are kept. */
  | (Fenced & { readonly kind: 'event.record'; readonly events: readonly SeenEvent[] })
  // The agents' gateway. --------------------------------------------------------------------------------------
  /**
   * A node opened a session: it is ready, with these properties. Its lost assignments that it still runs come back if
   * nobody holds their slot by now; its lost assignments that it does not run are deleted.
   */
  | (Fenced & {
      readonly kind: 'node.register';
      readonly node: string;
      readonly address: string;
      readonly labels: Readonly<Record<string, string>>;
      readonly capacity: Resources;
      readonly runtimes: readonly Runtime[];
      /** From level 2 on. */
      readonly capabilities?: readonly Capability[];
      /** Of agents with `hardware`, from level 2 on. */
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
  /** Where the proxy of a node listens, and what it cannot serve. */
  | (Fenced & { readonly kind: 'node.proxy'; readonly node: string; readonly proxy: NodeProxy })
  /** How a run of a hook ended on `node`. Ignored if the run is not there, or not on this node. */
  | (Fenced & {
      readonly kind: 'hook.end';
      readonly service: string;
      readonly run: string;
      readonly node: string;
      readonly end: HookEnd;
    });

/** Whose write a command is, and which: what the state remembers of it (records.ts, OperationRow). */
export interface Origin {
  /** The name of a token; `anonymous` in an open cluster. */
  readonly actor: string;
  readonly method: string;
  /** Without the query; at most `limits.operationPathCharsMax` characters. */
  readonly path: string;
  /** Remote address of whoever asked. */
  readonly from: string;
  /** Their User-Agent, at most `limits.operationAgentCharsMax` characters. */
  readonly agent: string;
  /** 32 hex digits: random, or a digest of actor, method, path and `Idempotency-Key`. Applied once, however often it comes. */
  readonly operation: string;
  /** With an `Idempotency-Key` alone: of the body, the query and the preconditions. */
  readonly bodyDigest?: string | undefined;
  /** Present for a developer, whom apply keeps away from privileged objects (state/authorization.ts). */
  readonly role?: 'developer' | undefined;
  /** Of a key `rv:RV:RANDOM`: a log index that its author had seen before the first try. */
  readonly since?: number | undefined;
}

export type Command = CommandBody & {
  readonly schema: typeof commandSchemaVersion;
  /** Names in logs a command that is no operation: a random UUID. */
  readonly requestId?: string | undefined;
  /** Of a user's command; controllers and agents have none, nor have commands of before there were operations. */
  readonly origin?: Origin | undefined;
};

/** By kind, the active level (level.ts) from which on a command may stand in the log. `level.raise` is proposed below the level it names. */
export const commandLevels: Readonly<Record<CommandBody['kind'], number>> = {
  'manifest.apply': 1,
  'leadership.moved': 1,
  'service.scale': 1,
  'service.undo': 1,
  'service.restart': 1,
  'service.rollout': 2,
  'service.stop': 2,
  'service.start': 2,
  'service.delete': 1,
  'route.delete': 2,
  'setting.put': 1,
  'setting.delete': 1,
  'secret.put': 2,
  'secret.delete': 2,
  'secret.reseal': 2,
  'secret.keep': 2,
  'session.end': 2,
  'token.create': 2,
  'token.delete': 2,
  'node.delete': 1,
  'node.schedule': 2,
  'node.drain': 2,
  'service.move': 2,
  'service.unbind': 3,
  'node.label': 2,
  'node.evict': 2,
  'node.drained': 2,
  'node.proxy': 2,
  'assignment.create': 1,
  'assignment.createSome': 2,
  'assignment.stop': 1,
  'assignment.preempt': 2,
  'assignment.release': 3,
  'service.conditions': 1,
  'service.autoscale': 2,
  'rollout.promote': 2,
  'rollout.revert': 2,
  'node.state': 1,
  'event.record': 1,
  'level.raise': 1,
  'node.register': 1,
  'assignment.report': 1,
  'security.found': 2,
  'security.lock': 2,
  'security.rotate': 2,
  'security.forget': 2,
  'invite.create': 2,
  'machine.join': 2,
  'machine.admit': 2,
  'machine.restore': 2,
  'machine.renew': 2,
  'machine.progress': 2,
  'machine.remove': 2,
  'hook.give': 2,
  'hook.lose': 2,
  'hook.end': 2,
  ...jobCommandLevels,
  ...mergeParts(features, 'commands'),
};

export interface ObjectChange {
  readonly kind: (typeof manifestKinds)[number];
  readonly name: string;
  readonly action: 'created' | 'updated' | 'deleted' | 'unchanged';
}

/** What applying a command answered; the same on every peer. */
export type CommandResult =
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
  | { readonly kind: 'done'; readonly outcomes?: readonly StepOutcome[] }
  | {
      readonly kind: 'refused';
      readonly code: ErrorCode;
      readonly message: string;
      readonly issues: readonly Issue[];
    };

/** What applying one entry answered: an operation that was known already is not run again. */
export type EntryResult =
  | CommandResult
  | { readonly kind: 'repeated'; readonly index: number; readonly result: CommandResult };
