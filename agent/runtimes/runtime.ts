// The one interface through which replica steps and the supervisor start, find and stop replicas.
//
// A new runtime needs a file that implements `Runtime`, a line in runtimes.ts, and a call of `runtimeSuite`
// (test/agent/runtime-suite.ts). It must guarantee:
//
// U1. A start outlives the agent. The next agent finds it by its handle, or by the assignment alone if the handle was not saved
//     in time.
// U2. At most one start of a replica runs at a time: `find` never returns `neverStarted` for one that may have run.
// U3. The exit code is recorded even while no agent runs.
// U4. All output of a replica goes to the file `logFileOf`, in order, even while no agent runs. The runtime opens it in append
//     mode and only appends, because the agent shortens it in place.
// U5. `signal` reaches every process of a start, and `isGone` waits for all of them.
// U6. If a workload or its node lacks something, the runtime returns a message for the user instead of throwing.
// U7. The program gets its arguments, its input (attempt.ts) and the variables of docs/reference/agents/replicas.md, "Processes".
//     An attempt can write to $ORION_OUTPUT (replicas/output.ts).
// U8. A start stays within `resources.limits`, and its end reports an OOM kill.
// U9. The program gets its secrets as described in secrets/opening.ts.

import type { Readable, Writable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { ArchiveClient } from '../../src/client/archives.ts';
import type { Check } from '../../src/model/services/health.ts';
import type { ImageId, ReplicaImage } from '../../src/model/services/image-pin.ts';
import type { SiteReport } from '../../src/model/services/site-schema.ts';
import type { ProcessIdentity } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { TerminalSize } from '../../src/protocol/agent/tunnel.ts';
import type { Machine } from '../fingerprint/machine.ts';
import type { Answer } from '../hooks/command.ts';
import type { ServiceNames } from '../network/names/service-names.ts';
import type { SecretOpening } from '../secrets/opening.ts';
import type { Cgroups } from './process/cgroups.ts';
import type { EventLoops } from './process/event-loops.ts';

/**
 * Identifies one start of a replica. The agent saves it in the replica's record, compares it, and shows its `pid`; the rest is
 * for the runtime. Released agents read these records, so its form is fixed. A runtime keeps further state in `runFileOf`.
 */
export type Handle = ProcessIdentity;

export const isSameHandle = (a: Handle, b: Handle): boolean => isDeepStrictEqual(a, b);

export interface RuntimeOptions {
  readonly agentId: string;
  readonly nodeId: string;
  /** Undefined until the agent has joined a cluster. */
  readonly clusterId: () => string | undefined;
  /** Whether its cluster is secure. Absent: it is not. */
  readonly isSecure?: () => boolean;
  /** The agent's directory. */
  readonly directory: string;
  /** `imageOf`, `imageVolumesOf`, `endpointOf` or `warningsOf` has changed for a replica that runs. */
  readonly onReport: (assignmentId: string) => void;
  /** U4: where the agent reads the output of an assignment. */
  readonly logFileOf: (assignmentId: string) => string;
  /** The runtime's own file for an assignment, in a form of its choice. */
  readonly runFileOf: (assignmentId: string) => string;
  readonly eventLoops: EventLoops;
  readonly cgroups: Cgroups;
  readonly secrets: SecretOpening;
  readonly machine: Machine;
  readonly archives: Pick<ArchiveClient, 'read'>;
  /** Absent: this agent provides none. */
  readonly names?: Pick<ServiceNames, 'extraHosts' | 'routedUrls'> | undefined;
}

/** How other apps reach a container on a shared network. */
export interface Endpoint {
  /** On the network of its app. */
  readonly address: string;
  /** On a network that it shares with a user's proxy. */
  readonly sharedAddress?: string | undefined;
  /** The ports of its image, such as `5432/tcp`, and the others on which it listens. */
  readonly exposed: readonly string[];
}

/** The resource usage of all processes of a start. */
export interface Measured {
  /** Since it began. */
  readonly cpuSeconds: number;
  /** Resident, in bytes. */
  readonly memory: number;
  /** Of a Node program. */
  readonly eventLoopLagMs: number | undefined;
}

export interface StartOptions {
  readonly assigned: Assigned;
  /** The chosen ports by name. */
  readonly ports: Readonly<Record<string, number>>;
  /** Called once, after `start` has resolved, when the start has probably ended. `isAlive` confirms it. */
  readonly onExit: (handle: Handle) => void;
}

export type Started =
  | { readonly kind: 'started'; readonly handle: Handle }
  /** `message` names what is missing. */
  | { readonly kind: 'failed'; readonly message: string };

export type Found =
  | { readonly kind: 'alive'; readonly handle: Handle }
  /** Its descendants may still be alive. */
  | { readonly kind: 'ended'; readonly handle: Handle }
  | { readonly kind: 'neverStarted' }
  /** A power cut may have lost the record of a start. */
  | { readonly kind: 'unknown' };

export type RunEnd =
  /** The program could not be run: `message` names what is missing. */
  | { readonly kind: 'notExecuted'; readonly message: string }
  /** For a signal, `code` is 128 + its number, as in shells. */
  | {
      readonly kind: 'exited';
      readonly code: number;
      readonly signal: string | undefined;
      /** A message, if any of its processes were OOM-killed. */
      readonly outOfMemory?: string;
    };

/** A program that runs next to a workload, such as a health check. */
export interface BesideOptions {
  readonly assigned: Assigned;
  readonly ports: Readonly<Record<string, number>>;
  /** Program and arguments. */
  readonly argv: readonly string[];
}

export interface BesideEnd {
  /** `exited with code 1`, or why it could not be started. */
  readonly words: string;
  readonly hasSucceeded: boolean;
  /** The tail of its output. */
  readonly output: string;
  /** The runtime could not be reached, which says nothing about the workload. */
  readonly isInconclusive?: true;
}

/** The HEALTHCHECK of an image. */
export interface ImageCheck {
  readonly check: Check;
  readonly startSeconds: number;
}

export interface Repeated {
  /** One run at a time. `onEnd` is called once, in a later turn, unless `end` is called before. */
  run(onEnd: (end: BesideEnd) => void): void;
  /** Kills what runs. Called at the latest when the workload ends; another run may follow. */
  end(): void;
}

export interface AttachOptions extends BesideOptions {
  /** Absent: without a terminal; `term` is its type, for the variable TERM. */
  readonly terminal?: TerminalSize & { readonly term: string };
}

/** A program that runs next to a workload, connected to streams. */
export interface Attached {
  /** Ending it closes the program's standard input, except with a terminal. */
  readonly input: Writable;
  readonly output: Readable;
  /** Absent with a terminal. */
  readonly errorOutput?: Readable;
  /** Without effect where there is no terminal. */
  resize(size: TerminalSize): void;
  signal(name: NodeJS.Signals): void;
  /** The client has disconnected: kills the remaining processes. */
  close(): void;
  /**
   * Resolves with `code` as in {@link RunEnd}, or the reason why there is none. Never rejects. Output may still be buffered in
   * the streams.
   */
  readonly ended: Promise<{ readonly code: number } | { readonly failure: string }>;
}

/** A command of a hook. */
export interface HookCommand extends BesideOptions {
  /** In addition to the workload's variables. */
  readonly variables: Readonly<Record<string, string>>;
  /** Gets its output. */
  readonly logFile: string;
  /** Called once it runs, with the mark of its processes (process-table.ts). */
  readonly onStarted?: (mark: number) => void;
}

export interface IsolateOptions {
  /** From `forIsolation` (isolated.ts), without the paths of its volumes. */
  readonly assigned: Assigned;
  /** Takes the place of the agent's directory: it has `volumes/NAME/data` for each volume. */
  readonly directory: string;
  readonly ports: Readonly<Record<string, number>>;
  readonly signal: AbortSignal;
}

export interface Isolated {
  /** A process in its network namespace. */
  readonly pid: number;
  /** The HEALTHCHECK of its image. */
  readonly check: ImageCheck | undefined;
  /** The TCP ports that its image names. */
  readonly exposedPorts: readonly number[];
  /** Sends its stop signal, and resolves with the number of that. Absent if only `stop` can end it. */
  askToStop?(): Promise<number>;
  /** The tail of its output so far. Absent if only `endOf` has that. */
  output?(): Promise<string>;
  /** Like `Runtime.runBeside`. */
  run(argv: readonly string[], onEnd: (end: BesideEnd) => void): () => void;
  /** Undefined while its program runs. */
  endOf(): Promise<BesideEnd | undefined>;
  /** Resolves when nothing of it is left. */
  stop(): Promise<void>;
}

export interface Runtime {
  /** Whether this node has what the runtime needs. */
  isInstalled(): Promise<boolean>;
  /** Why `isInstalled` last returned false although the node has the runtime, with a hint. */
  readonly problem?: string | undefined;
  /** Fetches what a start needs, unless `isWanted` turns false. Returns the reason of a failure. Absent if nothing is needed. */
  obtain?(
    assigned: Assigned,
    isWanted: () => boolean,
    onProgress?: (amount?: string) => void,
  ): Promise<string | undefined>;
  /** Writes `workload.files`, and returns the reason of a failure. Absent: `start` provides them. */
  writeFiles?(assigned: Assigned): Promise<string | undefined>;
  /**
   * Creates `runFileOf` before the record marks a start as in flight, so that `find` can determine whether there was one. May
   * throw.
   */
  prepare(assigned: Assigned): void;
  start(options: StartOptions): Promise<Started>;
  /** Paths of the image's volumes that it keeps for a replica which was started or found. Absent: it keeps none. */
  imageVolumesOf?(assigned: Assigned): readonly string[];
  /** The VOLUMEs of its image that have neither a mount nor data on this node. Called after `obtain`. Creates nothing, and may throw. */
  newImagePathsOf?(assigned: Assigned): Promise<readonly string[]>;
  /** The image of a replica that was started or found. */
  imageOf?(assigned: Assigned): ReplicaImage | undefined;
  /** The image that a replica is about to start in place of its pin, because a user has moved the tag. Known after `obtain`. */
  movedTagOf?(assigned: Assigned): ReplicaImage | undefined;
  /** The id of the image that had its tag on this node at its first start. Empty if none had. */
  taggedIdOf?(assigned: Assigned): string | undefined;
  /** The image with which a replica would start now. Called after `obtain`. Undefined if that start would fail. */
  nextImageOf?(assigned: Assigned): Promise<ReplicaImage | undefined>;
  /** Makes the replica start with `image`, and not with the one that `obtain` has just pulled. */
  stayWith?(assigned: Assigned, image: ImageId): void;
  /** Undefined unless it runs on a shared network. */
  endpointOf?(assigned: Assigned): Endpoint | undefined;
  /** What a start is missing although the service asks for it, such as a memory limit that the kernel does not support. */
  warningsOf?(assigned: Assigned): readonly string[];
  /** What a start has to wait for, such as "the container of vpn". Undefined if nothing. Polled. */
  startBlocker?(assigned: Assigned): string | undefined;
  /** Why a running replica has to be restarted. Undefined if it need not. Polled. */
  faultOf?(assigned: Assigned): string | undefined;
  /** Whether it was started on other networks than it needs now. */
  isRewired?(assigned: Assigned): boolean;
  /** The subnets and addresses of a running replica, and the time zone of the node. */
  siteOf?(assigned: Assigned): SiteReport | undefined;
  /** The check of that image, if it applies. */
  healthcheckOf?(assigned: Assigned): ImageCheck | undefined;
  /** Creates the source of a mount, so that the program can write to it. Called after `obtain`. May throw. */
  createMountSource(assigned: Assigned, path: string): Promise<void>;
  /** Gives the empty `directory` the files, mode and owner of `path` in the image. False if the image lacks it. Called after `obtain`. May throw. */
  copyFromImage?(
    assigned: Assigned,
    copy: { readonly path: string; readonly directory: string },
  ): Promise<boolean>;
  /** Whether root opens the sources of mounts, so that no other user needs their paths. Absent: false. */
  mountsAsRoot?(): boolean;
  /** Finds an earlier agent's start. `handle` comes from its record, if that has one. */
  find(assigned: Assigned, handle: Handle | undefined): Promise<Found>;
  /** True while the workload's main process lives. */
  isAlive(handle: Handle): boolean;
  /** True if any process of the start received the signal. */
  signal(assigned: Assigned, handle: Handle, signal: NodeJS.Signals): boolean;
  /** Undefined if it has exited or the system reports nothing. Called for all replicas in one turn, every few seconds. */
  measure(assigned: Assigned, handle: Handle): Measured | undefined;
  /** A message if `memory` bytes exceed the start's limit. */
  outOfMemory(assigned: Assigned, memory: number): string | undefined;
  /** How the guard finds and kills the start (lease-guard.ts). `handle` is undefined before the start. */
  guardTarget(assigned: Assigned, handle: Handle | undefined): GuardTarget;
  /** True when no process of the start is left, and `endOf` is final. */
  isGone(assigned: Assigned, handle: Handle): boolean;
  /** How the last start ended; undefined if nothing recorded it. */
  endOf(assigned: Assigned): RunEnd | undefined;
  /**
   * Runs a program in the directory and environment of a running workload. `onEnd` is called once, in a later turn, unless the
   * returned function cancels the program first.
   */
  runBeside(options: BesideOptions, onEnd: (end: BesideEnd) => void): () => void;
  /** Like `runBeside`, for many consecutive runs whose output is discarded. Much cheaper for the agent. */
  repeatBeside(options: BesideOptions): Repeated;
  /**
   * Runs a hook's command in an environment like the workload's, which need not be running. If absent, the command runs in the
   * workload's directory.
   */
  runHook?(hook: HookCommand, signal: AbortSignal): Promise<Answer>;
  /**
   * Runs a program in a running workload's environment, connected to streams, for `orion exec`. Rejects if something is
   * missing.
   */
  attach(options: AttachOptions): Promise<Attached>;
  /** Like `obtain`, before `isolate`. Rejects with the reason of a failure. Absent if nothing is needed. */
  obtainIsolated?(assigned: Assigned, signal: AbortSignal): Promise<void>;
  /** Starts a workload on other volumes, apart from everything else (isolated.ts). Rejects with the reason if it cannot. */
  isolate(options: IsolateOptions): Promise<Isolated>;
  /** Whether `path` is a directory, as the workload sees it. Relative paths start at the workload's directory. */
  isFolder(assigned: Assigned, path: string): Promise<boolean>;
  /** Packs `path` as a tar stream whose names all begin with its last component. Rejects if it does not exist. */
  readPath(assigned: Assigned, path: string): Promise<Readable>;
  /** Unpacks a tar stream into the directory `path`. */
  writePath(assigned: Assigned, path: string, tar: Readable): Promise<void>;
  /** What the last start passed to `process.send`; undefined if it cannot, or was not asked to. */
  sentBy(assigned: Assigned): readonly string[] | undefined;
  /** Resolves when the logs have all output of an ended start (U4) and its killed processes are reaped, or after `timeoutMs`. */
  flushLogs(assigned: Assigned, timeoutMs: number): Promise<void>;
  /** The replica has ended and no restart is scheduled: frees what its last start held, except its files. */
  release(assigned: Assigned): void;
  /** Removes everything that the runtime keeps for a removed replica, except its logs. May throw. */
  remove(assigned: Assigned): void;
}

export interface GuardTarget {
  readonly handle: Handle | undefined;
  /** The mark of all the replica's processes. */
  readonly mark: number;
  /** A command that kills the replica if it runs as another user. */
  readonly killer?: readonly string[];
}
