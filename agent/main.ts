// The agent of one node: the order in which its components start and stop.

import { resolve } from 'node:path';
import { OrionError } from '../src/lib/errors.ts';
import { labelsSchema } from '../src/model/metadata.ts';
import { nameSchema } from '../src/model/name-schema.ts';
import type { Interceptor } from '../src/platform/fs/interception.ts';
import { keepReserve, withReserve } from '../src/platform/fs/reserve.ts';
import { detectPrivatePorts } from '../src/platform/net/private-ports.ts';
import { createComponents, type Components } from './components.ts';
import { openDirectory } from './directory.ts';
import { agentLimits } from './limits.ts';
import type { AgentOptions } from './options.ts';
import { delegateShareCalls } from './shares/delegation.ts';
import { endOldGuards } from './users/memory-directory.ts';
import { resolveUsers, type Users } from './users/users.ts';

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
 * or CONFIG_INVALID. An agent with a process of its own passes the result of `interceptFileCalls` as `intercept`.
 */
export async function startAgent(
  options: AgentOptions,
  intercept?: (interceptor: Interceptor) => void,
): Promise<Agent> {
  checkNames(options);
  detectPrivatePorts(options.dataDir);
  intercept?.(delegateShareCalls(resolve(options.dataDir)));
  const users = resolveUsers(options);
  let current = open(options, users);
  let isEnding = false;
  const startOverOnLeaving = async ({ components, end }: Opened): Promise<void> => {
    await components.side.left;
    if (isEnding) return;
    current = end(giveWay).then(() => open(options, users));
    return startOverOnLeaving(await current);
  };
  // A failure ends the process, and its supervisor starts it again.
  void startOverOnLeaving(await current);
  const ending = (how: Ending) => async (): Promise<void> => {
    isEnding = true;
    await (await current).end(how);
  };
  return { stop: ending(stop), stopAll: ending(stopAll), shutDown: ending(shutDown) };
}

type Ending = (agent: Components) => Promise<void>;

interface Opened {
  readonly components: Components;
  readonly end: (how: Ending) => Promise<void>;
}

async function open(options: AgentOptions, users: Users): Promise<Opened> {
  const path = resolve(options.dataDir);
  const directory = await withReserve(path, () => openDirectory(path, users.workloads));
  try {
    const components = await createComponents(options, directory, users);
    await start(components);
    const endReserve = keepReserve(path, agentLimits.reserveBytes);
    const end = async (how: Ending): Promise<void> => {
      await how(components);
      close(components);
      await endReserve();
      directory.release();
    };
    return { components, end };
  } catch (error) {
    directory.release();
    throw error;
  }
}

async function start(agent: Components): Promise<void> {
  const { modules, supervisor } = agent;
  const isAssigned = (assignmentId: string): boolean => supervisor.has(assignmentId);
  for (const module of modules.lifecycles) await module.beforeAdoption?.();
  await supervisor.start(agent.desired.set);
  if (agent.users.workloads !== undefined) endOldGuards(agent.agentId);
  agent.secrets.protect(supervisor.assigned);
  agent.cgroups.prune();
  agent.eventLoops.prune(isAssigned);
  agent.secrets.prune((id) => isAssigned(agent.runtimes.container.kept.find(id)?.holder ?? id));
  for (const module of modules.lifecycles) module.start?.();
  agent.session.start();
  agent.renewal.start();
  agent.discovery.start();
}

async function stop({ modules: { network, git }, session }: Components): Promise<void> {
  await network.leaveAddresses({ keepsServing: true });
  await session.stop();
  await git.finished();
}

async function stopAll({ modules, session, supervisor }: Components): Promise<void> {
  const { network, reconciler, git } = modules;
  reconciler.synchronous.devices?.beginShutdown();
  await network.leaveAddresses({ keepsServing: false });
  await session.stop();
  await git.finished();
  await supervisor.stopAll({ isReplaced: false });
  await network.leave();
}

/** The other side holds the address and runs the apps already, so nothing is handed over. */
async function giveWay(agent: Components): Promise<void> {
  await agent.modules.network.leaveAddresses({ keepsServing: false, waitMs: 0 });
  await stopAll(agent);
}

async function shutDown({ modules, departure, supervisor, masking, session }: Components): Promise<void> {
  const { network, reconciler, git } = modules;
  reconciler.synchronous.devices?.beginShutdown();
  await network.leaveAddresses({ keepsServing: false });
  const beganMs = performance.now();
  const announced = departure.begin();
  await supervisor.stopAll({ isReplaced: true });
  const { maxMs, minMs, untilMs } = agentLimits.lastCopy;
  const leftMs = Math.floor(beganMs + untilMs - performance.now());
  const copied = reconciler.copyLast(AbortSignal.timeout(Math.max(minMs, Math.min(maxMs, leftMs))));
  await network.leave();
  await masking.flush();
  await announced;
  await copied;
  await reconciler.synchronous.devices?.shutDown();
  await session.stop();
  await git.finished();
}

function close(agent: Components): void {
  for (const module of agent.modules.lifecycles.toReversed()) module.close?.();
  agent.side.close();
  agent.inventory.close();
  agent.renewal.stop();
  agent.discovery.stop();
  agent.acceptance.close();
  agent.supervisor.close();
  agent.lookups.close();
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
