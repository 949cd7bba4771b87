// Changes the original containers. Each function can be repeated, and throws EngineError or EngineGone.

import type { Inspected, RestartPolicy } from '../../../../importing/containers/inspected.ts';
import { answerMs, type Engine } from '../../../../platform/engine/engine.ts';

/** Waits as long as the container's own stop timeout allows. */
export async function stopContainer(engine: Engine, id: string): Promise<void> {
  const { Config } = await engine.ask<Inspected>({ path: `/containers/${id}/json` });
  const timeoutMs = answerMs + Math.max(Config.StopTimeout ?? 0, 0) * 1_000;
  await engine.perform({ method: 'POST', path: `/containers/${id}/stop`, timeoutMs });
}

export const startContainer = (engine: Engine, id: string): Promise<void> =>
  engine.perform({ method: 'POST', path: `/containers/${id}/start` });

/** Podman can do this since version 5.1. */
export const setRestartPolicy = (engine: Engine, id: string, policy: RestartPolicy): Promise<void> =>
  engine.perform({ method: 'POST', path: `/containers/${id}/update`, body: { RestartPolicy: policy } });
