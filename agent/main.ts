// The agent of one node: its options, and the order in which its components start and stop.

import { resolve } from 'node:path';
import { OrionError } from '../src/lib/errors.ts';
import type { Log } from '../src/lib/log.ts';
import { labelsSchema } from '../src/model/metadata.ts';
import { nameSchema } from '../src/model/name-schema.ts';
import { type Resources } from '../src/model/objects.ts';
import { createComponents, type Components } from './components.ts';
import { openDirectory } from './directory.ts';
import { agentLimits } from './limits.ts';
import type { ProxyPorts } from './network/ports.ts';
import type { AgentTiming } from './timing.ts';
import { endOldGuards } from './users/memory-directory.ts';
import { resolveUsers, type Users } from './users/users.ts';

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

export interface Agent {
  /** Stops the agent and leaves its services running. */
  stop(): Promise<void>;
  /** Stops the agent and its services. The next start runs them again. */
  stopAll(): Promise<void>;
  /** Like `stopAll`, but notifies the cluster first, so that other nodes start the replicas at once. Its volumes get a last copy. */
  shutDown(): Promise<void>;
}

/**
 * Resolves once the agent has adopted its replicas and begun to look for the leader. Throws USAGE, FORBIDDEN, DIRECTORY_LOCKED
 * or CONFIG_INVALID.
 */
export async function startAgent(options: AgentOptions): Promise<Agent> {
  checkNames(options);
  const users = resolveUsers(options);
  const directory = openDirectory(resolve(options.dataDir), users.workloads);
  try {
    const agent = await createComponents(options, directory, users);
    await start(agent, users);
    return { stop: () => stop(agent), stopAll: () => stopAll(agent), shutDown: () => shutDown(agent) };
  } catch (error) {
    directory.release();
    throw error;
  }
}

async function start(agent: Components, users: Users): Promise<void> {
  await agent.otel.start();
  await agent.supervisor.start(agent.desired.set);
  if (users.workloads !== undefined) endOldGuards(agent.directory.identity.agentId);
  agent.secrets.protect(agent.supervisor.assigned);
  agent.cgroups.prune();
  agent.eventLoops.prune(agent.isAssigned);
  agent.secrets.prune(agent.isAssigned);
  agent.sources.start();
  agent.volumeHost.start();
  agent.logs.start(() => {
    agent.streams.pump();
    agent.otel.running?.replicas?.pump();
  });
  agent.accessLogs.start();
  agent.network.start();
  agent.session.start();
  agent.renewal.start();
  agent.usage.start();
  agent.discovery.start();
}

async function stop(agent: Components): Promise<void> {
  await agent.network.address.leave({ keepsServing: true });
  await agent.session.stop();
  await agent.git.abortAll();
  close(agent);
}

async function stopAll(agent: Components): Promise<void> {
  await agent.network.address.leave({ keepsServing: false });
  await agent.session.stop();
  await agent.git.abortAll();
  await agent.supervisor.stopAll({ isReplaced: false });
  await agent.network.leave();
  close(agent);
}

async function shutDown(agent: Components): Promise<void> {
  await agent.network.address.leave({ keepsServing: false });
  const beganMs = performance.now();
  const announced = agent.departure.begin();
  await agent.supervisor.stopAll({ isReplaced: true });
  const { maxMs, minMs, untilMs } = agentLimits.lastCopy;
  const leftMs = Math.floor(beganMs + untilMs - performance.now());
  const copied = agent.volumeHost.copyLast(AbortSignal.timeout(Math.max(minMs, Math.min(maxMs, leftMs))));
  await agent.network.leave();
  await agent.masking.flush();
  await announced;
  await copied;
  await agent.session.stop();
  await agent.git.abortAll();
  close(agent);
}

function close(agent: Components): void {
  agent.volumeHost.close();
  agent.pausing.close();
  agent.inventory.close();
  agent.imageCleanup.close();
  agent.renewal.stop();
  agent.discovery.stop();
  agent.usage.close();
  agent.acceptance.close();
  agent.hooks.close();
  agent.sources.close();
  agent.builds.close();
  agent.files.close();
  agent.network.close();
  agent.supervisor.close();
  agent.logs.stop();
  agent.otel.close();
  agent.accessLogs.stop();
  agent.lookups.close();
  agent.directory.release();
}

function checkNames({ nodeId, labels }: AgentOptions): void {
  const checked = [nameSchema.safeParse(nodeId), labelsSchema.safeParse(labels)];
  for (const { error } of checked) {
    if (error !== undefined) {
      throw new OrionError(
        'USAGE',
        `node id or label: ${error.issues.map(({ message }) => message).join('; ')}`,
      );
    }
  }
}
