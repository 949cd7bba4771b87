// The actions on nodes: maintenance, labels and rebalancing.

import { parseDuration } from '../../lib/duration.ts';
import { messageOf } from '../../lib/errors.ts';
import type { Assignment, Node, Volume } from '../../model/objects.ts';
import { activeBindings } from '../../model/services/binding.ts';
import { isReserving } from '../../model/services/replica.ts';
import { parseLabelChanges } from '../explain/label-changes.ts';
import { volumesOf } from '../explain/why-volumes.ts';
import type { Text } from '../model/cells.ts';
import { go, type Outcome, say } from '../model/outcome.ts';
import { lossText, movesText } from '../model/plans.ts';
import { deleteAction, send, write } from '../model/questions.ts';
import { moveWrite } from '../model/rebalance.ts';
import { valueOf } from '../model/response.ts';
import { pairs, plural } from '../model/wording.ts';
import type { World } from '../model/world.ts';
import type { KindAction } from './kind-view.ts';

const deletion = deleteAction('Node', () => 'deleted; it registers again if its agent returns');

export const nodeActions: readonly KindAction<Node>[] = [
  {
    key: 't',
    hint: 'top',
    description: 'show the resource usage of its replicas',
    run: ([name]) => go('top', 'Node', name),
  },
  {
    key: 'a',
    hint: 'replicas',
    description: 'list its replicas',
    run: ([name]) => go('assignments', 'Node', name),
  },
  {
    key: 'e',
    hint: 'edit',
    description: 'edit its labels',
    role: 'admin',
    label: 'Label',
    run: ([name], world) => editLabels(world, name),
  },
  {
    key: 'C',
    hint: 'cordon',
    description: 'cordon it, so that it gets no new replicas, or uncordon it',
    role: 'admin',
    label: (one) => (isCordoned(one) ? 'Uncordon' : 'Cordon'),
    urgentHint: (one) => (isCordoned(one) ? 'uncordon' : undefined),
    run: (names, world) =>
      cordon(names, names.every((name) => isCordoned(world.nodes.get(name))) ? 'uncordon' : 'cordon'),
  },
  {
    key: 'D',
    hint: 'drain',
    description: 'move its replicas to other nodes',
    role: 'admin',
    label: 'Drain',
    run: (names, world) => drain(world, names),
  },
  {
    key: 'L',
    hint: 'lose',
    description: 'show where its replicas would go if it failed',
    run: ([name]) => go('plan', 'Node', name),
  },
  {
    key: 'B',
    hint: 'balance',
    description: 'rebalance all nodes, one replica at a time, or stop rebalancing',
    role: 'admin',
    run: (_, world) => rebalance(world),
  },
  {
    ...deletion,
    description: 'delete a node that is down',
    role: 'admin',
    label: ({ status }) => (status.state === 'down' ? 'Delete' : undefined),
    run(names, world) {
      const alive = names.find((name) => world.nodes.get(name)?.status.state !== 'down');
      return alive === undefined
        ? deletion.run(names, world)
        : say(`node/${alive} is not down: only a node that is down can be deleted`);
    },
  },
];

const isCordoned = (node: Node | undefined): boolean => node?.spec.schedulable === false;

/** Needs no confirmation: it stops nothing and is easy to undo. */
export const cordon = (nodes: readonly string[], verb: 'cordon' | 'uncordon'): Outcome =>
  send(nodes.map((node) => write(`${verb} node/${node}`, (client) => client[verb](node))));

/** `time`: as for `orion node drain --deadline`. */
export function drain(world: World, nodes: readonly string[], time?: string): Outcome {
  let deadlineSeconds: number | undefined;
  try {
    if (time !== undefined) deadlineSeconds = Math.ceil(parseDuration(time, 'the deadline') / 1_000);
  } catch (error) {
    return say(messageOf(error));
  }
  const lines = [
    ...nodes.flatMap((name) => [drainLine(world, name), ...volumeLines(world, name)]),
    ...(time === undefined
      ? []
      : [{ text: `Replicas that are left after ${time} will be stopped.`, tone: 'bad' as const }]),
  ];
  const writes = nodes.map((node) =>
    write(
      `drain node/${node}`,
      (client) => client.drain(node, { deadlineSeconds }),
      () => 'started',
    ),
  );
  const [node] = nodes;
  const whom = nodes.length === 1 ? `node/${node}` : plural(nodes.length, 'node');
  const question = { title: `Drain ${whom}`, lines, writes };
  // The leader plans for one node at a time, which would mislead for several.
  if (node === undefined || nodes.length > 1) return { kind: 'ask', question };
  return {
    kind: 'ask',
    question: {
      ...question,
      planned: ({ losses }) => ({ lines: lossText(losses.get(node), carriedFrom(world, node)), writes: [] }),
    },
    effects: [{ kind: 'loss', node }],
  };
}

function drainLine(world: World, name: string): Text {
  const replicas = world.assignmentsOfNode(name).filter(isReserving);
  const stays = ({ spec }: Assignment): boolean => world.services.get(spec.service)?.spec.everyNode === true;
  const staying = replicas.filter(stays).length;
  const moving = plural(replicas.length - staying, 'replica');
  const rest = staying === 0 ? '' : `, ${staying} of everyNode services will stay`;
  return {
    text: `node/${name}: ${moving} will move${rest}; it stays cordoned`,
    tone: 'plain',
  };
}

const volumesOn = (world: World, node: string): readonly Volume[] =>
  [...world.objects.Volume.values()].filter(({ status }) => status.node === node);

function volumeLines(world: World, node: string): readonly Text[] {
  const { length } = volumesOn(world, node);
  if (length === 0) return [];
  return [
    {
      text: `${plural(length, 'volume')} will move without loss, which restarts ${length === 1 ? 'its' : 'their'} services`,
      tone: 'warn',
    },
  ];
}

/** The services that leave `node` with their volumes, or with those of their app. */
function carriedFrom(world: World, node: string): ReadonlySet<string> {
  const services = [...world.services.values()];
  const volumes = volumesOn(world, node);
  const carried = services.filter(
    (one) =>
      activeBindings(one).length === 0 && volumes.length > 0 && volumesOf(one, services, volumes).length > 0,
  );
  return new Set(carried.map(({ metadata }) => metadata.name));
}

/** Shows the planned moves for confirmation. During a rebalance, stops it. */
export function rebalance(world: World): Outcome {
  if (world.rebalance.isRunning) return { kind: 'halt' };
  return {
    kind: 'ask',
    question: {
      title: 'Rebalance',
      lines: [],
      writes: [],
      isHarmless: true,
      planned: ({ moves }) => {
        const [first] = valueOf(moves) ?? [];
        return {
          lines: movesText(moves),
          writes: first === undefined ? [] : [moveWrite(first)],
        };
      },
    },
    effects: [{ kind: 'moves' }],
  };
}

/** `words`: as for `orion node label`. */
export function label(node: string, words: readonly string[]): Outcome {
  if (words.length === 0) return say('specify labels: KEY=VALUE sets one, KEY- removes it');
  try {
    const labels = parseLabelChanges(words);
    return send([
      write(
        `label node/${node}`,
        (client) => client.label(node, labels),
        () => 'done',
      ),
    ]);
  } catch (error) {
    return say(messageOf(error));
  }
}

/** Edits the labels that users set; those of the agent are kept. */
function editLabels(world: World, node: string): Outcome {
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
      return changes.length === 0 ? say('no change', 'dim') : label(node, changes);
    },
  };
}
