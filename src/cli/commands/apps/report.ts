// `orion why` and `orion describe` for an app. Both end with whether it survives the loss of its machine.

import type { OrionClient } from '../../../client/index.ts';
import { type AppMembers, membersOf } from '../../../model/apps.ts';
import { asService } from '../../../model/jobs/jobs.ts';
import { collectionOf, type ObjectKind } from '../../../model/kinds.ts';
import type { OrionObject } from '../../../model/objects.ts';
import { isLive, warningPrefix } from '../../../model/services/replica.ts';
import { appsOf } from '../../../views/apps/apps.ts';
import type { Endpoints } from '../../../views/apps/endpoints.ts';
import { partOf } from '../../../views/apps/parts.ts';
import { rehearsalLine } from '../../../views/apps/rehearsal.ts';
import { isExpected } from '../../../views/explain/expected.ts';
import { holdTextWithDeadline } from '../../../views/explain/hold-text.ts';
import { type MemberDiagnosis, type Problem, whyApp } from '../../../views/explain/why-members.ts';
import { kindView } from '../../../views/kinds/list.ts';
import { stateTones } from '../../../views/model/states.ts';
import { plural } from '../../../views/model/wording.ts';
import type { World } from '../../../views/model/world.ts';
import { printable } from '../../../views/text.ts';
import { readEndpoints } from '../../connection/endpoints.ts';
import { readWorld } from '../../connection/read-world.ts';
import { explainIsolation, withIsolation } from '../../isolation.ts';
import { columnsOf, inOrder, terminalTone } from '../../output/columns.ts';
import { renderFacts } from '../../output/facts.ts';
import { wrapped } from '../../output/fit.ts';
import type { Views } from '../../output/output.ts';
import { type Column, renderTable, type TableStyle } from '../../output/table.ts';
import { renderWhy } from '../../output/why.ts';
import { readSafeguards } from './safeguards.ts';
import { survivalOf } from './survival.ts';

/** The arguments of `show`. */
type Report = readonly [value: object, views: Views<object>];

async function reportOf(
  client: OrionClient,
  { name }: AppMembers,
  value: object,
  sections: (style: TableStyle) => readonly string[],
): Promise<Report> {
  const survival = await survivalOf(client, name);
  const rehearsal = survival?.status.rehearsal;
  const { backup, fence } = survival === undefined ? {} : await readSafeguards(client, survival);
  const lines = [backup?.text, fence, rehearsal && rehearsalLine(rehearsal, Date.now()), survival?.line];
  return [
    { kind: 'App', name, ...value, ...(survival && { status: survival.status }) },
    {
      table: (_value, style) =>
        [...sections(style), renderSentences(lines, style)].filter((text) => text !== '').join('\n'),
      names: () => [`app/${name}`],
    },
  ];
}

const renderSentences = (texts: readonly (string | undefined)[], { cells }: TableStyle): string =>
  texts
    .flatMap((text = '') => wrapped(printable(text), cells))
    .map((line) => `${line}\n`)
    .join('');

export async function explainApp(client: OrionClient, app: AppMembers): Promise<Report> {
  const world = await readWorld(client, ['services', 'jobs', 'runs', 'assignments', 'nodes', 'volumes']);
  const why = whyApp(app, {
    services: [...world.services.values()],
    jobs: [...world.objects.Job.values()],
    runs: [...world.objects.Run.values()],
    assignments: [...world.assignments.values()],
    nodes: [...world.nodes.values()],
    volumes: [...world.objects.Volume.values()],
    wallMs: Date.now(),
  });
  const { hold, members } = why;
  const problems = why.problems.filter((one) => !isOrdinary(one, world));
  const explained = new Set(
    problems.flatMap(({ member, alike, waiting }) => [member, alike, waiting].flat()),
  );
  const others = members.filter(({ member }) => !explained.has(member));
  const head = problems.length === 0 ? 'nothing needs attention' : plural(problems.length, 'problem');
  const names = membersOf(app).map((one) => (one.kind === 'Job' ? asService(one) : one).metadata.name);
  const isolation = await explainIsolation(client, names, [...world.services.values()]);
  const warnings = new Set(members.flatMap((one) => one.notes.filter((note) => isForApp(note, one))));
  const notes = withIsolation([...warnings], isolation);
  return reportOf(client, app, { ...why, ...(isolation.length > 0 && { isolation }) }, (style) => [
    `app/${app.name}: ${head}\n${hold === undefined ? '' : `Hold:   ${printable(holdTextWithDeadline(hold))}\n`}`,
    ...problems.map((problem) => renderProblem(problem, style)),
    others.length === 0 ? '' : renderTable(memberColumns, others, style),
    renderSentences(notes, style),
  ]);
}

/** A start or an update that is going well gets a row in the table. */
function isOrdinary({ member, state, output }: Problem, world: World): boolean {
  const [kind, name = ''] = member.split('/');
  const ref = { kind: 'Service', name } as const;
  return kind === 'service' && output.length === 0 && isExpected({ ref, tone: stateTones[state] }, world);
}

/** The other notes are about placement, or the runs of one job. */
const isForApp = (note: string, { member }: MemberDiagnosis): boolean =>
  member.startsWith('service/') && note.startsWith(warningPrefix);

const namedMax = 3;

function renderProblem({ member, alike, waiting, ...diagnosis }: Problem, style: TableStyle): string {
  const notes = [
    ...(waiting.length === 0
      ? []
      : [`${waiting.join(', ')} ${waiting.length === 1 ? 'waits' : 'wait'} for it`]),
    `more: orion why ${member}`,
  ];
  const name = alike.length < namedMax ? [member, ...alike].join(', ') : `${member} and ${alike.length} more`;
  return renderWhy(name, { ...diagnosis, notes }, style);
}

const memberColumns: readonly Column<MemberDiagnosis>[] = [
  { title: 'MEMBER', cell: ({ member }) => member },
  { title: 'STATE', cell: ({ state }) => state, tone: ({ state }) => terminalTone(stateTones[state]) },
  { title: 'STATUS', cell: ({ cause }) => cause, isMessage: true },
];

const describedKinds = ['Service', 'Job', 'Volume', 'Route'] as const;

export async function describeApp(client: OrionClient, app: AppMembers): Promise<Report> {
  const world = await readWorld(client, [...describedKinds.map(collectionOf), 'assignments', 'nodes']);
  const endpoints = await readEndpoints(client);
  const isPart = partOf(app);
  const parts = describedKinds.map((kind) => {
    const all: readonly OrionObject[] = [...world.objects[kind].values()];
    return { kind, items: inOrder(kind, all.filter(isPart)) };
  });
  const summary = appsOf(world, endpoints).find(({ name }) => name === app.name);
  const { state, urls = [] } = summary ?? {};
  const nodes = [
    ...new Set([
      ...membersOf(app).flatMap(({ status }) => status.appNode?.name ?? []),
      ...[...world.assignments.values()]
        .filter((one) => isPart(one) && isLive(one))
        .map(({ spec }) => spec.node),
    ]),
  ].sort();
  const lists = Object.fromEntries(parts.map(({ kind, items }) => [collectionOf(kind), items]));
  return reportOf(client, app, { state, nodes, urls, ...lists }, (style) => [
    renderFacts(
      [
        { title: 'Name', value: app.name },
        { title: 'Kind', value: 'App' },
        ...(state === undefined ? [] : [{ title: 'State', value: state, tone: stateTones[state] }]),
        { title: nodes.length > 1 ? 'Nodes' : 'Node', value: nodes.join(', ') },
        { title: 'URLs', value: urls.join('\n') },
      ],
      style,
    ),
    ...parts.map(({ kind, items }) => renderPart(kind, items, { world, endpoints, style })),
  ]);
}

function renderPart(
  kind: ObjectKind,
  items: readonly OrionObject[],
  {
    world,
    endpoints,
    style,
  }: { readonly world: World; readonly endpoints: Endpoints; readonly style: TableStyle },
): string {
  if (items.length === 0) return '';
  const columns = columnsOf(kind, Date.now, {
    endpoints,
    serviceOf: (name) => world.services.get(name),
    replicasOf: (name) => world.assignmentsOfService(name),
  });
  return `${kindView(kind).page.title}:\n${renderTable(columns, items, style)}`;
}
