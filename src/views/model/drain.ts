// The confirmation of a drain, from the leader's plan (src/features/plans/drain.ts).

import { parseDuration } from '../../lib/duration.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Departure, NodeDrain } from '../../protocol/api/plans.ts';
import { fetched } from '../live/failure-text.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import type { Text } from './cells.ts';
import type { Write } from './messages.ts';
import { type Outcome, say } from './outcome.ts';
import { ask, askAfter, choose, line, listed, write } from './questions.ts';
import { plural } from './wording.ts';
import type { World } from './world.ts';

/** `time`: as for `orion node drain --deadline`. */
export function drain(world: World, nodes: readonly string[], time?: string): Outcome {
  let deadlineSeconds: number | undefined;
  try {
    if (time !== undefined) deadlineSeconds = Math.ceil(parseDuration(time, 'the deadline') / 1_000);
  } catch (error) {
    return say(messageOf(error));
  }
  const title = `Drain ${nodes.length === 1 ? `node/${nodes[0]}` : plural(nodes.length, 'node')}`;
  const deadline =
    time === undefined ? [] : [line(`Replicas that are left after ${time} will be stopped.`, 'bad')];
  const writes = (force: boolean): readonly Write[] =>
    nodes.map((node) =>
      write(
        `drain node/${node}`,
        (client) => client.drain(node, { deadlineSeconds, ...(force && { force }) }),
        () => 'started',
      ),
    );
  const confirmation = (plans: readonly NodeDrain[]): Outcome => {
    const lines = [...plans.flatMap((plan) => planLines(plan, world)), ...deadline];
    const risks = plans.flatMap(({ quorum }) => (quorum === undefined ? [] : line(`${quorum}.`, 'bad')));
    if (risks.length === 0) return ask(title, lines, writes(false));
    const forced = ask(`${title} anyway`, [...risks, ...lines], writes(true));
    return choose(title, [...risks, ...lines], [{ key: 'f', label: 'Drain anyway', outcome: () => forced }]);
  };
  return askAfter(
    title,
    'Planning the drain…',
    (client) => fetched(client.planDrain(nodes)),
    // An upgrade needs drains, and its leader may be too old to plan them.
    (response) =>
      'value' in response
        ? confirmation(response.value)
        : ask(
            title,
            [line(`There is no plan for what will move: ${response.error}`, 'warn'), ...deadline],
            writes(false),
          ),
  );
}

function planLines({ node, departures }: NodeDrain, world: World): readonly Text[] {
  const lines = (isStaying: boolean): readonly Text[] =>
    listed(
      departures
        .filter(({ obstacle }) => (obstacle !== undefined) === isStaying)
        .map((one) => departureLine(one, world)),
    );
  const state = world.nodes.get(node)?.status.state === 'down' ? 'is down. It ' : '';
  return [
    line(`${node} ${state}takes no new replicas until you uncordon it.`),
    ...lines(true),
    ...lines(false),
    ...(departures.length === 0 ? [line('Nothing has to move.', 'good')] : []),
  ];
}

function departureLine({ kind, name, to, obstacle }: Departure, world: World): Text {
  const where = to === undefined ? 'another node' : `another node, probably ${to}`;
  const moves = {
    replica: `moves to ${where}`,
    app: `stops, and starts on ${where}`,
    volumes: `moves with its data to ${where}. It restarts, and loses no write`,
  };
  const text = obstacle === undefined ? `${name} ${moves[kind]}.` : `${name} stays: ${obstacle}.`;
  return line(volumeNamesIn(world).inText(text), obstacle === undefined ? 'plain' : 'bad');
}
