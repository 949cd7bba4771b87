// One message per cause: drops the findings that another problem explains.
//
// Only a present problem explains anything, and never an incident that already fires. A machine explains the objects that it lists: all
// their problems at first, and later only those that wait for it, so that a node that is down for weeks hides nothing new.

import { type Facts, type Finding, isFiring, openIncident, type Problem } from './finding.ts';
import { alertLimits } from './limits.ts';

export function withoutConsequences(
  { view, nowMs }: Facts,
  findings: readonly Finding[],
): readonly Finding[] {
  const problems = findings.filter((one) => one.kind === 'problem');
  const present = new Set([
    ...problems.map(({ alert, subject }) => `${alert}/${subject}`),
    ...findings.filter(({ summary }) => summary !== undefined).map(({ object }) => object),
  ]);
  const machines = problems.filter(({ affected }) => affected !== undefined);
  const isRecent = ({ alert, subject }: Problem): boolean => {
    const incident = openIncident(view, alert, subject);
    return incident?.state !== 'firing' || nowMs - Date.parse(incident.since) < alertLimits.recoveryMs;
  };
  const isExplained = (finding: Finding): boolean => {
    const { causes = [], needsMachine = false } = finding.kind === 'problem' ? finding : {};
    return (
      causes.some((cause) => present.has(cause)) ||
      machines.some((one) => lists(one.affected, finding.object) && (needsMachine || isRecent(one)))
    );
  };
  return findings.filter((one) => !isExplained(one) || isFiring(view, one));
}

/** A full list may lack workloads, but never its peer or the quorum, which come first. */
export const lists = (affected: readonly string[] = [], object = ''): boolean =>
  affected.includes(object) ||
  (affected.length === alertLimits.affectedMax && /^(service|job)\//.test(object));
