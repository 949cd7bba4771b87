// Formats the policies and limits of a service. Separate from the schemas, so that the CLI need not load zod.

import type { Service, ServiceSpec } from '../../model/objects.ts';
import { mebibytes } from '../../model/quantity.ts';
import type { ResourceLimits } from '../../model/services/resource-limits.ts';

interface TitledText {
  readonly title: string;
  readonly text: string;
}

/** Model, scaling, rollout policy, priority, dependencies and isolation. Defaults are omitted. */
export function requestsOf(spec: ServiceSpec): TitledText[] {
  const {
    model,
    resources: { gpuMemory },
    scale,
    rollout,
    priority,
    dependsOn,
    restartWith,
    onIsolation,
  } = spec;
  return [
    { title: 'Model', text: model === undefined ? '' : modelText(model) },
    { title: 'GPU memory', text: gpuMemory === undefined ? '' : mebibytes(gpuMemory) },
    { title: 'Scale', text: scale === undefined ? '' : scaleText(scale) },
    { title: 'Rollout', text: rollout === undefined ? '' : policyText(rollout) },
    { title: 'Priority', text: priority === undefined ? '' : String(priority) },
    { title: 'Depends on', text: dependsOn?.join(', ') ?? '' },
    { title: 'Restarts with', text: restartWith?.join(', ') ?? '' },
    { title: 'Isolation', text: onIsolation === 'stop' ? 'stops on a node that lost contact' : '' },
  ].filter(({ text }) => text !== '');
}

const modelText = ({ names, ...options }: NonNullable<ServiceSpec['model']>): string =>
  [names.join(', '), ...Object.entries(options).map((option) => option.join(' '))].join('; ');

/** `0 to 4 replicas, cpu 70, downSeconds 60` */
function scaleText({ min, max, ...others }: NonNullable<ServiceSpec['scale']>): string {
  const fields = Object.entries(others).map(([field, value]) => `${field} ${value}`);
  return [`${min} to ${max} replicas`, ...fields].join(', ');
}

function policyText(policy: NonNullable<ServiceSpec['rollout']>): string {
  const { strategy, surge, unavailable, healthySeconds, deadlineSeconds, onFailure, canary } = policy;
  const canaryEnd = canary?.seconds === undefined ? 'until it is promoted' : `for ${canary.seconds} s`;
  return [
    strategy ?? '',
    canary === undefined ? '' : `canary of ${canary.replicas} ${canaryEnd}`,
    surge === undefined ? '' : `surge ${surge}`,
    unavailable === undefined ? '' : `unavailable ${unavailable}`,
    healthySeconds === undefined ? '' : `healthy for ${healthySeconds} s`,
    policy.drainSeconds === undefined ? '' : `drain for up to ${policy.drainSeconds} s`,
    deadlineSeconds === undefined ? '' : `deadline ${deadlineSeconds} s`,
    onFailure === undefined ? '' : `${onFailure} on failure`,
  ]
    .filter((part) => part !== '')
    .join(', ');
}

/** With `everyNode`, where its replicas run and where they are missing; otherwise undefined. */
export function everyNodeText({ spec, status }: Pick<Service, 'spec' | 'status'>): string | undefined {
  if (spec.everyNode !== true) return undefined;
  const nodes = status.nodes ?? [];
  const down = nodes.filter(({ isDown }) => isDown === true).map(({ name }) => name);
  const few = down.length <= 3 ? down.join(', ') : `${down.length} nodes`;
  return `one on every node: ${nodes.length - down.length}${down.length === 0 ? '' : `, not on ${few}, down now`}`;
}

/** `cpu 0.5, memory 128Mi`. */
export const limitsText = ({ cpu, memory }: ResourceLimits = {}): string =>
  [cpu === undefined ? [] : `cpu ${cpu}`, memory === undefined ? [] : `memory ${mebibytes(memory)}`]
    .flat()
    .join(', ');
