// The agent of one node: its options, and the order in which its components start and stop.

import { resolve } from 'node:path';
import { OrionError } from '../src/lib/errors.ts';
import type { Log } from '../src/lib/log.ts';
import { nameSchema } from '../src/model/name-schema.ts';
import { labelsSchema, type Resources } from '../src/model/objects.ts';
import { createComponents, type Components } from './components.ts';
import { openDirectory } from './directory.ts';
import type { ProxyPorts } from './network/ports.ts';
import type { AgentTiming } from './timing.ts';
import { endOldGuards } from './users/memory-directory.ts';
import { resolveUsers, type Users } from './users/users.ts';

export interface AgentOptions {
  /** URLs of peers; one that answers is enough, it names the others. */
  readonly peers: readonly string[];
  /** A DNS label, the node's name in the cluster. */
  readonly nodeId: string;
  /** Created when it is not there. */
  readonly dataDir: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Where the services of this node are reached; default that by which it reaches its peers. */
  readonly address?: string;
  /** For people; default the host's name. */
  readonly name?: string;
  /** Default: all that the machine has. */
  readonly capacity?: Resources;
  /** Speak to peers on other machines without credentials: in plain text. Default false. */
  readonly insecure?: boolean;
  /** Id of a cluster that this agent may move to, whatever it belonged to. */
  readonly acceptCluster?: string;
  /** Name or uid of the user of workloads; default the agent's. Needs root. */
  readonly runAs?: string;
  /** The same for the proxy; `resolveUsers` has the default. */
  readonly proxyAs?: string;
  /** Where the proxy of this machine serves routes and names; default 80, 443 and 53, or higher ones for a user who may not open these. */
  readonly proxyPorts?: Partial<ProxyPorts>;
  readonly timing?: Partial<AgentTiming>;
  /** Bound of one log file in bytes; default `agentLimits.logFileBytesMax`. */
  readonly logFileBytesMax?: number;
  readonly log: Log;
}

export interface Agent {
  /** Ends the agent; its services live on. */
  stop(): Promise<void>;
  /** Ends the agent and its services; the next start runs them again. */
  stopAll(): Promise<void>;
  /** The same as the machine shuts down: the cluster is told first, so that other nodes start the replicas at once. */
  shutDown(): Promise<void>;
}

/**
 * Starts the agent; resolves when its replicas are found again and it looks for the leader. Throws USAGE, FORBIDDEN,
 * DIRECTORY_LOCKED or CONFIG_INVALID.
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
  await agent.supervisor.start(agent.desired.set);
  if (users.workloads !== undefined) endOldGuards(agent.directory.identity.agentId);
  agent.secrets.protect(agent.supervisor.assigned);
  agent.controlGroups.prune();
  agent.eventLoops.prune(agent.isAssigned);
  agent.secrets.prune(agent.isAssigned);
  agent.sources.start();
  agent.logs.start(() => agent.streams.pump());
  agent.accessLogs.start();
  agent.network.start();
  agent.session.start();
  agent.renewal.start();
  agent.usage.start();
  agent.discovery.start();
}

async function stop(agent: Components): Promise<void> {
  await agent.session.stop();
  close(agent);
}

async function stopAll(agent: Components): Promise<void> {
  await agent.session.stop();
  await agent.supervisor.stopAll({ isReplaced: false });
  await agent.network.leave();
  close(agent);
}

async function shutDown(agent: Components): Promise<void> {
  const announced = agent.departure.begin();
  await agent.supervisor.stopAll({ isReplaced: true });
  await agent.network.leave();
  await agent.masking.flush();
  await announced;
  await agent.session.stop();
  close(agent);
}

function close(agent: Components): void {
  agent.inventory.close();
  agent.renewal.stop();
  agent.discovery.stop();
  agent.usage.close();
  agent.acceptance.close();
  agent.hooks.close();
  agent.sources.close();
  agent.network.close();
  agent.supervisor.close();
  agent.logs.stop();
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
