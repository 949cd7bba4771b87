// The inputs of the model and the effects that it requests. It has no other contact with the outside.

import type { OrionClient } from '../../client/client.ts';
import type { OrionObject } from '../../model/objects.ts';
import type { LogLine } from '../../protocol/agent/logs.ts';
import type { NodeHistory, ServiceUsage, Usage } from '../../protocol/agent/usage.ts';
import type { ClusterView, LossResponse, RevisionView } from '../../protocol/api/api.ts';
import type { Restrictions } from '../../protocol/api/restrictions.ts';
import type { Stats } from '../../protocol/api/watch.ts';
import type { Summaries } from '../federation/summary-feed.ts';
import type { PeerEvent } from './freshness.ts';
import type { Polled } from './live-status.ts';
import type { Memory } from './memory.ts';
import type { Fetched } from './response.ts';
import type { UsageQuery } from './usage.ts';

/** A key name: `a`, `S`, `enter`, `escape`, `up`, `pagedown`, `ctrl-d`, `shift-left`, `space`. Pasted text arrives as many keys. */
export type Key = string;

export interface Mouse {
  readonly action: 'press' | 'wheelup' | 'wheeldown';
  readonly x: number;
  readonly y: number;
}

/** The wall clock is for the ages of objects, the monotonic clock for timeouts. */
export interface Now {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

export interface Change {
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED';
  readonly object: OrionObject;
}

export type Input =
  | { readonly kind: 'key'; readonly key: Key }
  | { readonly kind: 'mouse'; readonly mouse: Mouse }
  | { readonly kind: 'resize'; readonly width: number; readonly height: number }
  | { readonly kind: 'peer'; readonly event: PeerEvent }
  | { readonly kind: 'reset'; readonly items: readonly OrionObject[]; readonly resourceVersion: string }
  | { readonly kind: 'changes'; readonly changes: readonly Change[]; readonly resourceVersion: string }
  | { readonly kind: 'stats'; readonly stats: Stats }
  /** The local status of a peer that has no contact with a leader. */
  | { readonly kind: 'view'; readonly cluster: ClusterView }
  | { readonly kind: 'log.lines'; readonly stream: number; readonly lines: readonly LogLine[] }
  /** Without `error`, the stream is complete. */
  | { readonly kind: 'log.end'; readonly stream: number; readonly error: string | undefined }
  | { readonly kind: 'revisions'; readonly service: string; readonly items: readonly RevisionView[] }
  | { readonly kind: 'loss'; readonly node: string; readonly response: Fetched<LossResponse> }
  /** All volumes or all repositories, with their live status. */
  | { readonly kind: 'live'; readonly items: readonly Polled[] }
  /** Undefined if the request has failed. */
  | { readonly kind: 'restrictions'; readonly response: Restrictions | undefined }
  | { readonly kind: 'summaries'; readonly response: Summaries }
  | { readonly kind: 'usage.now'; readonly response: Fetched<Usage> }
  | { readonly kind: 'usage.service'; readonly name: string; readonly response: Fetched<ServiceUsage> }
  | { readonly kind: 'usage.node'; readonly name: string; readonly response: Fetched<NodeHistory> }
  | { readonly kind: 'written'; readonly write: Write; readonly outcome: string }
  | { readonly kind: 'failed'; readonly what: string; readonly error: string };

/** One write to the cluster. */
export interface Write {
  /** Names it in the message about its result: `scale service/web to 3`. */
  readonly what: string;
  /** Resolves with the result in a few words. */
  readonly send: (client: OrionClient) => Promise<string>;
}

export type Effect =
  | { readonly kind: 'quit' }
  | { readonly kind: 'write'; readonly write: Write }
  | { readonly kind: 'revisions'; readonly service: string }
  /** Where the replicas of a node would go without it. */
  | { readonly kind: 'loss'; readonly node: string }
  /** Polls usage until the next query. */
  | { readonly kind: 'usage'; readonly query: UsageQuery }
  /** Starts or stops polling the summaries of all clusters. */
  | { readonly kind: 'summaries'; readonly isShown: boolean }
  /** Shows a member, or else the hub. */
  | { readonly kind: 'switch'; readonly member: string | undefined }
  /** Hands the terminal to the user's editor. */
  | { readonly kind: 'edit'; readonly service: string }
  /** Hands the terminal to a shell in a replica. */
  | { readonly kind: 'shell'; readonly service: string; readonly replica: number }
  | {
      readonly kind: 'logs.open';
      readonly stream: number;
      readonly service: string;
      readonly replica: number | undefined;
      readonly follow: boolean;
      readonly tail: number;
    }
  | { readonly kind: 'logs.close'; readonly stream: number }
  | { readonly kind: 'remember'; readonly memory: Memory };
