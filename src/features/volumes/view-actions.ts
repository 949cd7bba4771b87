// The actions on volumes. A row shows the progress of their work, and a message its result.

import type { Node, Volume } from '../../model/objects.ts';
import { confirmedFailover, failoverTarget, failoverWarning } from '../../views/explain/volume-text.ts';
import type { KindAction, Names } from '../../views/kinds/kind-view.ts';
import type { Write } from '../../views/model/messages.ts';
import { type Outcome, say } from '../../views/model/outcome.ts';
import { ask, deleteAction, line, send, write } from '../../views/model/questions.ts';
import type { World } from '../../views/model/world.ts';
import { moveData } from '../../views/volumes/move.ts';
import { volumeNamesIn } from '../../views/volumes/volume-names.ts';

const hasOutage = ({ status }: Volume): boolean => status.outage !== undefined;

const isUp = (volume: Volume, world: World): boolean =>
  !hasOutage(volume) && world.nodes.get(volume.status.node ?? '')?.status.state === 'ready';

/** Such as `volume photos ./library`. */
const labelOf = (name: string, world: World): string => volumeNamesIn(world).inText(`volume/${name}`);

const done = (): string => 'done';

const tasks = (kind: 'copy' | 'backup', names: Names, world: World): readonly Write[] =>
  names.map((name) =>
    write(`${kind} ${labelOf(name, world)}`, (client) => client.volume(name)[kind](), done),
  );

const onOne =
  (act: (volume: Volume, world: World) => Outcome): KindAction<Volume>['run'] =>
  ([name, ...others], world) => {
    const volume = world.objects.Volume.get(name);
    return others.length > 0 ? say('mark only one volume') : volume && act(volume, world);
  };

export const volumeActions: readonly KindAction<Volume>[] = [
  {
    key: 'c',
    hint: 'copy',
    description: 'copy it to its other nodes now',
    role: 'developer',
    label: (one, world) => (isUp(one, world) && one.status.holders?.length ? 'Copy' : undefined),
    run: (names, world) => send(tasks('copy', names, world)),
  },
  {
    key: 'b',
    hint: 'backup',
    description: 'back it up now',
    role: 'developer',
    label: ({ spec }) => spec.backup && 'Back up',
    run: (names, world) => send(tasks('backup', names, world)),
  },
  {
    key: 'M',
    hint: 'move',
    description: 'move it and its services to another node',
    role: 'developer',
    ability: 'place',
    label: (one, world) => (isUp(one, world) ? 'Move' : undefined),
    run: onOne(({ metadata: { name } }, world) => moveData(labelOf(name, world), [name], world)),
  },
  {
    key: 'F',
    hint: 'failover',
    description: 'continue from its mirror or copy when its node or disk is lost',
    role: 'developer',
    ability: 'place',
    label: (one) => (hasOutage(one) ? 'Fail over' : undefined),
    urgentHint: (one) => (hasOutage(one) ? 'failover' : undefined),
    run: onOne(failover),
  },
  {
    ...deleteAction('Volume', () => 'its data and its copies are lost permanently'),
    label: ({ status }) => (status.usedBy.length === 0 ? 'Delete' : undefined),
  },
];

export function failover(volume: Volume, world: World): Outcome {
  const { name } = volume.metadata;
  const nodeOf = (node: string): Node | undefined => world.nodes.get(node);
  const target = failoverTarget(volume, nodeOf);
  if (typeof target === 'string') return say(volumeNamesIn(world).inText(target));
  const label = labelOf(name, world);
  const options = confirmedFailover(target);
  return ask(
    `Fail over ${label}`,
    failoverWarning(volume, target, { nodeOf, nowMs: world.volumesReadMs }).map((text) =>
      line(volumeNamesIn(world).inText(text)),
    ),
    [
      write(
        `fail over ${label}${options.to === undefined ? '' : ` to ${options.to}`}`,
        (client) => client.volume(name).failover(options),
        done,
      ),
    ],
  );
}
