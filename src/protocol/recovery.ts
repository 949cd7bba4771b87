// Requests and results of the commands that work on a data directory while no peer runs on it.

import type { AppMember } from '../model/apps.ts';
import type { Assignment, Node, Volume } from '../model/objects.ts';
import type { Takeover } from '../model/takeover.ts';
import type { BackupHeader } from './backup.ts';

/** The reason of a node's condition `Ready` from a restore until its agent connects. */
export const restoredReason = 'ClusterRestored';

export interface BackupFiles {
  readonly backupFile: string;
  /** File with the recovery key of a secure cluster. */
  readonly keyFile?: string | undefined;
  /** In place of `keyFile`. */
  readonly recoveryKey?: string;
}

export interface CheckedBackup {
  readonly header: BackupHeader;
  readonly isSecure: boolean;
  /** The certificates of its CAs, as PEM. */
  readonly authorities: readonly string[];
  /** The addresses of its nodes. */
  readonly hosts: readonly string[];
  readonly hasContainers: boolean;
}

export interface RestoreOptions extends BackupFiles {
  readonly configFile: string;
  /** Which of its `[[peer]]` the restored one is. */
  readonly id: string;
  /** Absent or empty. */
  readonly dataDir: string;
  /** On an installed machine: the directory of its new agent, which takes over the node `id`. */
  readonly agentDir?: string;
  /** No machine has survived, so the apps with data in their directories begin as stopped. */
  readonly isAllLost?: boolean;
}

export interface Restored {
  readonly header: BackupHeader;
  /** Of the new cluster. */
  readonly clusterId: string;
  /** Its log begins behind this index. */
  readonly index: number;
  /** Ids of the other peers in the file: they are to join. */
  readonly others: readonly string[];
  /** With an admin token, for a secure cluster. An installed machine asks its running peer instead. */
  readonly access:
    | { readonly cluster: string; readonly peers: readonly string[]; readonly token: string }
    | undefined;
}

export interface StoppedPeer {
  readonly configFile: string;
  /** Which peer the directory belongs to. */
  readonly id: string;
  readonly dataDir: string;
}

export interface RecoverOptions extends StoppedPeer {
  /** False: report without changing anything. */
  readonly apply: boolean;
  /** Makes it a takeover: the nodes whose machines the user has confirmed to be off. */
  readonly lost?: readonly string[] | undefined;
}

/** What an operator needs to choose among several data directories. */
export interface Survivor {
  readonly id: string;
  readonly storeId: string;
  readonly clusterId: string;
  readonly epoch: number;
  readonly term: number;
  /** Of the last entry. The log with the highest term, and of those the highest index, holds most. */
  readonly lastTerm: number;
  readonly lastIndex: number;
  /** Its log was damaged, and holds less than it did. */
  readonly impaired: boolean;
  /** Its state was found not to be the one that the others had: what it holds may be wrong. */
  readonly differs: boolean;
  /** Ids of the voters by its log, this peer among them or not. */
  readonly voters: readonly string[];
}

/** The state after the last entry of a stopped peer, whether that was committed or not. */
export interface LastState {
  readonly found: Survivor;
  /** Of that entry. */
  readonly timeMs: number;
  readonly level: number;
  /** The takeover that this peer has given way to, and knows nothing since. */
  readonly gaveWayTo?: Takeover | undefined;
  /** Voters and learners, and the peer that it has given way to. */
  readonly peers: readonly { readonly id: string; readonly api: string }[];
  readonly nodes: readonly Node[];
  readonly members: readonly AppMember[];
  readonly replicas: readonly Assignment[];
  readonly volumes: readonly Volume[];
}

export interface Recovery {
  readonly found: Survivor;
  /** Where it starts again; undefined when nothing was changed. */
  readonly begun: { readonly index: number; readonly epoch: number } | undefined;
  /** Present for the data of a release before the previous one. */
  readonly migration?: {
    /** Once it is migrated: the copy of the old directory. */
    readonly kept?: string;
    /** Services that the last requests had given several writers on one volume or directory. */
    readonly stopped?: readonly string[];
  };
}
