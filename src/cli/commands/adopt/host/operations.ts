// Changes the original containers. Each function can be repeated, and throws EngineError or EngineGone.

import type { Inspected, RestartPolicy } from '../../../../importing/containers/inspected.ts';
import { restartTextOf } from '../../../../importing/containers/settings.ts';
import { answerMs, type Engine } from '../../../../platform/engine/engine.ts';

export const inspect = (engine: Engine, id: string): Promise<Inspected> =>
  engine.ask<Inspected>({ path: `/containers/${id}/json` });

/** Waits as long as the container's own stop timeout allows. */
export async function stopContainer(engine: Engine, id: string): Promise<void> {
  const { Config } = await inspect(engine, id);
  const timeoutMs = answerMs + Math.max(Config.StopTimeout ?? 0, 0) * 1_000;
  await engine.perform({ method: 'POST', path: `/containers/${id}/stop`, timeoutMs });
}

export const startContainer = (engine: Engine, id: string): Promise<void> =>
  engine.perform({ method: 'POST', path: `/containers/${id}/start` });

/** Sends nothing if the container has that policy, because Podman before 5.1 has no such request. */
export async function setRestartPolicy(engine: Engine, id: string, policy: RestartPolicy): Promise<void> {
  if (restartTextOf((await inspect(engine, id)).HostConfig.RestartPolicy) === restartTextOf(policy)) return;
  await engine.perform({ method: 'POST', path: `/containers/${id}/update`, body: { RestartPolicy: policy } });
}

/**
 * Throws until an agent has given the network back (agent/runtimes/containers/compose-networks.ts). Podman does not show the fixed address of
 * a stopped container, so the agent could not restore that. `startedAt`: when the container last ran there.
 */
export async function rejoin(
  engine: Engine,
  id: string,
  { network, address, startedAt }: Readonly<Record<'network' | 'address' | 'startedAt', string>>,
): Promise<void> {
  const { NetworkSettings, State } = await inspect(engine, id);
  const endpoint = NetworkSettings.Networks?.[network];
  if (endpoint === undefined) throw new Error(`its network ${network} was not found`);
  if (State.Status === 'running' || network === 'podman' || !(await engine.isPodman())) return;
  const path = `/networks/${network}`;
  const { Created } = await engine.ask<{ readonly Created: string }>({ path });
  if (Date.parse(Created) <= Date.parse(startedAt)) return;
  const EndpointConfig = { Aliases: endpoint.Aliases, IPAMConfig: { IPv4Address: address } };
  await engine.perform({ method: 'POST', path: `${path}/disconnect`, body: { Container: id } });
  await engine.perform({ method: 'POST', path: `${path}/connect`, body: { Container: id, EndpointConfig } });
}
