// The views of alerts and silences.

import { hasRule } from '../../model/alerts/incident.ts';
import { isBuiltIn } from '../../model/alerts/names.ts';
import {
  alertSummary,
  currentIncidents,
  incidentState,
  isFiringProblem,
  isNews,
  ruleText,
} from '../../views/explain/alert-text.ts';
import { ageColumn, nameColumn, ownerColumn } from '../../views/kinds/columns.ts';
import { heading } from '../../views/kinds/facts.ts';
import type { Fact, KindView } from '../../views/kinds/kind-view.ts';
import { span, type Tone } from '../../views/model/cells.ts';
import { ageSeconds } from '../../views/model/wording.ts';
import type { World } from '../../views/model/world.ts';
import { ageOf, untilText } from '../../views/text.ts';
import { timeText } from '../../views/time.ts';
import type { Alert, Incident, Silence } from './schema.ts';

/** The most urgent first. */
const tones = {
  firing: 'bad',
  pending: 'warn',
  unknown: 'warn',
  notice: 'plain',
  silenced: 'dim',
  resolved: 'dim',
  ok: 'good',
} as const satisfies Record<string, Tone>;

const wordOf = (alert: Alert): keyof typeof tones =>
  alert.status.state === 'firing' && !isFiringProblem(alert) ? 'notice' : alert.status.state;
const toneOf = (alert: Alert): Tone => tones[wordOf(alert)];
const rankOf = (alert: Alert): number =>
  Object.keys(tones).indexOf(wordOf(alert)) * 2 + Number(severityOf(alert) !== 'critical');
const byUrgency = (a: Alert, b: Alert): number =>
  rankOf(a) - rankOf(b) || (a.metadata.name < b.metadata.name ? -1 : 1);

export const silencesOf = (world: World, alert: string): readonly Silence[] =>
  [...world.objects.Silence.values()].filter(({ spec }) => spec.alert === alert);

const sinceOf = (alert: Alert): string | undefined => currentIncidents(alert)[0]?.since;
const ruleOf = (alert: Alert): string =>
  isBuiltIn(alert.metadata.name) && !hasRule(alert) ? 'built in' : ruleText(alert) || 'deleted';

function severityOf({ spec, status: { incidents } }: Alert): string {
  if (incidents.some(({ severity }) => severity === 'critical')) return 'critical';
  return spec.severity ?? incidents[0]?.severity ?? 'warning';
}

function incidentFact(incident: Incident, nowMs: number): Fact {
  const { summary, since, sent = {} } = incident;
  const state = isNews(incident) && incidentState(incident) === 'firing' ? 'notice' : incidentState(incident);
  const channels = Object.keys(sent).filter(
    (channel) => (sent[channel] === 'resolved') === (incident.state === 'resolved'),
  );
  const delivery = channels.length === 0 ? 'not sent' : `sent to ${channels.join(', ')}`;
  return {
    title: 'Incident',
    value: `${summary}\n${state}, began ${ageOf(since, nowMs)} ago, ${delivery}`,
    tone: tones[state],
  };
}

export const alertView: KindView<Alert> = {
  page: {
    id: 'alerts',
    title: 'Alerts',
    aliases: ['alert'],
    description: 'rules, and built-in alerts that fire',
  },
  area: 'Activity',
  empty: 'no alerts: the built-in ones begin with the first channel',
  columns: [
    { ...nameColumn, ui: { max: 24, rigid: true } },
    { title: 'STATE', cell: wordOf, tone: toneOf, ui: { sort: rankOf, rigid: true } },
    { title: 'SEVERITY', cell: severityOf, leaves: 1 },
    {
      title: 'SINCE',
      cell(alert, { nowMs }) {
        const since = sinceOf(alert);
        return since === undefined ? '' : ageOf(since, nowMs);
      },
      ui: { align: 'right', sort: (alert, { now }) => ageSeconds(sinceOf(alert), now.wallMs) },
    },
    { title: 'RULE', cell: ruleOf, leaves: 2, ui: { from: 100, max: 36 } },
    { ...ownerColumn, ui: false },
    { title: 'SUMMARY', cell: alertSummary, isCut: true },
  ],
  order: byUrgency,
  items: ({ world }) => [...world.objects.Alert.values()].toSorted(byUrgency),
  state: (alert) => span(wordOf(alert), toneOf(alert)),
  facts: (alert, { nowMs }) => [
    { title: 'State', value: wordOf(alert), tone: toneOf(alert) },
    { title: 'Severity', value: severityOf(alert) },
    { title: 'Rule', value: ruleOf(alert) },
    { title: 'No data', value: alert.status.noData ?? '', tone: 'warn' },
    ...alert.status.incidents.flatMap((incident) => [
      incidentFact(incident, nowMs),
      { title: 'Model says', value: incident.explanation ?? '' },
    ]),
  ],
  sections({ metadata }, { world, now }) {
    const lines = silencesOf(world, metadata.name).map(({ spec }) => [
      span(`  ${spec.subject ?? 'all subjects'}: ends ${untilText(spec.until, now.wallMs)}  `),
      span(spec.comment ?? '', 'dim'),
    ]);
    return lines.length === 0 ? [] : [...heading('Silences'), ...lines];
  },
  related: ({ metadata }) => [{ kind: 'Silence', fieldSelector: `spec.alert=${metadata.name}` }],
  problem(alert) {
    if (!isFiringProblem(alert)) return undefined;
    const tone = severityOf(alert) === 'critical' ? 'bad' : 'warn';
    return { tone, state: [span('firing', tone)], why: alertSummary(alert) };
  },
};

export const silenceView: KindView<Silence> = {
  page: {
    id: 'silences',
    title: 'Silences',
    aliases: ['silence'],
    description: 'alerts that send no messages',
  },
  area: 'Activity',
  empty: 'no silences: the page of an alert has “Silence”',
  columns: [
    nameColumn,
    {
      title: 'ENDS',
      cell: ({ spec }, { nowMs }) => untilText(spec.until, nowMs),
      ui: { sort: ({ spec }) => spec.until },
    },
    { title: 'BY', cell: ({ spec }) => spec.createdBy, leaves: 1 },
    { ...ageColumn(), leaves: 2 },
    { title: 'COMMENT', cell: ({ spec }) => spec.comment ?? '', isCut: true },
  ],
  facts: ({ spec }, { nowMs }) => [
    { title: 'Alert', value: spec.alert },
    { title: 'Subject', value: spec.subject ?? 'all' },
    { title: 'Ends', value: `${timeText(spec.until)} (${untilText(spec.until, nowMs)})` },
    { title: 'By', value: spec.createdBy },
    { title: 'Comment', value: spec.comment ?? '' },
  ],
};
