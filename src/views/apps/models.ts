// The models of a cluster, one for each name that clients may request. They derive from the services.

import type { UsageCounts } from '../../features/llm/schema.ts';
import { isReady } from '../../model/services/replica.ts';
import { addUsage, dayOf, noUsage, tokensIn, usageOn } from '../../model/services/usage-counts.ts';
import type { Tone } from '../model/cells.ts';
import { stateIn } from '../model/service-state.ts';
import { type State, stateTones } from '../model/states.ts';
import type { World } from '../model/world.ts';

export interface ListedModel {
  readonly name: string;
  readonly service: string;
  readonly state: State;
  /** The nodes of its ready replicas. */
  readonly nodes: readonly string[];
  readonly fallback: string | undefined;
  /** Of all keys. */
  readonly today: UsageCounts;
}

/** By name. */
export function modelsOf(world: World, nowMs: number): readonly ListedModel[] {
  const usages = [...world.objects.ModelUsage.values()];
  return [...world.services.values()]
    .flatMap((service) => {
      const { metadata, spec } = service;
      return (spec.model?.names ?? []).map((name) => ({
        name,
        service: metadata.name,
        state: stateIn(world, service).word,
        nodes: world
          .assignmentsOfService(metadata.name)
          .flatMap((one) => (isReady(one) ? one.spec.node : [])),
        fallback: spec.model?.fallback,
        today: usages
          .filter((one) => one.spec.model === name)
          .reduce((sum, one) => addUsage(sum, usageOn(dayOf(nowMs), one)), noUsage),
      }));
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

interface ModelColumn {
  readonly title: string;
  readonly value: (model: ListedModel) => string | number;
  readonly tone?: (model: ListedModel) => Tone;
}

export const modelColumns: readonly ModelColumn[] = [
  { title: 'NAME', value: ({ name }) => name },
  { title: 'SERVICE', value: ({ service }) => service },
  { title: 'STATE', value: ({ state }) => state, tone: ({ state }) => stateTones[state] },
  { title: 'NODES', value: ({ nodes }) => nodes.join(',') },
  { title: 'FALLBACK', value: ({ fallback = '' }) => fallback },
  { title: 'REQUESTS', value: ({ today }) => today.requests },
  { title: 'TOKENS', value: ({ today }) => tokensIn(today) },
];
