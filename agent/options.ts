// The options of an agent.

import type { Log } from '../src/lib/log.ts';
import type { Resources } from '../src/model/objects.ts';
import type { ProxyPorts } from './network/ports.ts';
import type { AgentTiming } from './timing.ts';

export interface AgentOptions {
  /** Peer URLs. One reachable peer is enough, since it lists the others. */
  readonly peers: readonly string[];
  /** A DNS label, the node's name in the cluster. */
  readonly nodeId: string;
  /** Created if it does not exist. */
  readonly dataDir: string;
  readonly labels: Readonly<Record<string, string>>;
  /** The address of this node's services. Default: the local address of the connection to the peers. */
  readonly address?: string;
  /** Display name. Default: the hostname. */
  readonly name?: string;
  /** Default: the whole machine. */
  readonly capacity?: Resources;
  /** Allows plain-text connections to peers on other machines, without credentials. Default: false. */
  readonly insecure?: boolean;
  /** Id of a cluster that this agent may switch to, even if it belongs to another. */
  readonly acceptCluster?: string;
  /** Name or uid of the user that runs workloads. Default: the agent's user. Needs root. */
  readonly runAs?: string;
  /** The same for the proxy; `resolveUsers` has the default. */
  readonly proxyAs?: string;
  /** The proxy's HTTP, HTTPS and DNS ports. Default: see network/ports.ts. */
  readonly proxyPorts?: Partial<ProxyPorts>;
  readonly timing?: Partial<AgentTiming>;
  /** Maximum size of a log file. Default: `agentLimits.logFileBytesMax`. */
  readonly logFileBytesMax?: number;
  readonly log: Log;
}
