// Plan: where the replicas and volumes of a node would go without it. Those that fit nowhere come first.

import type { LossResponse } from '../../protocol/api/api.ts';
import type { PlannedApp } from '../../protocol/api/apps.ts';
import type { PlannedReplica, PlannedVolume } from '../../protocol/api/dry-run.ts';
import { dataLossText, survivalTone } from '../apps/survival.ts';
import { answerTones, verdictOf } from '../explain/loss.ts';
import { span, type Span } from '../model/cells.ts';
import { type Ref, refOf } from '../model/refs.ts';
import { emptyText, valueOf } from '../model/response.ts';
import { type Column, rowsOf } from '../model/table.ts';
import type { View, ViewContext } from '../model/view.ts';

export const planView: View = {
  id: 'plan',
  title: 'Plan without',
  aliases: ['lose', 'without'],
  about: 'node',
  description: 'where the replicas and volumes of a node would go without it',
  body: (context) => {
    const { world, subject } = context;
    const response = world.plans.losses.get(subject?.name ?? '');
    const { placement = [], volumes = [], apps = [] } = valueOf(response) ?? {};
    const effects = [
      ...apps.map(effectOnApp),
      ...placement.map((one) => effectOnReplica(one, context)),
      ...volumes.map(effectOnVolume),
    ];
    const rows = rowsOf(
      columns,
      [...answerOf(valueOf(response)), ...effects.toSorted(worstFirst)],
      ({ name, ref }) => ({ key: name, ref }),
    );
    const empty = emptyText(response, 'none of its replicas would have to move');
    return { kind: 'table', columns, rows, empty };
  },
};

interface Effect {
  readonly name: string;
  readonly outcome: Span;
  readonly why: string;
  /** Undefined if the object no longer exists. */
  readonly ref: Ref | undefined;
}

function answerOf(plan: LossResponse | undefined): readonly Effect[] {
  if (plan?.continuing === undefined) return [];
  const { answer, reason } = verdictOf(plan);
  return [
    { name: 'Can it be lost?', outcome: span(answer, answerTones[answer]), why: reason, ref: undefined },
  ];
}

const worstFirst = (a: Effect, b: Effect): number =>
  Number(b.outcome.tone === 'bad') - Number(a.outcome.tone === 'bad');

function effectOnApp(app: PlannedApp): Effect {
  const { name, survives, to, obstacles } = app;
  const outcome = { yes: to.join(', ') || 'another node', manual: 'waits', no: 'nowhere' }[survives];
  return {
    name: `app/${name}`,
    outcome: span(outcome, survivalTone(app)),
    why: obstacles[0]?.message ?? dataLossText(app),
    ref: undefined,
  };
}

function effectOnReplica(
  { service, index, node, reason, app }: PlannedReplica,
  { world }: ViewContext,
): Effect {
  const found = world.assignmentsOfService(service).find(({ spec }) => spec.index === index);
  return {
    name: `${service}/${index}`,
    outcome: node === null ? span('nowhere', 'bad') : span(node, 'good'),
    why: node === null ? (reason ?? 'no node fits') : app === undefined ? '' : `with the app ${app}`,
    ref: found && refOf(found),
  };
}

const volumeOutcomes: Readonly<Record<PlannedVolume['outcome'], Span>> = {
  failsOver: span('its copy', 'warn'),
  waits: span('waits', 'bad'),
  lost: span('nowhere', 'bad'),
  losesCopy: span('stays', 'warn'),
};

function effectOnVolume({ name, outcome, text, losesNothing, isIdle }: PlannedVolume): Effect {
  const shown = losesNothing ? span('the mirror', 'good') : volumeOutcomes[outcome];
  return {
    name: `volume/${name}`,
    outcome: isIdle && outcome !== 'lost' ? span(shown.text, 'dim') : shown,
    why: text,
    ref: { kind: 'Volume', name },
  };
}

const columns: readonly Column<Effect>[] = [
  { title: 'NAME', cell: ({ name }) => name, max: 40 },
  { title: 'WOULD GO TO', rigid: true, cell: ({ outcome }) => [outcome] },
  { title: 'WHY', cell: ({ why }) => why },
];
