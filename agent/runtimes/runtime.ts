// What runs a workload: the one interface through which launcher and supervisor start, find and stop replicas.
//
// A new runtime (containers, wasm, static sites) is a file that implements `Runtime`, its line in the table of runtimes.ts,
// and a call of `runtimeSuite` (test/agent/runtime-suite.ts). It has to provide:
//
// U1. A start outlives the agent. The next agent finds it by its handle, or by the assignment alone if the last agent
//     ended before it could save the handle.
// U2. At most one start of a replica runs at a time: `find` never says `neverStarted` of one that may have run.
// U3. The exit code is recorded while no agent runs, too.
// U4. The logs of a replica are the file `logFileOf`: all its output, in order, also while no agent runs. The runtime only
//     appends to this file, and opens it for appending, because the agent shortens it in place.
// U5. `signal` reaches everything that belongs to a start, and `isGone` waits for all of it.
// U6. If a workload or its node lacks something, the runtime returns a message for the owner, and throws nothing.
// U7. The program gets its arguments, its input (attempt.ts) and the variables of docs/reference/agents.md, "Processes".
// U8. A start stays within `resources.limits`, and its end tells if it was killed for memory.
// U9. The program gets its secrets as secrets/opening.ts says.

import type { Readable, Writable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { Check } from '../../src/model/services/health.ts';
import type { ReplicaImage } from '../../src/model/services/image-pin.ts';
import type { ProcessIdentity } from '../../src/protocol/agent/agent-directory.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import type { TerminalSize } from '../../src/protocol/agent/tunnel.ts';
import type { Machine } from '../fingerprint/machine.ts';
import type { Answer } from '../hooks/command.ts';
import type { SecretOpening } from '../secrets/opening.ts';
import type { Cgroups } from './process/cgroups.ts';
import type { EventLoops } from './process/event-loops.ts';

/**
 * Names one start of a replica. The agent saves it in the replica's record, compares it, and shows its `pid`; the rest is
 * for the runtime that made it. Released agents read these records, so its form is fixed: a runtime keeps further
 * knowledge in `runFileOf`.
 */
export type Handle = ProcessIdentity;

export const isSameHandle = (a: Handle, b: Handle): boolean => isDeepStrictEqual(a, b);

export interface RuntimeOptions {
  readonly agentId: string;
  readonly nodeId: string;
  /** Undefined before the agent has joined one. */
  readonly clusterId: () => string | undefined;
  /** The agent's. */
  readonly directory: string;
  /** `imageOf` or `imageVolumesOf` has changed for a replica that runs. */
  readonly onReport: (assignmentId: string) => void;
  /** See lease.ts. */
  readonly leaseFile: string;
  /** U4: where the agent reads the output of an assignment. */
  readonly logFileOf: (assignmentId: string) => string;
  /** The runtime's own file for an assignment, in a form of its choice. */
  readonly runFileOf: (assignmentId: string) => string;
  readonly eventLoops: EventLoops;
  readonly controlGroups: Cgroups;
  readonly secrets: SecretOpening;
  readonly machine: Machine;
}

/** What a start uses, with everything that belongs to it. */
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
  /** Called once, after `start` has resolved: the start has probably ended, and `isAlive` tells. */
  readonly onExit: (handle: Handle) => void;
}

export type Started =
  | { readonly kind: 'started'; readonly handle: Handle }
  /** `message` names what is missing. */
  | { readonly kind: 'failed'; readonly message: string };

export type Found =
  | { readonly kind: 'alive'; readonly handle: Handle }
  /** What it started in turn may still live. */
  | { readonly kind: 'ended'; readonly handle: Handle }
  | { readonly kind: 'neverStarted' }
  /** The machine lost its power, and with it perhaps the record of a start. */
  | { readonly kind: 'unknown' };

export type RunEnd =
  /** The program could not be run: `message` names what is missing. */
  | { readonly kind: 'notExecuted'; readonly message: string }
  /** `code` is 128 + number for a signal, as shells have it. */
  | {
      readonly kind: 'exited';
      readonly code: number;
      readonly signal: string | undefined;
      /** In words: processes of it were killed for memory. */
      readonly outOfMemory?: string;
    };

/** A program that runs beside a workload, as a health check does. */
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
  /** The end of what it wrote. */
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

/** A program that runs beside a workload, connected to streams. */
export interface Attached {
  /** Its end is the end of the program's standard input; a terminal has none. */
  readonly input: Writable;
  readonly output: Readable;
  /** Absent with a terminal. */
  readonly errorOutput?: Readable;
  /** Without effect where there is no terminal. */
  resize(size: TerminalSize): void;
  signal(name: NodeJS.Signals): void;
  /** Nobody is connected any more: kills what still runs of it. */
  close(): void;
  /** How it ended: `code` as in {@link RunEnd}, or why there is none. Never rejects. What it wrote may still be in its streams. */
  readonly ended: Promise<{ readonly code: number } | { readonly failure: string }>;
}

/** A command of a hook. */
export interface HookCommand extends BesideOptions {
  /** Beside those of the workload. */
  readonly variables: Readonly<Record<string, string>>;
  /** Gets its output. */
  readonly logFile: string;
}

export interface Runtime {
  /** Whether this node has what the runtime needs. */
  isInstalled(): Promise<boolean>;
  /** Why `isInstalled` last said no although the node has the runtime, with a hint. */
  readonly problem?: string | undefined;
  /** Brings what a start needs to this node, unless `isWanted` says no meanwhile. Answers why it cannot. Absent: it needs nothing. */
  obtain?(assigned: Assigned, isWanted: () => boolean, onProgress?: () => void): Promise<string | undefined>;
  /** Writes `workload.files`, and returns the reason of a failure. Absent: `start` provides them. */
  writeFiles?(assigned: Assigned): Promise<string | undefined>;
  /** Called before the record says that a start is under way, so that `find` can tell whether there was one. Makes `runFileOf`. May throw. */
  prepare(assigned: Assigned): void;
  start(options: StartOptions): Promise<Started>;
  /** Paths of the image's volumes that it keeps for a replica which was started or found. Absent: it keeps none. */
  imageVolumesOf?(assigned: Assigned): readonly string[];
  /** The image of a replica that was started or found. */
  imageOf?(assigned: Assigned): ReplicaImage | undefined;
  /** The check of that image, if it applies. */
  healthcheckOf?(assigned: Assigned): ImageCheck | undefined;
  /** Creates the source of a mount, so that the program can write to it. Called after `obtain`. May throw. */
  createMountSource(assigned: Assigned, path: string): Promise<void>;
  /** What became of a start of an earlier agent. `handle`: from its record, if that has one. */
  find(assigned: Assigned, handle: Handle | undefined): Promise<Found>;
  /** True while the workload's main process lives. */
  isAlive(handle: Handle): boolean;
  /** True if something of the start was there to receive it. */
  signal(assigned: Assigned, handle: Handle, signal: NodeJS.Signals): boolean;
  /** Undefined: it has ended, or the system does not tell. Called for all replicas in one turn, every few seconds. */
  measure(assigned: Assigned, handle: Handle): Measured | undefined;
  /** Why a start that uses `memory` bytes may not go on: it is past its limit. Undefined: it may. */
  outOfMemory(assigned: Assigned, memory: number): string | undefined;
  /**
   * Ends the start when the lease of the node is over (lease.ts), also while no agent runs. Called before the start without a handle, after
   * it with one, and again by each agent.
   */
  guard(assigned: Assigned, handle: Handle | undefined): void;
  /** Ends the guards of the start, which then needs no lease. `handle`: undefined if it has no process. */
  endGuard(assigned: Assigned, handle: Handle | undefined): void;
  /** True when nothing of the start is left, and `endOf` knows all that it will know. */
  isGone(assigned: Assigned, handle: Handle): boolean;
  /** How the last start ended; undefined if nothing recorded it. */
  endOf(assigned: Assigned): RunEnd | undefined;
  /**
   * Runs a program in the folder and environment of a workload that runs. `onEnd` is called once, in a later turn, unless the returned
   * function ended the program before.
   */
  runBeside(options: BesideOptions, onEnd: (end: BesideEnd) => void): () => void;
  /** The same for many runs, one after the other, whose output is not read. It costs the agent much less. */
  repeatBeside(options: BesideOptions): Repeated;
  /** Runs a command of a hook in a place like that of the workload, which may not run. Absent: it runs in the folder of that one. */
  runHook?(hook: HookCommand, signal: AbortSignal): Promise<Answer>;
  /** Runs a program in the place of a workload that runs, connected to streams: `orion exec`. Rejects with what is missing. */
  attach(options: AttachOptions): Promise<Attached>;
  /** Whether a folder is at `path` there. Relative paths begin at the folder of the workload. */
  isFolder(assigned: Assigned, path: string): Promise<boolean>;
  /** A tar file of what is at `path` there: all its names begin with the last part of that path. Rejects if nothing is there. */
  readPath(assigned: Assigned, path: string): Promise<Readable>;
  /** Unpacks a tar file in the folder `path` there. */
  writePath(assigned: Assigned, path: string, tar: Readable): Promise<void>;
  /** What the last start passed to `process.send`; undefined if it cannot, or was not asked to. */
  sentBy(assigned: Assigned): readonly string[] | undefined;
  /**
   * Resolves when a start that ended is over: the logs have all output (U4), and what was killed of it is out of the process
   * table. At the latest after `timeoutMs`.
   */
  flushLogs(assigned: Assigned, timeoutMs: number): Promise<void>;
  /** The replica has ended, and is not started again soon: gives back what its last start held beside its files. */
  release(assigned: Assigned): void;
  /** Removes what the runtime keeps for a replica that is no more, except its logs. May throw. */
  remove(assigned: Assigned): void;
}
