// Apps: whether each survives the loss of its machine. It is a text, so that reasons and hints wrap on a narrow terminal.

import { appNamed } from '../../../src/model/apps.ts';
import type { AppView } from '../../../src/protocol/api/apps.ts';
import { type App, appsOf } from '../../../src/views/apps/apps.ts';
import { endpointsIn } from '../../../src/views/apps/endpoints.ts';
import { rehearsalHead, rehearsalTones } from '../../../src/views/apps/rehearsal.ts';
import { survivalText, survivalTone } from '../../../src/views/apps/survival.ts';
import { holdText, shownHoldIn } from '../../../src/views/explain/hold-text.ts';
import { namesText } from '../../../src/views/explain/loss.ts';
import { type Line, span } from '../../../src/views/model/cells.ts';
import { valueOf } from '../../../src/views/model/response.ts';
import { stateTones } from '../../../src/views/model/states.ts';
import type { View, ViewContext } from '../../../src/views/model/view.ts';

const indent = 5;

export const appsView: View = {
  id: 'apps',
  title: 'Apps',
  aliases: ['app'],
  description: 'whether each app survives the loss of its machine',
  body: (context) => ({ kind: 'text', lines: linesOf(context), wrap: indent }),
};

function linesOf({ world }: ViewContext): readonly Line[] {
  const response = world.plans.apps;
  const apps = appsOf(world, endpointsIn(world), valueOf(response));
  if (apps.length === 0) return [[span(' no apps', 'dim')]];
  const width = Math.max(4, ...apps.map(({ name }) => name.length)) + 2;
  const verdictWidth = Math.max(8, ...apps.map(({ view }) => verdictOf(view).length)) + 2;
  return [
    ...(response !== undefined && 'error' in response ? [[span(` ${response.error}`, 'bad')]] : []),
    [span(` ${'NAME'.padEnd(width)}${'STATE'.padEnd(11)}${'SURVIVES'.padEnd(verdictWidth)}DATA`, 'title')],
    ...apps.flatMap((app) =>
      [rowOf(app, { width, verdictWidth })].concat(
        holdLines(app, world),
        obstacleLines(app.view),
        rehearsalLines(app.view),
      ),
    ),
    ...sizeLines(apps),
  ];
}

const verdictOf = (view: AppView | undefined): string => (view === undefined ? '-' : survivalText(view));

const rowOf = (
  { name, state, data, view }: App,
  { width, verdictWidth }: Readonly<Record<'width' | 'verdictWidth', number>>,
): Line => [
  span(` ${name.padEnd(width)}`, 'strong'),
  span(state.padEnd(11), stateTones[state]),
  span(verdictOf(view).padEnd(verdictWidth), view === undefined ? 'dim' : survivalTone(view.status)),
  data,
  span(
    view === undefined || view.status.nodes.length === 0 ? '' : `, on ${namesText(view.status.nodes)}`,
    'dim',
  ),
];

function holdLines({ name }: App, world: ViewContext['world']): readonly Line[] {
  const members = appNamed(name, [...world.services.values(), ...world.objects.Job.values()]);
  const hold = members && shownHoldIn(world, members);
  return hold === undefined ? [] : [[span(`   ${holdText(hold)}`, 'warn')]];
}

/** A failure is among the obstacles. */
function rehearsalLines(view: AppView | undefined): readonly Line[] {
  const rehearsal = view?.status.rehearsal;
  if (rehearsal === undefined || rehearsal.result === 'failed') return [];
  return [[span(`   its last rehearsal ${rehearsalHead(rehearsal)}`, rehearsalTones[rehearsal.result])]];
}

/** What more machines would add is the same for all apps. */
function sizeLines(apps: readonly App[]): readonly Line[] {
  const { hint } =
    apps.flatMap(({ view }) => view?.status.obstacles ?? []).find((one) => one.smallCluster) ?? {};
  return hint === undefined ? [] : [[], [span(` ${hint}`, 'dim')]];
}

/** Consecutive obstacles with the same hint show it once. */
const obstacleLines = (view: AppView | undefined): readonly Line[] =>
  (view?.status.obstacles ?? []).flatMap(({ message, hint, isPassing, smallCluster }, at, all) => {
    const reason = [span(`   ${message}`, isPassing ? 'dim' : 'plain')];
    if (hint === undefined || smallCluster !== undefined || hint === all[at + 1]?.hint) return [reason];
    return [reason, [span(' '.repeat(indent) + hint, 'accent')]];
  });
