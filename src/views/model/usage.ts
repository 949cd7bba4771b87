// The resource usage that the screen shows. Nothing else is requested from the leader.

import type { NodeHistory, ServiceUsage, Usage } from '../../protocol/agent/usage.ts';
import { type Fetched, valueOf } from './response.ts';

/** The usage to poll. */
export interface UsageQuery {
  /** The current usage of all replicas and nodes. */
  readonly now: boolean;
  /** The last 15 minutes of this service or node. */
  readonly history: { readonly kind: 'Service' | 'Node'; readonly name: string } | undefined;
}

export const isSameQuery = (a: UsageQuery, b: UsageQuery): boolean =>
  a.now === b.now && a.history?.kind === b.history?.kind && a.history?.name === b.history?.name;

/** The latest responses. Only the histories of the last viewed service and node are kept. */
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
