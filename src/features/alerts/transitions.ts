// Decides which incidents open, fire and end, from the stored ones and the current findings. Pure.
//
// The state has the start of each problem, so a change of leader does not delay an alert. The time since a problem has gone is only
// in the leader's timers, so a new leader resolves nothing that it has not seen to be healthy itself.

import { groupBy } from '../../lib/group-by.ts';
import { isOpen, notEvaluated } from '../../model/alerts/incident.ts';
import { same } from '../../server/state/same.ts';
import { timestamp } from '../../server/state/timestamp.ts';
import type { TableView } from '../../server/state/view.ts';
import { builtInRules, type Evaluation } from './evaluate.ts';
import type { Finding, Problem } from './finding.ts';
import { alertLimits } from './limits.ts';
import { refreshDelayMs } from './refresh.ts';
import type { Alert, AlertUpdate, Incident, OpenIncident } from './schema.ts';

/** By condition: the monotonic time since which this leader has seen it in every evaluation. */
export type Timers = ReadonlyMap<string, number>;

interface Time {
  readonly wallMs: number;
  /** Records that `condition` holds now, and returns for how long it has. */
  readonly lastedMs: (condition: string) => number;
}

export function planUpdates(
  alerts: TableView<Alert>,
  { findings, noData }: Evaluation,
  now: { readonly wallMs: number; readonly monotonicMs: number; readonly timers: Timers },
): { readonly updates: readonly AlertUpdate[]; readonly timers: Timers } {
  const timers = new Map<string, number>();
  const byAlert = groupBy(findings, ({ alert }) => alert);
  const names = new Set([...byAlert.keys(), ...Array.from(alerts.values(), ({ metadata }) => metadata.name)]);
  const updates = [...names].flatMap((name): AlertUpdate | [] => {
    const { metadata, spec = {}, status } = alerts.get(name) ?? {};
    const lastedMs = (condition: string): number => {
      const key = `${name} ${metadata?.generation ?? 1} ${condition}`;
      const sinceMs = now.timers.get(key) ?? now.monotonicMs;
      timers.set(key, sinceMs);
      return now.monotonicMs - sinceMs;
    };
    const time = { wallMs: now.wallMs, lastedMs };
    const isMeasured = spec.metric !== undefined || builtInRules.some((rule) => rule.name === name);
    const resolveMs = isMeasured ? alertLimits.valueResolveMs : alertLimits.resolveMs;
    const before = status?.incidents.filter(isOpen).map(decidedFields) ?? [];
    const open = nextIncidents(before, byAlert.get(name) ?? [], time, resolveMs);
    const reason = nextNoData(status?.noData, noData.get(name), time);
    if (isUnchanged(before, open) && reason === status?.noData) return [];
    return reason === undefined ? { name, spec, open } : { name, spec, open, noData: reason };
  });
  return { updates, timers };
}

const decidedFields = ({
  id: _id,
  silenced: _silenced,
  sent: _sent,
  explanation: _explanation,
  ...fields
}: Incident): OpenIncident => fields;

/** Apply keeps incidents in the order of their creation. */
const isUnchanged = (before: readonly OpenIncident[], next: readonly OpenIncident[]): boolean =>
  before.length === next.length && next.every((one) => before.some((other) => same(one, other)));

function nextNoData(stored: string | undefined, found: string | undefined, time: Time): string | undefined {
  if (found === undefined) return undefined;
  if (stored === notEvaluated) return cut(found);
  const hasLasted = time.lastedMs(stored === undefined ? 'no data' : found) >= alertLimits.noDataMs;
  return hasLasted ? cut(found) : stored;
}

/** No object can have this name. */
const overflowSubject = 'other.subjects';

/** The first finding of each subject counts. The last place is for one incident about all subjects that do not fit. */
function nextIncidents(
  before: readonly OpenIncident[],
  findings: readonly Finding[],
  time: Time,
  resolveMs: number,
): readonly OpenIncident[] {
  const bySubject = groupBy(findings, ({ subject }) => subject);
  const next: OpenIncident[] = [];
  const advance = (subject: string, finding: Finding | undefined): void => {
    const incident = before.find((one) => one.subject === subject);
    if (finding?.kind === 'problem') next.push(...withProblem(incident, finding, time));
    else if (incident !== undefined && staysOpen(incident, finding, time, resolveMs))
      next.push(refreshed(incident, finding ?? {}, time));
  };
  const overflow: Finding[] = [];
  for (const subject of new Set([...before.map((one) => one.subject), ...bySubject.keys()])) {
    if (subject === overflowSubject) continue;
    const finding = bySubject.get(subject)?.[0];
    if (next.length < alertLimits.incidentsMax - 1) advance(subject, finding);
    else if (finding !== undefined) overflow.push(finding);
  }
  advance(overflowSubject, combined(overflow) ?? bySubject.get(overflowSubject)?.[0]);
  return next;
}

function combined(findings: readonly Finding[]): Finding | undefined {
  const problems = findings.filter((one) => one.kind === 'problem');
  const worst = problems.find(({ severity }) => severity === 'critical') ?? problems[0];
  if (worst === undefined) return findings[0];
  const { kind, alert, severity, forMs } = worst;
  const summary = `The alert ${alert} has ${problems.length} more: ${problems.map(({ subject }) => subject).join(', ')}.`;
  return { kind, alert, subject: overflowSubject, severity, summary, forMs };
}

function withProblem(
  incident: OpenIncident | undefined,
  problem: Problem,
  time: Time,
): readonly OpenIncident[] {
  if (incident?.state === 'firing') return [refreshed(incident, problem, time)];
  const { subject, severity, summary, node, affected, isNotice, forMs } = problem;
  const seenMs = time.lastedMs(`${subject} problem`);
  const sinceMs =
    incident === undefined ? (problem.sinceMs ?? time.wallMs - seenMs) : Date.parse(incident.since);
  const isDue = seenMs >= forMs || (seenMs >= alertLimits.confirmMs && time.wallMs - sinceMs >= forMs);
  if (!isDue && (problem.sinceMs !== undefined || problem.skipsPending)) return [];
  // A summary changes with every sample, which must not cause a write.
  if (!isDue && incident !== undefined && same(incident.affected, affected)) return [incident];
  return [
    {
      subject,
      state: isDue ? 'firing' : 'pending',
      severity,
      summary: cut(summary),
      since: timestamp(Math.floor(sinceMs)),
      ...(node !== undefined && { node }),
      ...(affected !== undefined && { affected }),
      ...(isNotice && { isNotice }),
    },
  ];
}

/** The severity stays, because it decides which channels have the incident, and is part of its identity in Alertmanager. */
function refreshed(
  incident: OpenIncident,
  { summary, affected }: Partial<Pick<Problem, 'summary' | 'affected'>>,
  time: Time,
): OpenIncident {
  if (incident.state !== 'firing' || summary === undefined) return incident;
  const { affected: _affected, ...fields } = incident;
  const present = { ...fields, summary: cut(summary), ...(affected !== undefined && { affected }) };
  const delayMs = refreshDelayMs(incident, present, time.wallMs);
  const isDue =
    delayMs !== undefined && time.lastedMs(`${incident.subject} outdated ${incident.summary}`) >= delayMs;
  return isDue ? present : incident;
}

function staysOpen(
  { subject, state }: OpenIncident,
  finding: Finding | undefined,
  time: Time,
  resolveMs: number,
): boolean {
  if (finding?.kind === 'unknown')
    return state === 'firing' || time.lastedMs(`${subject} unknown`) < alertLimits.pendingUnknownMs;
  if (time.lastedMs(`${subject} no problem`) >= alertLimits.hoverMs) return false;
  return finding !== undefined || (state === 'firing' && time.lastedMs(`${subject} healthy`) < resolveMs);
}

/** The log cannot represent half of a surrogate pair. */
const cut = (text: string): string =>
  text.slice(0, alertLimits.summaryCharsMax).replaceAll(/\p{Surrogate}/gu, '');
