// Moves a volume or an app from either UI. It offers only the nodes that the leader would accept (src/features/plans/move.ts).

import type { OrionClient } from '../../client/client.ts';
import type { Destination } from '../../protocol/api/plans.ts';
import { namesText } from '../explain/loss.ts';
import type { Outcome } from '../model/outcome.ts';
import { ask, askAfter, choose, line, listed, write } from '../model/questions.ts';
import type { World } from '../model/world.ts';
import { volumeNamesIn } from './volume-names.ts';

const namedMax = 12;

/** `subject`: what the user calls the `volumes`. */
export const moveData = (subject: string, volumes: readonly string[], world: World): Outcome =>
  askAfter(
    `Move ${subject} to`,
    'Asking which machines can take it…',
    (client) => client.planMove(volumes),
    (destinations) => choice(subject, destinations, world),
  );

function choice(subject: string, destinations: readonly Destination[], world: World): Outcome {
  const options = destinations
    .filter(({ obstacle }) => obstacle === undefined)
    .map((one) => ({ label: one.node, outcome: () => confirmation(subject, one) }));
  const obstacles = [...new Set(destinations.flatMap(({ obstacle }) => obstacle ?? []))];
  const reasons = listed(obstacles.map((text) => line(`${volumeNamesIn(world).inText(text)}.`, 'dim')));
  return options.length === 0
    ? ask(`Move ${subject}`, [line('No other machine can take it now.', 'warn'), ...reasons], [])
    : choose(`Move ${subject} to`, reasons, options);
}

function confirmation(subject: string, { node, from, volumes, services }: Destination): Outcome {
  const lines = [
    line(`This moves ${subject} with its data from ${namesText(from)} to ${node}. No write is lost.`),
    ...(services.length === 0
      ? []
      : [line(`It copies the data first, and then restarts ${namesText(services, namedMax)} there.`)]),
  ];
  // All begin at once, so the cluster completes them without the UI.
  const request = (client: OrionClient): Promise<unknown> =>
    Promise.all(volumes.map((name) => client.volume(name).move(node)));
  return ask(`Move ${subject}`, lines, [write(`move ${subject} to ${node}`, request, () => 'done')]);
}
