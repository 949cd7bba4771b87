// The next status of a running upgrade. It depends only on the row and on fresh reports, so any leader can continue.
//
// P1. No machine restarts before all have the release.
// P2. A machine is done only after its agent has ended the switch. Until then, it may still restore its previous release.
// P3. Before each further machine, and before the level is released, all machines that are done must be healthy.

import { withField } from '../../server/state/with-field.ts';
import { type Fleet, machineProblem, peerOf, quorumProblem } from './health.ts';
import { upgradeLimits } from './limits.ts';
import type { MachineUpgrade, Upgrade } from './schema.ts';

type Status = Upgrade['status'];

export interface ProgressFacts extends Fleet {
  /** For how long this leader has seen the current status. */
  readonly ageMs: number;
  /** The title of a hold on any app. Any machine may be the leader, or have its data, so the next one waits for it. */
  readonly hold?: string | undefined;
  /** The replicas of services that should run on a node. */
  readonly replicasOf: (
    node: string,
  ) => readonly { readonly id: string; readonly service: string; readonly isReady: boolean }[];
}

const failed = ({ done }: Status, message: string): Status => ({ state: 'failed', done, message });

export function nextStatus(upgrade: Upgrade, facts: ProgressFacts): Status {
  const { status } = upgrade;
  for (const [name, report] of facts.reports) {
    if (report?.state === 'failed') return failed(status, `${name}: ${report.problem}`);
  }
  if (status.state === 'preparing') return afterPreparation(upgrade, facts);
  if (status.current === undefined) return withNextMachine(upgrade, facts);
  const { name } = status.current;
  const problem = switchProblem(upgrade, facts);
  if (problem === undefined && facts.reports.get(name)?.state === 'idle')
    return { state: 'switching', done: [...status.done, name] }; // P2
  if (facts.ageMs <= upgradeLimits.machineMs) return status;
  return failed(status, `${name} did not return: ${problem ?? 'its switch did not end'}`);
}

/** Why the machine that is switching is not healthy yet. */
export function switchProblem(
  { spec, status: { current } }: Upgrade,
  facts: ProgressFacts,
): string | undefined {
  const machine = spec.machines.find(({ name }) => name === current?.name);
  if (machine === undefined) return 'no machine is switching';
  const unready = facts
    .replicasOf(machine.name)
    .find(({ id, isReady }) => !isReady && current?.replicas.includes(id));
  return machineProblem(facts, machine) ?? (unready && `a replica of ${unready.service} is no longer ready`);
}

/** Lets the upgrade continue only once all machines have the release (P1). */
function afterPreparation({ spec, status }: Upgrade, facts: ProgressFacts): Status {
  const late = spec.machines.find(
    ({ name }) => !['prepared', 'idle'].includes(facts.reports.get(name)?.state ?? ''),
  );
  if (late !== undefined)
    return facts.ageMs > upgradeLimits.prepareMs
      ? failed(status, `${late.name} did not get the release in time`)
      : status;
  const upToDate = spec.machines.filter((machine) => machineProblem(facts, machine) === undefined);
  return { state: 'switching', done: upToDate.map(({ name }) => name) };
}

function withNextMachine({ spec, status }: Upgrade, facts: ProgressFacts): Status {
  const { done } = status;
  // Machines without a vote risk least, and the leader goes last.
  const rank = ({ name }: MachineUpgrade): number =>
    Number(peerOf(facts, name)?.voter === true) + Number(name === facts.cluster.self);
  const [next] = spec.machines
    .filter(({ name }) => !done.includes(name))
    .toSorted((a, b) => rank(a) - rank(b));
  // A new status also restarts `ageMs`, so the wait counts towards no time limit.
  const message = next && facts.hold && `it waits for ${facts.hold}`;
  if (message !== status.message) return withField(status, 'message', message);
  if (message !== undefined) return status;
  const [unhealthy] = spec.machines.flatMap((machine) => {
    const problem = done.includes(machine.name) ? machineProblem(facts, machine) : undefined; // P3
    return problem === undefined ? [] : `${machine.name} is no longer healthy: ${problem}`;
  });
  const problem =
    unhealthy ?? (next === undefined || spec.force ? undefined : quorumProblem(facts, next.name));
  if (problem !== undefined) return facts.ageMs > upgradeLimits.betweenMs ? failed(status, problem) : status;
  if (next === undefined) return { state: 'complete', done };
  const replicas = facts.replicasOf(next.name).flatMap(({ id, isReady }) => (isReady ? id : []));
  return { ...status, current: { name: next.name, replicas } };
}
