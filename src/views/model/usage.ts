// What replicas and nodes use, as far as the screen shows it now: the leader is asked for nothing else.

import type { NodeHistory, ServiceUsage, Usage } from '../../protocol/agent/usage.ts';
import { type Fetched, valueOf } from './response.ts';

/** What to ask the leader for, again and again. */
export interface UsageQuery {
  /** Current figures of all replicas and nodes. */
  readonly now: boolean;
  /** The last 15 minutes of this service or node. */
  readonly history: { readonly kind: 'Service' | 'Node'; readonly name: string } | undefined;
}

export const isSameQuery = (a: UsageQuery, b: UsageQuery): boolean =>
  a.now === b.now && a.history?.kind === b.history?.kind && a.history?.name === b.history?.name;

/** The last answers. Of histories only one service and one node are kept: those that were looked at last. */
export class UsageStats {
  now: Fetched<Usage>;
  service: { readonly name: string; readonly response: Fetched<ServiceUsage> } | undefined;
  node: { readonly name: string; readonly response: Fetched<NodeHistory> } | undefined;

  ofService(name: string): ServiceUsage | undefined {
    return this.service?.name === name ? valueOf(this.service.response) : undefined;
  }

  ofNode(name: string): NodeHistory | undefined {
    return this.node?.name === name ? valueOf(this.node.response) : undefined;
  }
}
