// Starts the features of the registry, and collects their metrics and ports.

import { type Merged, mergeParts } from '../../lib/merge-parts.ts';
import type { Feature, FeatureHost, PeerHost, RunningFeature } from '../feature.ts';
import * as features from '../features.ts';
import type { Metric } from '../telemetry/registry.ts';
import { runControllers } from './controllers.ts';

type Listed = (typeof features)[keyof typeof features];

type Results<One, Hook extends string> =
  One extends Readonly<Record<Hook, (host: never) => infer Result>> ? Awaited<Result> : never;

export interface StartedFeatures<Hook extends 'start' | 'startEarly'> {
  readonly metrics: readonly Metric[];
  readonly ports: Merged<Results<Listed, Hook>, 'ports'>;
}

export function startEarlyFeatures(host: PeerHost): StartedFeatures<'startEarly'> {
  return run(
    host,
    Object.values<Feature>(features).flatMap(({ startEarly }) => startEarly?.(host) ?? []),
  );
}

export async function startFeatures(host: FeatureHost): Promise<StartedFeatures<'start'>> {
  const running: RunningFeature[] = [];
  for (const { start } of Object.values<Feature>(features))
    if (start !== undefined) running.push(await start(host));
  return run(host, running);
}

function run<Hook extends 'start' | 'startEarly'>(
  host: PeerHost,
  running: readonly RunningFeature[],
): StartedFeatures<Hook> {
  runControllers(
    host,
    running.flatMap(({ controllers = [] }) => controllers),
  );
  return {
    metrics: running.flatMap(({ metrics = [] }) => metrics),
    ports: mergeParts(running, 'ports') as StartedFeatures<Hook>['ports'],
  };
}
