// The explanation of an app: the members that need attention, with each cause once.

import { groupBy } from '../../lib/group-by.ts';
import { type AppMember, type AppMembers, membersOf } from '../../model/apps.ts';
import { dependenciesOf } from '../../model/services/dependencies.ts';
import { severityOf } from '../apps/apps.ts';
import { stateTones } from '../model/states.ts';
import { diagnose, diagnoseJob, type Diagnosis } from './diagnosis.ts';
import { type ShownHold, shownHoldOf } from './hold-text.ts';
import type { JobObjects } from './why-job.ts';

export interface MemberDiagnosis extends Omit<Diagnosis, 'placement'> {
  /** `service/NAME` or `job/NAME`. */
  readonly member: string;
}

export interface Problem extends MemberDiagnosis {
  /** Further members with the same cause. */
  readonly alike: readonly string[];
  /** The members that wait for these, also through others. */
  readonly waiting: readonly string[];
}

export interface AppWhy {
  /** The procedure that holds the app, if any. */
  readonly hold?: ShownHold;
  /** The most serious first. */
  readonly problems: readonly Problem[];
  readonly members: readonly MemberDiagnosis[];
}

interface Diagnosed {
  readonly diagnosis: MemberDiagnosis;
  /** The members that it waits for. */
  readonly awaits: readonly string[];
}

const isInTheWay = ({ diagnosis: { needsAttention, state } }: Diagnosed): boolean =>
  needsAttention || state === 'stopped' || state === 'stopping';

export function whyApp(app: AppMembers, objects: JobObjects): AppWhy {
  const all = membersOf(app).map((one) => diagnoseMember(one, objects));
  const byName = new Map(all.map((one) => [one.diagnosis.member, one]));
  const awaitedBy = ({ awaits }: Diagnosed): readonly Diagnosed[] =>
    awaits.flatMap((name) => byName.get(name) ?? []).filter(isInTheWay);
  const rootsOf = (one: Diagnosed): readonly Diagnosed[] => {
    const reached = new Set([one]);
    for (const next of reached) for (const other of awaitedBy(next)) reached.add(other);
    const ends = [...reached].filter((other) => awaitedBy(other).length === 0);
    return ends.length === 0 ? [one] : ends; // An undo may restore a cycle.
  };
  const affected = all.filter(({ diagnosis }) => diagnosis.needsAttention);
  const roots = [...new Set(affected.flatMap((one) => rootsOf(one)))];
  const groups = groupBy(roots, ({ diagnosis: { member, state, cause, output } }) =>
    [state, cause === '' ? member : cause, ...output].join('\n'),
  );
  const problems = [...groups.values()].flatMap(([first, ...others]): Problem | [] => {
    if (first === undefined) return [];
    const waiting = affected.filter(
      (one) => !roots.includes(one) && rootsOf(one).some((root) => root === first || others.includes(root)),
    );
    return Object.assign({ alike: namesOf(others), waiting: namesOf(waiting) }, first.diagnosis);
  });
  const hold = shownHoldOf(app, objects);
  return {
    ...(hold && { hold }),
    problems: problems.toSorted((a, b) => severityOf(stateTones[b.state]) - severityOf(stateTones[a.state])),
    members: all.map(({ diagnosis }) => diagnosis),
  };
}

const namesOf = (all: readonly Diagnosed[]): readonly string[] =>
  all.map(({ diagnosis }) => diagnosis.member);

function diagnoseMember(one: AppMember, objects: JobObjects): Diagnosed {
  const { placement: _placement, ...diagnosis } =
    one.kind === 'Job' ? diagnoseJob(one, objects) : diagnose(one, { ...objects, events: [] });
  const waits = diagnosis.state === 'waiting' || diagnosis.state === 'blocked';
  return {
    diagnosis: { member: `${one.kind.toLowerCase()}/${one.metadata.name}`, ...diagnosis },
    awaits: waits ? dependenciesOf(one.spec).map(({ name }) => `service/${name}`) : [],
  };
}
