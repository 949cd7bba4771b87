// The outcome of a deployment. The state of the app decides, as on the overview.

import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import { rolloutOf } from '../../model/services/rollout.ts';
import type { ApplyResponse } from '../../protocol/api/api.ts';
import { type State, stateTones } from '../model/states.ts';
import type { World } from '../model/world.ts';
import { appsOf } from './apps.ts';
import { endpointsIn } from './endpoints.ts';

export interface Deployment {
  /** Serving: its links work. Idle: it does not run, on purpose. */
  readonly phase: 'changing' | 'failed' | 'serving' | 'idle' | 'deleted';
  readonly title: string;
  readonly services: readonly Service[];
}

export function deploymentOf(
  world: World,
  app: string,
  { changes, resourceVersion }: Pick<ApplyResponse, 'changes' | 'resourceVersion'>,
): Deployment {
  // Until the watch has the write, the services are those from before it.
  const hasWrite =
    changes.every(({ action }) => action === 'unchanged') || world.version >= Number(resourceVersion);
  if (!hasWrite) return { phase: 'changing', title: `Deploying ${app}…`, services: [] };
  const services = [...world.services.values()].filter((one) => appNameOf(one) === app);
  const state = appsOf(world, endpointsIn(world)).find(({ name }) => name === app)?.state;
  if (state === undefined) {
    return [...world.objects.Job.values()].some((job) => appNameOf(job) === app)
      ? { phase: 'idle', title: `${app} is deployed`, services }
      : { phase: 'deleted', title: `${app} was deleted`, services };
  }
  const isRollingOut = services.some(
    (one) => rolloutOf(one, world.assignmentsOfService(one.metadata.name)).state !== 'complete',
  );
  const isPartlyStopped = services.some(({ spec }) => spec.stopped === true);
  if (stateTones[state] === 'good' && isRollingOut) return { ...outcomeOf(app, 'updating'), services };
  if (state === 'ready' && isPartlyStopped)
    return { phase: 'idle', title: `${app} is partly stopped`, services };
  return { ...outcomeOf(app, state), services };
}

function outcomeOf(app: string, state: State): Omit<Deployment, 'services'> {
  const tone = stateTones[state];
  if (state === 'starting') return { phase: 'changing', title: `Starting ${app}…` };
  if (state === 'updating') return { phase: 'changing', title: `Updating ${app}…` };
  if (state === 'reverted')
    return { phase: 'failed', title: `The change of ${app} failed, and was reverted` };
  if (state === 'canary') return { phase: 'changing', title: `${app} runs a canary` };
  if (state === 'unknown') return { phase: 'changing', title: `The state of ${app} is unknown` };
  if (state === 'completed') return { phase: 'idle', title: `${app} has completed` };
  if (tone === 'bad') return { phase: 'failed', title: `${app} is failing` };
  const phase = tone === 'warn' ? 'changing' : tone === 'dim' && state !== 'sleeping' ? 'idle' : 'serving';
  return { phase, title: `${app} is ${state}` };
}
