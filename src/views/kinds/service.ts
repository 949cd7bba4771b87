// The view of services. In the terminal UI a row unfolds to its replicas.

import { appNameOf } from '../../model/apps.ts';
import { publishedNumbers, servicePorts } from '../../model/network/published-ports.ts';
import type { Assignment, Service, ServiceSpec } from '../../model/objects.ts';
import { spreadWarning } from '../../model/scheduling/spread.ts';
import { bindingLines } from '../../model/services/binding.ts';
import { listHigherVersions } from '../../model/services/higher-versions.ts';
import { shownState } from '../../model/services/replica.ts';
import { rolloutOf } from '../../model/services/rollout.ts';
import { listUpdates, shortImage, updateActivity } from '../../model/services/updates.ts';
import { linkColumn, urlColumn, urlFact } from '../apps/url-columns.ts';
import { commitText } from '../commit-text.ts';
import { appText } from '../explain/app-text.ts';
import { reasonText } from '../explain/failure.ts';
import { everyNodeText, requestsOf } from '../explain/service-text.ts';
import { lineWidth, span, type Span, type Line } from '../model/cells.ts';
import { bar, type Glyphs } from '../model/glyphs.ts';
import { refOf } from '../model/refs.ts';
import { serviceState, type ServiceState, stateIn } from '../model/service-state.ts';
import { stateSpan } from '../model/states.ts';
import { lineRow, type Row } from '../model/table.ts';
import type { ViewContext } from '../model/view.ts';
import { age, pairs, plural } from '../model/wording.ts';
import { serviceUsageLines } from '../pages/usage-lines.ts';
import { nameColumn, ageColumn, countColumn, ownerColumn, labelsColumn } from './columns.ts';
import { factOf, placementFact, workloadFacts, healthFacts, field, heading } from './facts.ts';
import type { KindView, Fact, KindContext, LiveContext } from './kind-view.ts';

const barWidth = 10;
/** The indentation of a replica below its service. */
const treeWidth = 6;

const reasonOf = (service: Service, context: KindContext): string =>
  service.spec.stopped === true ? 'stopped' : stateOf(service, context).why;

export const serviceView: KindView<Service> = {
  page: {
    id: 'services',
    title: 'Services',
    digit: '1',
    aliases: ['service', 'svc', 'deploy'],
    description: 'services and their rollouts; Enter unfolds the replicas',
  },
  area: 'Apps',
  empty: 'no services: “Deploy” starts an app',
  columns: [
    nameColumn,
    { title: 'RUNTIME', cell: (one) => one.spec.runtime, leaves: 5, ui: { from: 120 } },
    { title: 'DESIRED', cell: (one) => String(one.status.desired), leaves: 1, ui: false },
    { title: 'RUNNING', cell: (one) => String(one.status.running), leaves: 4, ui: false },
    {
      title: 'READY',
      cell: (one) => String(one.status.ready),
      tone: (one, context) => stateOf(one, context).tone,
      ui: {
        cell: ({ status }) => `${status.ready}/${status.desired}`,
        sort: (one) => readyShare(one),
        align: 'right',
        rigid: true,
      },
    },
    {
      title: 'ROLLOUT',
      ui: {
        cell: (one, { glyphs }) => rolloutBar(one, glyphs),
        sort: (one) => readyShare(one),
        rigid: true,
        max: barWidth,
        from: 60,
      },
    },
    { title: 'STATE', ui: { cell: (one, { world }) => [stateSpan(stateIn(world, one).word)], rigid: true } },
    linkColumn,
    { ...countColumn('REVISION', (one: Service) => one.status.revision, 90), leaves: 3 },
    {
      title: 'RESTARTS',
      ui: {
        cell: (one, { world }) => restarts(world.assignmentsOfService(one.metadata.name)),
        align: 'right',
        from: 100,
      },
    },
    { ...ageColumn(90), leaves: 2 },
    ownerColumn,
    labelsColumn,
    {
      title: 'REASON',
      cell: reasonOf,
      isMessage: true,
      // The names of its services and volumes begin with that of the app.
      groupOf: (one, context) =>
        reasonOf(one, context).replaceAll(new RegExp(`\\b${appNameOf(one)}[\\w-]*`, 'g'), ''),
      ui: { cell: (one, { world }) => [span(stateIn(world, one).why, 'dim')] },
    },
    // In the CLI it follows the released columns, whose positions scripts rely on.
    {
      title: 'STATE',
      cell: (one, context) => stateOf(one, context).word,
      tone: (one, context) => stateOf(one, context).tone,
      needs: 'replicasOf',
      ui: false,
    },
    urlColumn,
  ],
  children: ({ metadata: { name } }, context) =>
    context.world.hasReplicas(name)
      ? () => context.world.assignmentsOfService(name).map((one) => replicaRow(one, context))
      : undefined,
  state: (one, world) => stateSpan(stateIn(world, one).word),
  facts: (one, context) => [urlFact(one, context), ...serviceFacts(one)],
  liveFacts: (one, context) => [
    ...causeLines(stateIn(context.world, one)),
    ...rolloutLines(one, context),
    ...serviceUsageLines(one.metadata.name, context),
    ...(one.spec.dependsOn === undefined ? [] : [field('Depends on', ...dependencySpans(one, context))]),
    ...(one.spec.restartWith === undefined ? [] : [field('Restarts with', one.spec.restartWith.join(', '))]),
  ],
  sections: (one, context) => [
    ...heading('Replicas'),
    ...context.world
      .assignmentsOfService(one.metadata.name)
      .map((replica) => replicaSummary(replica, context)),
  ],
  problem(one, world) {
    const { word, tone, why } = stateIn(world, one);
    if (tone !== 'bad' && tone !== 'warn') {
      const spread = spreadWarning(one.status.conditions);
      return spread === undefined
        ? undefined
        : { tone: 'warn', state: [span('not spread', 'warn')], why: spread };
    }
    const state = [span(`${one.status.ready}/${one.status.desired} `), span(word, tone)];
    return { tone, state, why };
  },
  related: ({ metadata }) => [{ kind: 'Assignment', fieldSelector: `spec.service=${metadata.name}` }],
};

const stateOf = (service: Service, { replicasOf }: KindContext): ServiceState =>
  serviceState(service, replicasOf?.(service.metadata.name) ?? []);

const causeLines = ({ failure, why, tone }: ServiceState): readonly Line[] =>
  failure === undefined ? [] : [field('Cause', span(why, tone))];

function rolloutLines(service: Service, { world, glyphs }: LiveContext): readonly Line[] {
  const { state, revision, updated, desired, old, message } = rolloutOf(
    service,
    world.assignmentsOfService(service.metadata.name),
  );
  if (state === 'complete') return [];
  const left = old === 0 ? '' : `; ${plural(old, 'older replica')} left`;
  return [
    field(
      'Progress',
      ...rolloutBar(service, glyphs),
      ` revision ${revision} on ${updated} of ${plural(desired, 'replica')}${left}`,
    ),
    ...(state === 'failed' ? [] : [field('', span(message, 'warn'))]),
  ];
}

function serviceFacts(service: Service): readonly Fact[] {
  const { metadata, spec, status } = service;
  const { desired, running, ready, revision, observedGeneration } = status;
  const isSeen = observedGeneration === metadata.generation;
  return [
    {
      title: 'Replicas',
      value: `${desired} desired, ${running} running, ${ready} ready${isSeen ? '' : ' (from an earlier generation)'}`,
      tone: isSeen && ready >= desired ? 'good' : 'warn',
    },
    { title: 'Nodes', value: everyNodeText({ spec, status }) ?? '' },
    { title: 'Revision', value: String(revision) },
    { title: 'Commit', value: commitText(status.commit) },
    { title: 'Update', value: updateLines(service).join('\n') },
    placementFact(spec.placement),
    { title: 'App', value: appText(service) },
    { title: 'Data', value: bindingLines(service).join('\n') },
    ...workloadFacts(spec),
    { title: 'Published', value: publishedText(spec) },
    ...healthFacts(spec.health),
    ...requestsOf(spec).map(factOf),
  ];
}

function updateLines(service: Service): readonly string[] {
  const { run, result, problem } = service.status.update ?? {};
  const policy = Object.entries(service.spec.update ?? {}).map((field) => field.join(' '));
  return [
    policy.join(', '),
    ...[...listUpdates([service]), ...listHigherVersions([service])].map(
      ({ available, note }) => `${shortImage(available)} is available${note ? ` (${note})` : ''}`,
    ),
    problem === undefined ? '' : `its registry could not be asked: ${problem}`,
    run === undefined ? '' : updateActivity(run),
    result?.message ?? '',
  ].filter((line) => line !== '');
}

/** `http on port 3000 of every node`. */
const publishedText = (spec: ServiceSpec): string =>
  servicePorts(spec)
    .filter(({ publish }) => publish !== undefined)
    .map(({ name, publish, count, protocol, address }) => {
      const kind = `${protocol === 'udp' ? 'UDP ' : ''}${count === undefined ? 'port' : 'ports'}`;
      return `${name} on ${kind} ${publishedNumbers({ publish, count })} of ${address ?? 'every node'}`;
    })
    .join('\n');

const readyShare = ({ status }: Service): number =>
  status.desired === 0 ? 1 : status.ready / status.desired;

function restarts(replicas: readonly Assignment[]): string {
  return String(replicas.reduce((sum, one) => sum + one.status.restarts, 0));
}

/** Ready replicas of the current revision, then other running ones, then missing ones. */
function rolloutBar({ status }: Service, glyphs: Glyphs): Line {
  const { desired, ready, running } = status;
  if (desired === 0) return [span('-', 'dim')];
  if (ready >= desired) return bar(glyphs, 1, 1, barWidth, 'good');
  const done = Math.floor((Math.min(ready, desired) / desired) * barWidth);
  const begun = Math.max(
    0,
    Math.min(barWidth, Math.floor((Math.min(running, desired) / desired) * barWidth)) - done,
  );
  return [
    span(glyphs.full.repeat(done), 'good'),
    span(glyphs.full.repeat(begun), 'warn'),
    span(glyphs.empty.repeat(barWidth - done - begun), 'dim'),
  ];
}

function replicaRow(replica: Assignment, context: ViewContext): Row {
  const { name, labels } = replica.metadata;
  return lineRow({ key: name, ref: refOf(replica), labels }, () => replicaLine(replica, context));
}

/** `hello/0  running  pi-1  http=20413  r4  3m  exited with code 1`. The details give way to a long reason. */
function replicaLine(replica: Assignment, { now, glyphs, width }: ViewContext): Line {
  const { spec, status } = replica;
  const restarted: Span[] = status.restarts > 0 ? [span(`  ${status.restarts} restarts`, 'warn')] : [];
  const reason = reasonText(replica);
  const why = reason === '' ? [] : [span(`  ${reason}`, 'warn')];
  const state = stateSpan(shownState(replica));
  const head = [
    span(`${spec.service}/${spec.index}`.padEnd(16)),
    span(' '),
    { text: state.text.padEnd(9), tone: state.tone },
    span(` ${glyphs.arrow} ${spec.node.padEnd(10)} r${spec.revision}`),
  ];
  const whole = [
    ...head,
    span(`  ${age(status.startedAt, now.wallMs).padStart(4)}`),
    span(`  ${pairs(status.ports)}`, 'dim'),
    ...restarted,
    ...why,
  ];
  return reason !== '' && treeWidth + lineWidth(whole) > width ? [...head, ...why] : whole;
}

/** `db, cache (not ready)` */
function dependencySpans({ spec }: Service, { world }: LiveContext): readonly Span[] {
  return (spec.dependsOn ?? []).flatMap((name, index) => {
    const dependency = world.services.get(name);
    const { word, tone } =
      dependency === undefined ? ({ word: 'missing', tone: 'bad' } as const) : stateIn(world, dependency);
    return [span(`${index === 0 ? '' : ', '}${name}`), span(word === 'ready' ? '' : ` (${word})`, tone)];
  });
}

function replicaSummary(one: Assignment, { glyphs, now }: LiveContext): Line {
  const state = stateSpan(shownState(one));
  return [
    span(`  ${String(one.spec.index).padStart(3)}  `),
    { ...state, text: state.text.padEnd(9) },
    span(
      ` ${glyphs.arrow} ${one.spec.node}  r${one.spec.revision}  ${age(one.status.startedAt, now.wallMs)}`,
    ),
    span(one.status.restarts > 0 ? `  ${one.status.restarts} restarts` : '', 'warn'),
    span(one.status.reason === undefined ? '' : `  ${one.status.reason}`, 'warn'),
  ];
}
