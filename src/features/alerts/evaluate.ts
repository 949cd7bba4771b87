// Looks for all problems of the cluster. Pure.

import { messageOf } from '../../lib/errors.ts';
import { hasRule } from '../../model/alerts/incident.ts';
import type { BuiltInName } from '../../model/alerts/names.ts';
import { withoutConsequences } from './causes.ts';
import { findClocks } from './find-clocks.ts';
import { findInCluster } from './find-cluster.ts';
import { findDamage } from './find-damage.ts';
import { findIsolations } from './find-isolations.ts';
import { findFailedRuns } from './find-jobs.ts';
import { findMachines } from './find-machines.ts';
import { findMembers } from './find-members.ts';
import { findPlaces } from './find-places.ts';
import { findRehearsals } from './find-rehearsals.ts';
import { findRepositories } from './find-repositories.ts';
import { evaluateRule, type NamedRule } from './find-rules.ts';
import { findServices } from './find-services.ts';
import { findSheet } from './find-sheet.ts';
import { findStateBackup, findStateRetention } from './find-state-backup.ts';
import { findStuckJobs } from './find-stuck-jobs.ts';
import { findTargets } from './find-targets.ts';
import { findUpdates } from './find-updates.ts';
import { findVolumeWarnings } from './find-volume-warnings.ts';
import { findVolumes } from './find-volumes.ts';
import type { Facts, Finding } from './finding.ts';
import { builtInDelayMs } from './limits.ts';
import type { Alert } from './schema.ts';
import { statusFinders } from './status-alerts.ts';

export interface Evaluation {
  readonly findings: readonly Finding[];
  /** The reason for each rule that has no data. */
  readonly noData: ReadonlyMap<string, string>;
}

export const builtInRules: readonly (NamedRule & { readonly name: BuiltInName })[] = [
  {
    name: 'disk-filling',
    metric: 'node.diskPercent',
    above: 90,
    forSeconds: 30,
    summaryOf: (node, percent) => `The disk of ${node} is ${Math.round(percent)} % full.`,
  },
  { name: 'gpu-hot', metric: 'gpu.celsius', above: 88, forSeconds: 30 },
  { name: 'gpu-full', metric: 'gpu.memoryPercent', above: 95, forSeconds: 60 },
];

const finders: readonly ((facts: Facts) => Iterable<Finding>)[] = [
  findMachines,
  findInCluster,
  findClocks,
  findServices,
  findFailedRuns,
  findVolumes,
  findPlaces,
  findIsolations,
  findDamage,
  findStateBackup,
  findTargets,
  findSheet,
  findRepositories,
  findMembers,
  findRehearsals,
  (facts) => builtInRules.flatMap((rule) => evaluateRule(facts, rule).findings),
  findStuckJobs,
  findVolumeWarnings,
  findStateRetention,
  findUpdates,
  ...statusFinders,
];

/** An exception in one finder or rule does not stop the others. */
export function evaluate(facts: Facts): Evaluation {
  const errors: unknown[] = [];
  const attempt = (find: () => Iterable<Finding>): readonly Finding[] => {
    try {
      return [...find()];
    } catch (error) {
      errors.push(error);
      return [];
    }
  };
  const alerts = [...facts.view.table('alert').values()];
  const ruleNames = new Set(alerts.filter(hasRule).map(({ metadata }) => metadata.name));
  const builtIn = finders
    .flatMap((find) => attempt(() => find(facts)))
    .filter(({ alert }) => !ruleNames.has(alert));
  const noData = new Map<string, string>();
  const own = alerts.filter(hasRule).flatMap(({ metadata: { name }, spec }) =>
    attempt(() => {
      const result = evaluateRule(facts, { name, ...spec });
      if (result.noData !== undefined) noData.set(name, result.noData);
      return result.findings;
    }),
  );
  const failure = errors.length === 0 ? [] : afterError(alerts, errors[0]);
  return { findings: [...withoutConsequences(facts, builtIn), ...own, ...failure], noData };
}

/** The findings are incomplete, so the lack of one must not resolve an incident. */
const afterError = (alerts: readonly Alert[], error: unknown): readonly Finding[] => [
  {
    kind: 'problem',
    alert: 'evaluation-failing',
    subject: '',
    severity: 'critical',
    summary: `A bug in orion prevents some alerts, and all resolutions: ${messageOf(error)}`,
    forMs: builtInDelayMs.brief,
  },
  ...alerts.flatMap(({ metadata, status }) =>
    status.incidents.map(({ subject }): Finding => ({ kind: 'unknown', alert: metadata.name, subject })),
  ),
];
