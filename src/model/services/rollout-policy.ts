// The rules by which a new revision replaces the one before: the policy of its service, and the defaults.

import type { ServiceSpec } from '../objects.ts';
import { isStep } from './dependencies.ts';
import type { RolloutPolicy } from './rollout-schema.ts';

export const rolloutDefaults = {
  strategy: 'rolling',
  surge: 1,
  unavailable: 0,
  healthySeconds: 3,
  drainSeconds: 30,
  deadlineSeconds: 300,
} as const satisfies RolloutPolicy;

/** A policy with its defaults filled in. */
export interface RolloutRules {
  readonly strategy: 'rolling' | 'recreate';
  readonly surge: number;
  readonly unavailable: number;
  readonly healthySeconds: number;
  readonly deadlineSeconds: number;
  readonly onFailure: 'revert' | 'stop';
  readonly canary: RolloutPolicy['canary'];
}

/**
 * How the replicas of `spec` are replaced. `hasImageCheck`: their ready check is that of their image.
 * `isFromGit`: their revision has a commit. A rejected commit must not stay the one that a replacement would start.
 */
export function rolloutRules(
  spec: Partial<Pick<ServiceSpec, 'rollout' | 'health' | 'app' | 'restart'>>,
  {
    hasImageCheck = false,
    isFromGit = false,
  }: { readonly hasImageCheck?: boolean; readonly isFromGit?: boolean } = {},
): RolloutRules {
  const { rollout, health } = spec;
  const defaults = rolloutDefaults;
  // A revert would run the earlier revision of a step a second time.
  const reverts = (health?.ready !== undefined || hasImageCheck || isFromGit) && !isStep(spec);
  return {
    strategy: rollout?.strategy ?? defaults.strategy,
    surge: rollout?.surge ?? defaults.surge,
    unavailable: rollout?.unavailable ?? defaults.unavailable,
    healthySeconds: rollout?.healthySeconds ?? defaults.healthySeconds,
    deadlineSeconds: rollout?.deadlineSeconds ?? defaults.deadlineSeconds,
    onFailure: rollout?.onFailure ?? (reverts ? 'revert' : 'stop'),
    canary: rollout?.canary,
  };
}
