// An import gives services Compose's lifecycle. A service that an earlier release imported keeps its lifecycle until
// its next revision, so that an unchanged project stays unchanged.

import { importLabel } from '../import-label.ts';
import type { Service, ServiceSpec } from '../objects.ts';

/**
 * Set by an import of an app that exists, and never stored. The value is `restart` if the file has no restart policy for the service,
 * and empty otherwise: the spec alone does not show whether `on-failure` is the new default or the user's change.
 */
export const composeDefaultsLabel = 'orion/compose-defaults';

/** `spec` as an earlier release would have imported it, if `existing` still has that form. `label`: the value of the label. */
export function withFormerDefaults(existing: ServiceSpec, spec: ServiceSpec, label: string): ServiceSpec {
  const { rollout: wanted, restartWith, container, ...fields } = spec;
  const { strategy: _strategy, surge: _surge, unavailable: _unavailable, ...former } = wanted ?? {};
  const rollout = existing.rollout?.strategy === undefined ? former : { ...wanted };
  const restart = label === 'restart' && existing.restart === 'always' ? 'always' : spec.restart;
  const kept = existing.restartWith && restartWith && { restartWith };
  const { retry: _retry, ...formerOptions } = container ?? {};
  const options = existing.container?.retry === undefined ? formerOptions : { ...container };
  return {
    ...fields,
    restart,
    ...kept,
    ...(container && { container: options }),
    ...(Object.keys(rollout).length > 0 && { rollout }),
  };
}

/** The spec of a restart, undo or revert that repeats what an earlier release imported. */
export function withStopFirst({ metadata, spec }: Service): ServiceSpec {
  const { app, replicas, rollout } = spec;
  const isImported = app !== undefined && importLabel in metadata.labels;
  const hasOrder = (rollout?.strategy ?? rollout?.surge ?? rollout?.canary) !== undefined;
  return isImported && replicas === 1 && !hasOrder
    ? { ...spec, rollout: { ...rollout, strategy: 'recreate' } }
    : spec;
}
