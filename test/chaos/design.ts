// Fits a scenario to this machine and a seed: the setup of the cluster, and the faults that can happen here.

import { present } from '../../src/lib/assert.ts';
import { canMountTmpfs } from '../e2e/mounts.ts';
import { canTrace } from '../e2e/strace.ts';
import { canDelay } from '../hosts/delay.ts';
import { isInHistory, previousRelease, releasedCommits } from '../released/build.ts';
import { type CheckName, checks } from './checks/checks.ts';
import type { Need } from './faults/fault.ts';
import { type FaultName, faults, type Step } from './faults/plan.ts';
import type { Scenario, Setup } from './scenarios.ts';

export interface Choices {
  readonly scenario: Scenario;
  readonly seed: number;
  readonly network: 'namespaces' | 'loopback';
  /** The only step, instead of those of the scenario. */
  readonly step: Step | undefined;
}

/** `faults` is empty if the scenario cannot run here. */
export interface Design extends Omit<Scenario, 'setups'>, Omit<Choices, 'scenario'> {
  readonly setup: Setup;
  /** Faults that are left out, each with its reason. */
  readonly omitted: readonly string[];
  /** The part of `omitted` that is due to this machine, not to the scenario. */
  readonly skipped: readonly string[];
}

const machineNeeds: ReadonlySet<Need> = new Set(['namespaces', 'delay', 'strace', 'tmpfs']);

export function designOf({ scenario, seed, network, step }: Choices): Design {
  const hasNamespaces = network === 'namespaces';
  const drawn = present(scenario.setups[seed % scenario.setups.length], 'a scenario has a setup');
  const setup = drawn === 'named' && !hasNamespaces ? 'open' : drawn;
  const base = { ...scenario, seed, network, step, setup };
  if (setup === 'released' && !isInHistory(releasedCommits[previousRelease])) {
    const omitted = ['upgrade (needs the git history of the last release)'];
    return { ...base, faults: [], omitted, skipped: omitted };
  }
  const needs: Record<Need, readonly [isMet: boolean, text: string]> = {
    namespaces: [hasNamespaces, 'namespaces'],
    delay: [!hasNamespaces || canDelay(), 'vde-switch and vde-wirefilter'],
    strace: [canTrace, 'root and strace'],
    tmpfs: [canMountTmpfs, 'root'],
    agents: [scenario.agents > 0, 'agents'],
    volumes: [scenario.volumeSteps !== undefined, 'the scenario volumes'],
    'shared address': [scenario.hasSharedAddress === true, 'the scenario shared-address'],
    alerts: [scenario.hasAlerts === true, 'the scenario alerts'],
    'five peers': [scenario.peers >= 5, 'five peers'],
    open: [setup !== 'locked', 'an insecure cluster'],
    locked: [setup === 'locked', 'a secure cluster'],
    names: [setup === 'named', 'host names in namespaces'],
    addresses: [setup !== 'named', 'a cluster without host names'],
  };
  const lacks = (name: FaultName): string[] =>
    (faults[name].needs ?? []).flatMap((need) => (needs[need][0] ? [] : [needs[need][1]]));
  const isPossible = (name: FaultName): boolean => lacks(name).length === 0;
  const explain = (name: FaultName): string => `${name} (needs ${lacks(name).join(', ')})`;
  const impossible = (step ?? scenario.faults).filter((name) => !isPossible(name));
  const omitted = impossible.map(explain);
  const skipped = impossible
    .filter((name) => faults[name].needs?.some((need) => machineNeeds.has(need) && !needs[need][0]))
    .map(explain);
  if (step !== undefined)
    return { ...base, omitted, skipped, faults: omitted.length === 0 ? step : [], partners: [] };
  return {
    ...base,
    omitted,
    skipped,
    faults: scenario.faults.filter(isPossible),
    partners: scenario.partners.filter(isPossible),
    ...(scenario.volumeSteps && { volumeSteps: scenario.volumeSteps.filter((one) => one.every(isPossible)) }),
  };
}

/** Whether the agents run the services and jobs of traffic/application.ts. */
export const hasApplication = ({ agents, volumeSteps, hasAlerts }: Design): boolean =>
  agents > 0 && volumeSteps === undefined && hasAlerts !== true;

/** The checks for which the traffic of a run must leave evidence. */
export function checksOf(design: Design): CheckName[] {
  const { watchers, volumeSteps } = design;
  const applies: Partial<Record<CheckName, boolean>> = {
    volumes: volumeSteps !== undefined,
    address: design.hasSharedAddress === true,
    alerts: design.hasAlerts === true,
    spec: hasApplication(design),
    once: hasApplication(design),
    watches: watchers > 0,
  };
  return (Object.keys(checks) as CheckName[]).filter((name) => applies[name] ?? true);
}
