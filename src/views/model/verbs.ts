// Command mode: opens views by name and runs verbs. Completion uses the same tables.

import { appNamed } from '../../model/apps.ts';
import { namesText } from '../explain/loss.ts';
import { cancelRuns, runJobs, runsNamed } from '../kinds/job-actions.ts';
import { kindNames, kindView, nameOf } from '../kinds/list.ts';
import { cordon, label } from '../kinds/node-actions.ts';
import { closest } from '../kinds/owners.ts';
import { promotePeer, transfer } from '../kinds/peer-actions.ts';
import { restart, rollout, scale, start, stop } from '../kinds/service-actions.ts';
import { undo } from '../kinds/service-undo.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';
import { offerFor } from './actions.ts';
import { drain } from './drain.ts';
import { openLogs, type Outcome, say } from './outcome.ts';
import { deleteKey } from './questions.ts';
import { rebalance } from './rebalance.ts';
import { type Ref, refText } from './refs.ts';
import type { View } from './view.ts';
import { itemsOf, type World } from './world.ts';

type Word =
  | 'service'
  | 'job'
  | 'run'
  | 'promotable'
  | 'node'
  | 'object'
  | 'peer'
  | 'column'
  | 'number'
  | 'text';

export interface Verb {
  readonly name: string;
  readonly usage: string;
  readonly description: string;
  readonly aliases: readonly string[];
  /** The types of its arguments, in order. */
  readonly words: readonly Word[];
  readonly writes: boolean;
  readonly run: (words: readonly string[], world: World) => Outcome;
}

const rolloutVerb = (name: 'pause' | 'resume' | 'abort', description: string): Verb => ({
  name,
  usage: 'SERVICE',
  description,
  aliases: [],
  words: ['service'],
  writes: true,
  run: ([service = ''], world) => onService(world, service, () => rollout(world, [service], name)),
});

export const verbs: readonly Verb[] = [
  {
    name: 'scale',
    usage: 'SERVICE N',
    description: 'set the number of replicas',
    aliases: [],
    words: ['service', 'number'],
    writes: true,
    run: ([name = '', count = ''], world) => onService(world, name, () => scale(world, [name], count)),
  },
  {
    name: 'restart',
    usage: 'SERVICE',
    description: 'replace every replica',
    aliases: [],
    words: ['service'],
    writes: true,
    run: ([name = ''], world) => onService(world, name, () => restart(world, [name])),
  },
  {
    name: 'stop',
    usage: 'SERVICE',
    description: 'stop every replica and keep the replica count',
    aliases: [],
    words: ['service'],
    writes: true,
    run: ([name = ''], world) => onService(world, name, () => stop(world, [name])),
  },
  {
    name: 'start',
    usage: 'SERVICE',
    description: 'start a stopped service',
    aliases: [],
    words: ['service'],
    writes: true,
    run: ([name = ''], world) => onService(world, name, () => start([name])),
  },
  {
    name: 'undo',
    usage: 'SERVICE [REVISION]',
    description: 'roll back to a revision',
    aliases: ['rollback'],
    words: ['service', 'number'],
    writes: true,
    run: ([name = '', revision], world) =>
      onService(world, name, () => undo(world, name, revision === undefined ? undefined : Number(revision))),
  },
  {
    name: 'edit',
    usage: 'SERVICE',
    description: 'edit a service in $EDITOR',
    aliases: [],
    words: ['service'],
    writes: true,
    run: ([name = ''], world) =>
      onService(world, name, () => ({ kind: 'do', effects: [{ kind: 'edit', service: name }] })),
  },
  {
    name: 'run',
    usage: 'JOB',
    description: 'start a run of a job',
    aliases: [],
    words: ['job'],
    writes: true,
    run: ([name], world) =>
      name === undefined ? say('name a job') : onObject(world, `job/${name}`, () => runJobs(world, [name])),
  },
  {
    name: 'cancel',
    usage: 'RUN',
    description: 'cancel a run',
    aliases: [],
    words: ['run'],
    writes: true,
    run: ([name], world) =>
      name === undefined
        ? say('name a run')
        : onObject(world, `run/${name}`, (ref) => cancelRuns(runsNamed(world, [ref.name]))),
  },
  {
    name: 'delete',
    usage: 'KIND/NAME',
    description: 'delete an object, or remove a peer',
    aliases: ['rm'],
    words: ['object'],
    writes: true,
    run: (words, world) => onObject(world, words.join(' '), (ref) => deletion(world, ref)),
  },
  {
    name: 'cordon',
    usage: 'NODE',
    description: 'place no new replicas on a node',
    aliases: [],
    words: ['node'],
    writes: true,
    run: ([name = ''], world) => onNode(world, name, () => cordon([name], 'cordon')),
  },
  {
    name: 'uncordon',
    usage: 'NODE',
    description: 'make a node schedulable again',
    aliases: [],
    words: ['node'],
    writes: true,
    run: ([name = ''], world) => onNode(world, name, () => cordon([name], 'uncordon')),
  },
  {
    name: 'drain',
    usage: 'NODE [TIME]',
    description: 'move the replicas off a node; stop the rest after a time such as 10m',
    aliases: [],
    words: ['node', 'text'],
    writes: true,
    run: ([name = '', time], world) => onNode(world, name, () => drain(world, [name], time)),
  },
  {
    name: 'rebalance',
    usage: '',
    description: 'show the moves that would balance the nodes, then make them',
    aliases: ['balance'],
    words: [],
    writes: true,
    run: (_, world) => rebalance(world),
  },
  {
    name: 'label',
    usage: 'NODE KEY=VALUE|KEY-',
    description: 'set or remove labels of a node',
    aliases: [],
    words: ['node', 'text'],
    writes: true,
    run: ([name = '', ...labels], world) => onNode(world, name, () => label(name, labels)),
  },
  {
    name: 'transfer',
    usage: '[PEER]',
    description: 'transfer leadership',
    aliases: [],
    words: ['peer'],
    writes: true,
    run: ([to], world) => transfer(world, to),
  },
  {
    name: 'promote',
    usage: 'SERVICE|PEER',
    description: 'promote a canary, or make a learner a voter',
    aliases: [],
    words: ['promotable'],
    writes: true,
    run: ([name = ''], world) =>
      world.services.has(name) ? rollout(world, [name], 'promote') : promotePeer(world, name),
  },
  rolloutVerb('pause', 'pause a rollout'),
  rolloutVerb('resume', 'resume a paused rollout'),
  rolloutVerb('abort', 'abort a rollout and return to the last complete revision'),
  {
    name: 'sort',
    usage: 'COLUMN [desc]',
    description: 'sort the table',
    aliases: [],
    words: ['column', 'text'],
    writes: false,
    run: ([column = '', order]) => ({
      kind: 'sort',
      column: column.replaceAll('_', ' '),
      descending: order === 'desc',
    }),
  },
  {
    name: 'filter',
    usage: 'TEXT',
    description: 'filter rows, like /',
    aliases: [],
    words: ['text'],
    writes: false,
    run: (words) => ({ kind: 'filter', text: words.join(' ') }),
  },
  {
    name: 'quit',
    usage: '',
    description: 'exit',
    aliases: ['q', 'q!', 'exit'],
    words: [],
    writes: false,
    run: () => ({ kind: 'do', effects: [{ kind: 'quit' }] }),
  },
];

/** Interprets a command line. The caller refuses verbs that the user may not run. */
export function runCommand(text: string, world: World, views: readonly View[]): Outcome {
  const [name = '', ...words] = text.trim().split(/\s+/u);
  if (name === '') return { kind: 'do', effects: [] };
  const verb = verbs.find((one) => one.name === name || one.aliases.includes(name));
  if (verb !== undefined) return verb.run(words, world);
  const view = views.find((one) => one.id === name || one.aliases.includes(name));
  if (view !== undefined) return openView(view, words, world);
  return say(`there is no command "${name}": ? lists them`);
}

function openView(view: View, words: readonly string[], world: World): Outcome {
  const text = words.find((word) => word !== '--lose'); // `:plan --lose NODE`, as on the command line
  if (view.about === undefined) {
    return {
      kind: 'go',
      view: view.id,
      subject: undefined,
      ...(words.length === 0 ? {} : { filter: words.join(' ') }),
    };
  }
  if (text === undefined) return say(`missing argument; usage: :${view.id} ${subjects[view.about]}`);
  if (view.id === 'logs') return logsOf(world, text);
  if (view.about === 'node') {
    const subject = { kind: 'Node', name: text } as const;
    return onNode(world, text, () => ({ kind: 'go', view: view.id, subject }));
  }
  return onObject(world, words.join(' '), (ref) => ({ kind: 'go', view: view.id, subject: ref }));
}

const subjects = { service: 'SERVICE', node: 'NODE', app: 'APP', object: 'KIND/NAME' } as const;

/** `hello`, one replica as `hello/0`, a job or a run. */
function logsOf(world: World, text: string): Outcome {
  const ref = closest(world, findObject(world, text), 'Job', 'Run');
  if (ref !== undefined) return openLogs(refText(ref));
  const [, name = text, index] = /^(.*)\/(\d+)$/.exec(text) ?? [];
  return onService(world, name, () => openLogs(name, index === undefined ? undefined : Number(index)));
}

function onService(world: World, name: string, act: () => Outcome): Outcome {
  if (name === '') return say('name a service');
  if (world.services.has(name)) return act();
  const services = appNamed(name, [...world.services.values()])?.services.map(
    ({ metadata }) => metadata.name,
  );
  return say(
    services === undefined
      ? `there is no service ${name}`
      : `${name} is an app: name one of its services (${namesText(services)})`,
  );
}

function onNode(world: World, name: string, act: () => Outcome): Outcome {
  if (name === '') return say('name a node');
  return world.nodes.has(name) ? act() : say(`there is no node ${name}`);
}

function onObject(world: World, text: string, act: (ref: Ref) => Outcome): Outcome {
  const ref = findObject(world, text);
  return ref === undefined ? say(text === '' ? 'name an object' : `there is no ${text}`) : act(ref);
}

/** Accepts `service/hello`, `hello`, `hello/0` and `photos ./library`. */
function findObject(world: World, text: string): Ref | undefined {
  return objectNames(world).find(({ short, long }) => short === text || long === text)?.ref;
}

interface Named {
  readonly short: string;
  readonly long: string;
  readonly ref: Ref;
}

/** A name without a kind resolves in this order. Events have no names that a user would type. */
const namedKinds = [
  ...new Set(['Service', 'Assignment', 'Node', 'Setting', 'Job', 'Run', 'Peer', ...kindNames] as const),
].filter((kind) => kind !== 'Event');

export const objectNames = (world: World): readonly Named[] =>
  namedKinds.flatMap((kind) =>
    itemsOf(world, kind).flatMap((item) => {
      const ref = { kind, name: nameOf(item) };
      // Two volumes may have one alias.
      if (kind === 'Volume')
        return [...new Set([volumeNamesIn(world).of(ref.name), ref.name])].map((short) => ({
          short,
          long: refText(ref),
          ref,
        }));
      const alias = kindView(kind).alias?.(item)?.value;
      return { short: alias ?? ref.name, long: alias === undefined ? refText(ref) : ref.name, ref };
    }),
  );

const deletion = (world: World, ref: Ref): Outcome =>
  offerFor(deleteKey, [ref], world)?.outcome ?? say(`${refText(ref)} cannot be deleted`);
