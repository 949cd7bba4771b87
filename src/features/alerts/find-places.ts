// Finds disks for volumes that are missing or fail, and volumes that are held back.

import type { Node, Volume } from '../../model/objects.ts';
import { placeHint, placeText } from '../../model/volumes/places.ts';
import { isHeldBack } from '../volumes/control/faults.ts';
import { withLiveStatus } from '../volumes/control/live-status.ts';
import type { Facts, Finding } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

export const findPlaces = (facts: Facts): readonly Finding[] => [
  ...[...facts.view.nodes.values()].flatMap(unavailableDisk),
  ...[...facts.view.table('volume').values()].flatMap((volume) => heldBack(volume, facts)),
];

/** A node that is not ready has `node-down`. */
function unavailableDisk(node: Node): readonly Finding[] {
  const { name } = node.metadata;
  const summary = (node.status.places ?? [])
    .flatMap(({ name: place, problem }) =>
      problem === undefined
        ? []
        : `The ${placeText(place)} of node ${name} is ${problem.kind} (${problem.message}): ${placeHint(name, problem, place)}.`,
    )
    .join(' ');
  if (summary === '') return [];
  const about = { alert: 'disk-unavailable', subject: name };
  if (node.status.state !== 'ready') return [{ kind: 'unknown', ...about }];
  return [{ kind: 'problem', ...about, severity: 'critical', summary, forMs: builtInDelayMs.brief }];
}

function heldBack(volume: Volume, facts: Facts): readonly Finding[] {
  const { metadata, status } = volume;
  const about = { alert: 'volume-held-back', subject: metadata.name };
  if (status.phase !== 'ready') return [];
  if (!facts.states.current.has(status.node ?? '')) return [{ kind: 'unknown', ...about }];
  if (!isHeldBack(volume, facts)) return [];
  const summary = `Volume ${metadata.name}: ${withLiveStatus(volume, facts).status.warnings?.[0]}.`;
  return [{ kind: 'problem', ...about, severity: 'critical', summary, forMs: builtInDelayMs.brief }];
}
