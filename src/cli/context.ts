// The dependencies of commands: the standard streams, and the programs that only some commands need.
// src/programs.ts imports those lazily, so that `orion get` loads neither server nor agent.

import type { BaseContext } from 'clipanion';
import type { ReadStream, WriteStream } from 'node:tty';
import type { OrionClient } from '../client/index.ts';
import type { Log } from '../lib/log.ts';
import type {
  BackupFiles,
  CheckedBackup,
  LastState,
  RecoverOptions,
  Recovery,
  Restored,
  RestoreOptions,
  StoppedPeer,
} from '../protocol/recovery.ts';

interface PeerOptions {
  /** File of the cluster's configuration. */
  readonly configFile: string;
  /** Which of its `[[peer]]` this process is. */
  readonly id: string;
  readonly dataDir: string;
  /** URLs of peers of the running cluster to join; empty for an initial member. */
  readonly join: readonly string[];
  readonly log: Log;
  /** Aborts when the process is asked to stop, which cancels a start that waits for disk space. */
  readonly signal: AbortSignal;
  /** The peer has stopped after a fatal error; the process must exit. */
  readonly onFatal: (error: unknown) => void;
}

interface AgentOptions {
  /** URLs of peers' APIs. */
  readonly peers: string[];
  readonly nodeId: string;
  readonly dataDir: string;
  readonly labels: Record<string, string>;
  readonly address?: string;
  readonly insecure?: boolean;
  /** Cluster id that this agent may move to, once, after a restore. */
  readonly acceptCluster?: string;
  /** Where the proxy of this machine serves routes and names. */
  readonly proxyPorts?: { readonly http?: number; readonly https?: number; readonly dns?: number };
  readonly log: Log;
}

interface TuiOptions {
  /** URLs of peers' APIs. */
  readonly peers: readonly string[];
  /** Creates a client for these peers, or for a member of their federation. */
  readonly openClient: (peers: readonly string[], member?: string) => OrionClient;
  /** The member to show first. */
  readonly member: string | undefined;
  /** Name of the context; undefined when peers were named by hand. */
  readonly context: string | undefined;
  readonly readOnly: boolean;
  /** Draw with ASCII alone, whatever the locale says. */
  readonly ascii: boolean;
  readonly stdin: ReadStream;
  readonly stdout: WriteStream;
  readonly env: Readonly<Record<string, string | undefined>>;
}

export interface Programs {
  /** The file that node runs as `orion`. */
  readonly mainFile: string;
  startPeer(options: PeerOptions): Promise<{ stop(): Promise<void> }>;
  /** Prints and verifies the log of a peer that does not run. */
  debugLog(options: {
    readonly directory: string;
    readonly json: boolean;
    readonly print: (line: string) => void;
  }): Promise<void>;
  /** Verifies a backup and its recovery key. */
  checkBackup(files: BackupFiles): Promise<CheckedBackup>;
  /** Makes the data directory of a new cluster's first peer. */
  restore(options: RestoreOptions): Promise<Restored>;
  /** Inspects the directory of a stopped peer; with `apply`, makes the peer the only voter. */
  recover(options: RecoverOptions): Promise<Recovery>;
  /** Throws FORMAT_TOO_OLD if this build would refuse the directory of a peer, which may be running. */
  assertRecentData(dataDir: string): Promise<void>;
  /** Reads the state with which that recovery would begin. */
  readLastState(peer: StoppedPeer): Promise<LastState>;
  /**
   * `stop` leaves the services running, `stopAll` stops them too, and `shutDown` has other nodes replace
   * them.
   */
  startAgent(
    options: AgentOptions,
  ): Promise<{ stop(): Promise<void>; stopAll(): Promise<void>; shutDown(): Promise<void> }>;
  /** Stops the agent of a directory and returns its pid; undefined if there is none. */
  stopAgent(directory: string, options: { readonly services: boolean }): Promise<number | undefined>;
  /** Runs the terminal UI until the user quits. */
  tui(options: TuiOptions): Promise<void>;
}

export interface Context extends BaseContext {
  readonly programs: Programs;
}
