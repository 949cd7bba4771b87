// The dialogs for the actions on an app that need a plan from the leader.
//
// D1. A dialog offers `y` only once it shows its plan, and `y` sends exactly that plan.
// D2. Choosing a way never writes. It leads to a confirmation of that way.

import {
  foreseeProtection,
  type Plan,
  planProtectionOf,
  protectionTexts,
} from '../../../src/importing/protect-running.ts';
import type { AppForm } from '../../../src/views/apps/actions.ts';
import { dataOfApp, restoresOf } from '../../../src/views/apps/restore.ts';
import type { AppSubject } from '../../../src/views/apps/subject.ts';
import { planUndo, undoPendingText, type UndoPlan, type UndoWay } from '../../../src/views/apps/undo.ts';
import {
  planUpdate,
  updatableServices,
  type UpdatePlan,
  type UpdateQuery,
  updateTexts,
} from '../../../src/views/apps/update.ts';
import type { Timeline } from '../../../src/views/model/app-past.ts';
import type { Text } from '../../../src/views/model/cells.ts';
import { go, type Option, type Outcome, say } from '../../../src/views/model/outcome.ts';
import { ask, askAfter, choose, line } from '../../../src/views/model/questions.ts';
import type { Ref } from '../../../src/views/model/refs.ts';
import { formatBytes } from '../../../src/views/text.ts';

export const forms: Readonly<Record<AppForm, (subject: AppSubject, row: Ref) => Outcome>> = {
  update: (subject) => update(subject, { app: subject.app.name }),
  undo: (subject, { revision }) => undo(subject, revision),
  restore: ({ app }) => go('data', 'App', app.name),
  protect,
};

const warned = (texts: readonly string[]): readonly Text[] => texts.map((text) => line(text, 'warn'));

function update(subject: AppSubject, query: UpdateQuery): Outcome {
  const { name } = subject.app;
  return askAfter(
    `Update ${name}`,
    updateTexts.pending,
    (client) => planUpdate(client, name, query),
    (plan) => updateDialog(subject, plan, true),
  );
}

function updateDialog(subject: AppSubject, plan: UpdatePlan, trial: boolean): Outcome {
  const { changes, reported, releaseNotes, warnings, isCurrent, start } = plan;
  const lines = [
    ...changes.map(({ service, text }) => line(`${service}: ${text}`, 'strong')),
    ...releaseNotes.map(({ service, url }) => line(`Release notes of ${service}: ${url}`)),
    ...(isCurrent ? [line(updateTexts.current)] : []),
    ...warned(warnings),
    ...reported.map(({ text, note }) => line(`${text} is only reported: ${note}`)),
  ];
  const options: Option[] = [{ key: 't', label: 'Choose another tag', outcome: () => chooseTag(subject) }];
  if (start !== undefined) {
    lines.push(
      trial
        ? line(`It is tried on a copy of the data first. ${updateTexts.trial}`)
        : line('It is not tried first.', 'warn'),
      line(updateTexts.effect, 'dim'),
    );
    const label = trial ? 'Skip the trial' : 'Try it first';
    options.push({ key: 's', label, outcome: () => updateDialog(subject, plan, !trial) });
  }
  const writes = start === undefined ? [] : [start({ trial })];
  return { kind: 'ask', question: { title: `Update ${subject.app.name}`, lines, writes, options } };
}

function chooseTag(subject: AppSubject): Outcome {
  const { app } = subject;
  const option = (label: string, query: UpdateQuery): Option => ({
    label,
    outcome: () => ({
      kind: 'prompt',
      title: 'Tag',
      text: '',
      onText: (text) =>
        text.trim() === '' ? say('cancelled', 'dim') : update(subject, { ...query, to: text.trim() }),
    }),
  });
  return choose(
    `Another tag for ${app.name}`,
    [],
    [
      option('All that share the version of the app', { app: app.name }),
      ...updatableServices(app).map((service) => option(service, { service })),
    ],
  );
}

function undo(subject: AppSubject, revision: number | undefined): Outcome {
  const { name } = subject.app;
  const title =
    revision === undefined ? `Undo the last change of ${name}` : `Return ${name} to revision ${revision}`;
  return askAfter(
    title,
    undoPendingText,
    (client) => planUndo(client, subject, revision),
    (plan) => undoDialog(title, plan),
  );
}

function undoDialog(title: string, { summary, warnings, ways }: UndoPlan): Outcome {
  const lines = [...(summary === undefined ? [] : [line(summary)]), ...warned(warnings)];
  const confirmation = ({ effect, write }: UndoWay): Outcome =>
    ask(title, [...warned(effect === undefined ? [] : [effect]), ...lines], [write]);
  const [first, ...others] = ways;
  if (first !== undefined && others.length === 0) return confirmation(first);
  return choose(
    title,
    lines,
    ways.map((way) => ({ label: way.label, outcome: () => confirmation(way) })), // D2
  );
}

/** Restores the moment `id` of the timeline that is shown. */
export function restore(subject: AppSubject, { moments }: Timeline, id: string): Outcome {
  const moment = moments.find((one) => one.id === id);
  if (moment === undefined) return say('that entry is no longer in the timeline');
  const options = restoresOf(moment, { ...subject, data: dataOfApp(subject), moments });
  const [first, ...others] = options;
  if (first === undefined)
    return say('this entry has only a part of the data: `orion volume restore` takes one volume or path');
  if (others.length === 0) return first.outcome();
  return choose(`Restore ${subject.app.name}`, [line('Another version ran on this data.', 'warn')], options);
}

function protect(subject: AppSubject): Outcome {
  const { name } = subject.app;
  return askAfter(
    `Protect ${name}`,
    protectionTexts.measuring,
    (client, signal) => planProtectionOf(client, subject, signal),
    (plan) => protectDialog(subject, plan, plan.rows),
  );
}

/** `rows`: those of the plan that the user has not left out. */
function protectDialog(subject: AppSubject, plan: Plan, rows: Plan['rows']): Outcome {
  const title = `Protect ${subject.app.name}`;
  const lines = plan.rows.map((row) => {
    const size = row.bytes === undefined ? '' : ` (${formatBytes(row.bytes)})`;
    return line(`${row.title}${size}: ${rows.includes(row) ? row.result : 'left out'}`, 'strong');
  });
  const toggled = (row: Plan['rows'][number]): Plan['rows'] =>
    plan.rows.filter((one) => rows.includes(one) !== (one === row));
  const options = plan.rows
    .filter(({ conversion }) => conversion !== undefined)
    .map((row) => ({
      label: `${rows.includes(row) ? 'Leave out' : 'Include'} ${row.title}`,
      outcome: () => protectDialog(subject, plan, toggled(row)),
    }));
  return askAfter(
    title,
    protectionTexts.planning,
    (client) => foreseeProtection(client, subject, { ...plan, rows }),
    (effects) => ({
      kind: 'ask',
      question: { title, lines: [...lines, ...effects.lines], writes: effects.writes, options },
    }),
  );
}
