// What is asked before nodes are maintained, and when nothing has to be.

import { parseDuration } from '../../lib/duration.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Assignment } from '../../model/objects.ts';
import { isReserving } from '../../model/services/replica.ts';
import { parseLabelChanges } from '../explain/label-changes.ts';
import type { Write } from './messages.ts';
import { type Outcome, say, type Text } from './outcome.ts';
import { lossText, movesText } from './plans.ts';
import { valueOf } from './response.ts';
import { pairs, plural } from './wording.ts';
import type { World } from './world.ts';

const now = (writes: readonly Write[]): Outcome => ({
  kind: 'do',
  effects: writes.map((write) => ({ kind: 'write', write })),
});

/** Stops nothing, and is undone as easily: it is not asked. */
export const schedule = (nodes: readonly string[], schedulable: boolean): Outcome =>
  now(nodes.map((node) => ({ kind: schedulable ? 'uncordon' : 'cordon', node })));

/** `time`: as for `orion node drain --deadline`. */
export function drain(world: World, nodes: readonly string[], time?: string): Outcome {
  let deadlineSeconds: number | undefined;
  try {
    if (time !== undefined) deadlineSeconds = Math.ceil(parseDuration(time, 'the deadline') / 1_000);
  } catch (error) {
    return say(messageOf(error));
  }
  const lines = [
    ...nodes.map((name) => drainLine(world, name)),
    ...(time === undefined
      ? []
      : [{ text: `Replicas that are left after ${time} will be stopped.`, tone: 'bad' as const }]),
  ];
  const writes = nodes.map((node): Write => ({ kind: 'drain', node, deadlineSeconds }));
  const [node] = nodes;
  const whom = nodes.length === 1 ? `node/${node}` : plural(nodes.length, 'node');
  const question = { title: `Drain ${whom}`, lines, writes };
  // Of several nodes the leader would answer as if each were drained alone.
  if (node === undefined || nodes.length > 1) return { kind: 'ask', question };
  return {
    kind: 'ask',
    question: { ...question, planned: ({ losses }) => ({ lines: lossText(losses.get(node)), writes: [] }) },
    effects: [{ kind: 'loss', node }],
  };
}

function drainLine(world: World, name: string): Text {
  const replicas = world.assignmentsOfNode(name).filter(isReserving);
  const stays = ({ spec }: Assignment): boolean => world.services.get(spec.service)?.spec.everyNode === true;
  const staying = replicas.filter(stays).length;
  const moving = plural(replicas.length - staying, 'replica');
  const rest = staying === 0 ? '' : `, ${staying} of every node ${staying === 1 ? 'stays' : 'stay'}`;
  return {
    text: `node/${name}: ${moving} will move${rest}; none comes until it is uncordoned`,
    tone: 'plain',
  };
}

/** The moves are shown before; while they are made, it ends them. */
export function rebalance(world: World): Outcome {
  if (world.plans.rebalance.isRunning) return { kind: 'halt' };
  return {
    kind: 'ask',
    question: {
      title: 'Rebalance',
      lines: [],
      writes: [],
      planned: ({ moves }) => {
        const [first] = valueOf(moves) ?? [];
        return {
          lines: movesText(moves),
          writes: first === undefined ? [] : [{ kind: 'move', move: first }],
        };
      },
    },
    effects: [{ kind: 'moves' }],
  };
}

/** `words`: as for `orion node label`. */
export function label(node: string, words: readonly string[]): Outcome {
  if (words.length === 0) return say('name labels: KEY=VALUE sets one, KEY- removes it');
  try {
    return now([{ kind: 'label', node, labels: parseLabelChanges(words) }]);
  } catch (error) {
    return say(messageOf(error));
  }
}

/** Those that people gave are typed over; those of its agent stay. */
export function editLabels(world: World, node: string): Outcome {
  const before = world.nodes.get(node)?.spec.labels ?? {};
  return {
    kind: 'prompt',
    title: `Labels of ${node}`,
    text: pairs(before).replaceAll(',', ' '),
    onText: (text) => {
      const words = text.split(/\s+/u).filter((word) => word !== '');
      const kept = new Set(words.map((word) => word.replace(/=.*$|-$/u, '')));
      const removed = Object.keys(before).filter((key) => !kept.has(key));
      const set = words.filter((word) => before[word.split('=')[0] ?? ''] !== word.replace(/^[^=]*=?/u, ''));
      const changes = [...set, ...removed.map((key) => `${key}-`)];
      return changes.length === 0 ? say('left as it was', 'dim') : label(node, changes);
    },
  };
}
