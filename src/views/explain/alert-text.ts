// Describes alerts for the CLI and both UIs.

import type { Alert, Incident } from '../../features/alerts/schema.ts';
import { type BuiltInName, peerAlertNames } from '../../model/alerts/names.ts';
import type { ClusterView } from '../../protocol/api/api.ts';

type PeerProblem = ClusterView['alarms'][number];

const alertNames: Readonly<Partial<Record<PeerProblem['kind'], BuiltInName>>> = {
  ...peerAlertNames,
  certificate: 'certificate-expiring',
  'gave-way': 'peer-gave-way',
};

/** The built-in alert for an entry of `alarms`. Peers report those even without a leader. */
export const alertNameOf = ({ kind }: PeerProblem): string => alertNames[kind] ?? kind;

export const peerAlertText = (problem: PeerProblem): string =>
  `ALERT ${alertNameOf(problem)} of ${problem.peer}: ${problem.message}`;

export const incidentState = ({ state, silenced }: Incident): Incident['state'] | 'silenced' =>
  state === 'firing' && silenced === true ? 'silenced' : state;

/** Such as an update that has succeeded. It needs no user. */
export const isNews = ({ isNotice, severity }: Incident): boolean => isNotice === true && severity === 'info';

/** The incidents that give the alert its state, oldest first. */
export const currentIncidents = ({ status }: Alert): readonly Incident[] =>
  status.incidents.filter((incident) => incidentState(incident) === status.state);

export const isFiringProblem = (alert: Alert): boolean =>
  alert.status.state === 'firing' && !currentIncidents(alert).every(isNews);

/** Empty while the alert is ok. */
export function alertSummary(alert: Alert): string {
  const [first, ...others] = currentIncidents(alert);
  if (first === undefined) return alert.status.noData ?? '';
  return others.length === 0 ? first.summary : `(1 of ${others.length + 1}) ${first.summary}`;
}

/** Such as `gpu.celsius of pi-1 > 85 for 2m`. Empty without a rule. */
export function ruleText({ spec }: Alert): string {
  const { metric, above, below, job, noSuccessSeconds = 0, http, tcp, forSeconds = 0 } = spec;
  const subject = spec.node ?? spec.service ?? spec.volume ?? spec.queue;
  return [
    metric ?? http ?? tcp,
    subject !== undefined && `of ${subject}`,
    above !== undefined && `> ${above}`,
    below !== undefined && `< ${below}`,
    (http ?? tcp) !== undefined && 'down',
    job !== undefined && `no success of job/${job} in ${formatExactly(noSuccessSeconds)}`,
    forSeconds > 0 && `for ${formatExactly(forSeconds)}`,
  ]
    .filter(Boolean)
    .join(' ');
}

/** Uses the largest unit that rounds nothing, since the text states a threshold. */
function formatExactly(seconds: number): string {
  if (seconds % 3_600 === 0) return `${seconds / 3_600}h`;
  return seconds % 60 === 0 ? `${seconds / 60}m` : `${seconds}s`;
}
