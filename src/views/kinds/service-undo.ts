// The undo of one service. It offers only the ways that the cluster would take.

import type { OrionClient } from '../../client/client.ts';
import { appNameOf } from '../../model/apps.ts';
import { undoTarget } from '../../model/services/undo-target.ts';
import { writtenDataOf } from '../../model/services/written-data.ts';
import { leftOutNames } from '../apps/left-out.ts';
import { appGoalOf, keptDataText } from '../apps/undo-goal.ts';
import { undoPendingText } from '../apps/undo.ts';
import { fetched } from '../live/failure-text.ts';
import { type Outcome, say } from '../model/outcome.ts';
import { ask, askAfter, choose, line, write } from '../model/questions.ts';
import type { World } from '../model/world.ts';

const title = 'Undo';

/** Returns to `wanted`, by default to the previous version. */
export function undo(world: World, name: string, wanted: number | undefined): Outcome {
  if (wanted !== undefined && wanted === world.services.get(name)?.status.revision)
    return say(`revision ${wanted} is the current one`);
  return askAfter(
    title,
    undoPendingText,
    (client) => waysBack(client, world, name, wanted),
    (outcome) => outcome,
  );
}

async function waysBack(
  client: OrionClient,
  world: World,
  name: string,
  wanted: number | undefined,
): Promise<Outcome> {
  const { items } = await client.revisions(name);
  const revision = undoTarget(items.toReversed(), wanted)?.revision;
  if (revision === undefined) {
    const text =
      wanted === undefined
        ? `${name} runs the oldest version that is kept, so there is nothing to undo.`
        : `Revision ${wanted} of ${name} is not kept.`;
    return ask(title, [line(text)], []);
  }
  const service = world.services.get(name);
  const members = [...world.services.values()].filter(
    (one) => service && appNameOf(one) === appNameOf(service),
  );
  const data = members.flatMap((one) => writtenDataOf(one));
  const step = line(`service/${name}: from revision ${items[0]?.revision} back to revision ${revision}`);
  const lines = [
    step,
    line('This creates a new revision with that spec and keeps the replica count.', 'dim'),
  ];
  const undoing = write(
    `undo service/${name}`,
    (own) => own.undo(name, { revision, keepData: data.length > 0 || undefined }),
    ({ status }) => `revision ${status.revision}`,
  );
  if (data.length === 0) return ask(title, lines, [undoing]);
  lines.push(line(keptDataText, 'warn'));
  if (data.every(({ kind }) => kind !== 'volume')) return ask(title, lines, [undoing]);
  const goal = await appGoalOf(client, name, revision);
  const plan = await fetched(client.appUpdates(goal.app).planUndo(goal.revision));
  if ('error' in plan) return ask(title, [...lines, line(plan.error, 'dim')], [undoing]);
  const effect = `app/${goal.app} stops, and all its services and volumes return to that time. The replaced data stays in the timeline.`;
  const withData = ask(
    title,
    [
      step,
      line(effect, 'warn'),
      ...leftOutNames(members).map((text) => line(`It does not restore ${text}.`, 'warn')),
    ],
    [
      write(
        `undo app/${goal.app} with its data`,
        (own) => own.appUpdates(goal.app).undo({ revision: goal.revision }),
        () => 'started',
      ),
    ],
  );
  return choose(
    title,
    [step],
    [
      { label: 'The version and its data', outcome: () => withData },
      { label: 'Only the version', outcome: () => ask(title, lines, [undoing]) },
    ],
  );
}
