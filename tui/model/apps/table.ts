// The table of apps, below all problems. Apps in trouble come first, and each unfolds into its services and jobs.

import { groupBy } from '../../../src/lib/group-by.ts';
import { appNamed, appNameOf } from '../../../src/model/apps.ts';
import { type App, appsOf, severityOf } from '../../../src/views/apps/apps.ts';
import { endpointsIn } from '../../../src/views/apps/endpoints.ts';
import {
  dataAgesOf,
  holdOf,
  memberFactsOf,
  problemsOfApp,
  survivalOf,
  updateFactsOf,
  usageOf,
} from '../../../src/views/apps/facts.ts';
import { type AppSubject, subjectOf } from '../../../src/views/apps/subject.ts';
import { type Fate, fatesOf } from '../../../src/views/explain/fates.ts';
import { namesText } from '../../../src/views/explain/loss.ts';
import { problemsIn } from '../../../src/views/explain/problems.ts';
import type { ShownProblem } from '../../../src/views/explain/status-problem.ts';
import { kindView } from '../../../src/views/kinds/list.ts';
import { type Line, type Span, span, wrapWords } from '../../../src/views/model/cells.ts';
import { refOf, refText } from '../../../src/views/model/refs.ts';
import { valueOf } from '../../../src/views/model/response.ts';
import { stateSpan } from '../../../src/views/model/states.ts';
import { type Column, lineRow, type Row, rowsOf, type TableBody } from '../../../src/views/model/table.ts';
import type { View, ViewContext } from '../../../src/views/model/view.ts';
import { plural } from '../../../src/views/model/wording.ts';
import { fateLines, problemLine } from '../../../src/views/pages/problem-lines.ts';
import { coresOf, formatBytes } from '../../../src/views/text.ts';
import { volumeNamesIn } from '../../../src/views/volumes/volume-names.ts';

interface Item extends App {
  readonly subject: AppSubject;
  /** The most severe one that affects it. */
  readonly problem: ShownProblem | undefined;
  /** While its machine is down. */
  readonly fate: Fate['kind'] | undefined;
}

/** A problem that needs more lines is shown without its reason. */
const problemLinesMax = 2;

export const appsView: View = {
  id: 'apps',
  title: 'Apps',
  aliases: ['app'],
  description: 'apps, those in trouble first; Enter unfolds their services',
  sort: { column: 'STATE', descending: false },
  body: tableOf,
};

function tableOf(context: ViewContext): TableBody {
  const { world, now } = context;
  const problems = problemsIn({ world, wallMs: now.wallMs });
  const problemByApp = new Map(
    problems.toReversed().flatMap((one) => one.apps.map((app) => [app, one] as const)),
  );
  const fates = problems.flatMap(({ cause }) => (cause === undefined ? [] : fatesOf(cause, world)));
  const members = groupBy([...world.services.values(), ...world.objects.Job.values()], appNameOf);
  const items = appsOf(world, endpointsIn(world), valueOf(world.plans.apps)).flatMap((one): Item | [] => {
    const app = appNamed(one.name, members.get(one.name) ?? []);
    if (app === undefined) return [];
    const subject = subjectOf(app, { world, view: one.view, nowMs: now.wallMs });
    const fate = fates.find(({ apps }) => apps.includes(one.name))?.kind;
    return Object.assign(one, { subject, problem: problemByApp.get(one.name), fate });
  });
  const rows = rowsOf(
    columns,
    items,
    ({ name }) => ({
      key: name,
      ref: { kind: 'App', name },
      labels: members.get(name)?.[0]?.metadata.labels ?? {},
    }),
    ({ subject }) =>
      () =>
        memberRows(subject, context),
  );
  const empty = world.listed
    ? 'no apps: orion start compose.yaml'
    : 'waiting for the first response from a peer';
  return { kind: 'table', columns, rows, empty, keepsChildren: true, above: problemLines(problems, context) };
}

/** The first problem, and as many more as fit a third of the body. */
function problemLines(problems: readonly ShownProblem[], context: ViewContext): readonly Line[] {
  const { width, height, world } = context;
  const lines: Line[] = [];
  for (const [at, problem] of problems.entries()) {
    const line = problemLine(problem, context);
    const whole = wrapWords(line, width, 3);
    const headline = whole.length <= problemLinesMax ? whole : wrapWords(line.slice(0, 1), width, 3);
    const own = [...headline, ...fateLines(problem, world).flatMap((fate) => wrapWords(fate, width, 5))];
    if (at > 0 && lines.length + own.length > height / 3) {
      lines.push([span(`   and ${plural(problems.length - at, 'more problem')}: press 0`, 'dim')]);
      break;
    }
    lines.push(...own);
  }
  const response = world.plans.apps;
  return response !== undefined && 'error' in response
    ? [...lines, [span(` ${response.error}`, 'bad')]]
    : lines;
}

const unknown = span('-', 'dim');

const ageColumn = (title: string, key: 'copy' | 'backup', from: number): Column<Item> => ({
  title,
  cell: ({ subject }) => [dataAgesOf(subject)[key]],
  sort: ({ subject }) => dataAgesOf(subject)[key].ms,
  align: 'right',
  rigid: true,
  from,
});

const usageColumn = (
  title: string,
  key: 'cpu' | 'memory',
  format: (value: number) => string,
): Column<Item> => ({
  title,
  cell({ subject }) {
    const usage = usageOf(subject);
    return [usage === undefined ? unknown : span(format(usage[key]))];
  },
  sort: ({ subject }) => usageOf(subject)?.[key] ?? -1,
  align: 'right',
  rigid: true,
  from: 78,
});

const columns: readonly Column<Item>[] = [
  { title: 'NAME', cell: ({ name }) => name, max: 32 },
  { title: 'STATE', cell: (one) => [stateOf(one)], sort: (one) => -urgencyOf(one), rigid: true },
  { title: 'NODE', cell: ({ subject }) => namesText(survivalOf(subject)?.nodes ?? [], 2), max: 20, from: 90 },
  usageColumn('CPU', 'cpu', coresOf),
  usageColumn('MEM', 'memory', formatBytes),
  {
    title: 'SURVIVES',
    cell: ({ subject }) => [survivalOf(subject)?.survives ?? unknown],
    rigid: true,
  },
  ageColumn('COPY', 'copy', 62),
  ageColumn('BACKUP', 'backup', 44),
  { title: 'UPDATE', cell: ({ subject }) => [updateOf(subject)], rigid: true, from: 54 },
  { title: 'REASON', cell: (one) => [span(reasonOf(one), 'dim')], from: 110 },
];

function stateOf({ state, subject, fate }: Item): Span {
  const hold = holdOf(subject);
  if (hold !== undefined) return span(hold.label.toLowerCase(), 'warn');
  if (fate === 'manual' || fate === 'stranded') return stateSpan('down');
  return fate === 'automatic' ? span('fails over', 'warn') : stateSpan(state);
}

/** Broken apps come first, and stopped ones last. Of two alike, one with a problem leads, above all one that needs a failover. */
function urgencyOf(item: Item): number {
  const { state, problem, fate } = item;
  const severity = state === 'sleeping' || state === 'external' ? 1 : severityOf(stateOf(item).tone);
  return 3 * severity + Number(problem !== undefined) + Number(fate === 'manual');
}

function updateOf(subject: AppSubject): Span {
  const { result, failedChecks, available } = updateFactsOf(subject);
  if (result !== undefined && result.headline.tone !== 'good') return span('failed', result.headline.tone);
  if (available !== undefined) return available.isHigher ? span('higher') : span('yes', 'accent');
  return failedChecks.length > 0 ? span('?', 'warn') : unknown;
}

/** The most urgent thing to say about the app. */
function reasonOf({ subject, problem }: Item): string {
  const hold = holdOf(subject);
  if (hold !== undefined) return hold.text;
  const survival = survivalOf(subject);
  const obstacle = survival?.obstacles[0]?.message;
  const outlook =
    survival === undefined || obstacle === undefined ? '' : `${survival.verdict.text}: ${obstacle}`;
  // The lost machine is named above the table, so this says what its loss means for the app.
  if (problem?.cause?.ref.kind === 'Node' && outlook !== '') return outlook;
  const [own] = problemsOfApp(subject, problem === undefined ? [] : [problem]);
  const why = own?.cause
    ? [own.cause, ...own.cause.effects].find((one) => one.why !== '')?.why
    : own?.summary;
  if (why !== undefined) return volumeNamesIn(subject.world).inText(why);
  const { result, available } = updateFactsOf(subject);
  if (result !== undefined) return `${result.headline.text}: ${result.text}`;
  if (available !== undefined) return `${available.headline} ${available.text}`;
  return outlook;
}

function memberRows(subject: AppSubject, context: ViewContext): readonly Row[] {
  const facts = memberFactsOf(subject);
  const width = Math.max(...facts.map(({ name }) => name.length));
  return facts.map(({ member, name, state, details }) => {
    const ref = refOf(member);
    const children = kindView(member.kind).children?.(member, context);
    return lineRow({ key: refText(ref), ref, labels: member.metadata.labels, children }, () => [
      span(`${name.padEnd(width)}  `),
      state,
      span(`  ${details.join(', ')}`, 'dim'),
    ]);
  });
}
