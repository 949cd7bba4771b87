// The options of a peer: its entry in cluster.toml, and the adapters for its ports.

import type { RaftConfig } from '../../../raft/config.ts';
import type { PeerId } from '../../../raft/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Log } from '../../lib/log.ts';
import type { SavedPlaces } from './membership/saved-places.ts';
import type { SeenRuns } from './membership/seen-runs.ts';
import type { MismatchFlag } from './mismatch-flag.ts';
import type { CommandCodec, LogStore, StateStore, Transport } from './ports.ts';
import type { CompactionBounds } from './snapshots/compactor.ts';

export interface PeerOptions {
  /** From cluster.toml. */
  readonly clusterName: string;
  readonly founders: readonly { readonly peerId: PeerId; readonly api: string; readonly raft: string }[];
  readonly peerId: PeerId;
  /**
   * If true, a peer with an empty disk waits to be added to a running cluster instead of bootstrapping one.
   */
  readonly joins: boolean;
  readonly version: string;
  /** The highest level that this build supports. */
  readonly supportedLevel: number;
  readonly raftConfig: RaftConfig;
  /** How much of its log it keeps. */
  readonly compaction: CompactionBounds;
  readonly log: LogStore;
  readonly seenRuns: SeenRuns;
  readonly savedPlaces: SavedPlaces;
  readonly stateStore: StateStore;
  /** Of the state in that store. */
  readonly mismatchFlag: MismatchFlag;
  readonly codec: CommandCodec;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Seeds election time-outs. */
  readonly seed: number;
  /** A fresh request id: a random UUID. */
  readonly requestId: () => string;
  /** 128 bits in hex of a text. */
  readonly hash: (text: string) => string;
  readonly logger: Log;
  /** The peer has stopped after a fatal error; the caller should exit the process. */
  readonly onFatal: (error: unknown) => void;
}
