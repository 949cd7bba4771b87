// The actions on nodes: maintenance, labels and rebalancing.

import { messageOf } from '../../lib/errors.ts';
import type { Node } from '../../model/objects.ts';
import { parseLabelChanges } from '../explain/label-changes.ts';
import { drain } from '../model/drain.ts';
import { go, type Outcome, say } from '../model/outcome.ts';
import { deleteAction, send, write } from '../model/questions.ts';
import { rebalance } from '../model/rebalance.ts';
import { pairs } from '../model/wording.ts';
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
