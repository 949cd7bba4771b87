// Starts the features of the registry, and collects their routes, metrics and ports.

import { type Merged, mergeParts } from '../../lib/merge-parts.ts';
import type { Handler } from '../api/handle.ts';
import type { Feature, FeatureHost, PeerHost, RunningFeature } from '../feature.ts';
import * as features from '../features.ts';
import type { Ports } from '../ports.ts';
import type { Metric } from '../telemetry/registry.ts';
import { runControllers } from './controllers.ts';

type Listed = (typeof features)[keyof typeof features];

type Results<One, Hook extends string> =
  One extends Readonly<Record<Hook, (host: never) => infer Result>> ? Awaited<Result> : never;

type ImplementedPorts = Merged<Results<Listed, 'start'> | Results<Listed, 'startEarly'>, 'ports'>;

export interface StartedFeatures {
  readonly routes: readonly Handler[];
  readonly metrics: readonly Metric[];
  readonly ports: Ports;
}

export function startEarlyFeatures(host: PeerHost): readonly RunningFeature[] {
  const running = Object.values<Feature>(features).flatMap(({ startEarly }) => startEarly?.(host) ?? []);
  runControllers(
    host,
    running.flatMap(({ controllers = [] }) => controllers),
  );
  return running;
}

/** The result includes the features that were started `early`. */
export async function startFeatures(
  host: FeatureHost,
  early: readonly RunningFeature[],
): Promise<StartedFeatures> {
  const running: RunningFeature[] = [];
  for (const { start } of Object.values<Feature>(features))
    if (start !== undefined) running.push(await start(host));
  runControllers(
    host,
    running.flatMap(({ controllers = [] }) => controllers),
  );
  const all = [...early, ...running];
  return {
    routes: all.flatMap(({ routes = [] }) => routes),
    metrics: all.flatMap(({ metrics = [] }) => metrics),
    ports: mergeParts(all, 'ports') as ImplementedPorts,
  };
}
