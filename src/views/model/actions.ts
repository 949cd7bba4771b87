// What a key does to the rows that are marked, or to the selected one: one table for the keys, the hints and the help.

import { isAttempt } from '../../model/jobs/jobs.ts';
import type { Condition } from '../../model/metadata.ts';
import { progressingType } from '../../model/services/progress.ts';
import { removal } from '../kinds/list.ts';
import * as jobs from './job-questions.ts';
import * as maintenance from './node-questions.ts';
import { type Outcome, say } from './outcome.ts';
import * as questions from './questions.ts';
import { jobOf, jobOrRunOf, type Ref, refText, serviceOf } from './refs.ts';
import type { World } from './world.ts';

export interface Action {
  readonly key: string;
  /** The key as people read it. */
  readonly label: string;
  /** One word, for the line of hints. */
  readonly hint: string;
  readonly description: string;
  /** Not with --read-only. */
  readonly writes: boolean;
  /** Undefined: the key says nothing to such rows. `targets` holds at least one. */
  readonly run: (targets: readonly Ref[], world: World) => Outcome | undefined;
  /** The hint while `one` waits for it, or is likely to need it: it then stands first. */
  readonly urge?: (one: Ref, world: World) => string | undefined;
}

const reading = (key: string, hint: string, description: string, run: Action['run']): Action => ({
  key,
  label: key,
  hint,
  description,
  writes: false,
  run,
});
const writing = (key: string, hint: string, description: string, run: Action['run']): Action => ({
  ...reading(key, hint, description, run),
  label: key === 'ctrl-d' ? 'Ctrl-d' : key,
  writes: true,
});

export const actions: readonly Action[] = [
  reading('d', 'describe', 'describe: it in words, with what belongs to it', ([one]) => go('describe', one)),
  reading('y', 'yaml', 'YAML: it as the API answers it', ([one]) => go('yaml', one)),
  reading('l', 'logs', 'logs of a service, a replica, a job or a run', ([one], world) =>
    logs(one, world, false),
  ),
  reading('p', 'previous', 'previous: what a replica wrote before its last start', ([one], world) =>
    logs(one, world, true),
  ),
  reading('w', 'why', 'why it is placed where it is, or nowhere; why a job does not run', ([one], world) =>
    one?.kind === 'Service' || one?.kind === 'Assignment'
      ? go('why', one)
      : go('why', jobOrRunOf(world, one)),
  ),
  {
    ...writing('r', 'run', 'run jobs now', (targets, world) => {
      const names = new Set(targets.flatMap((one) => jobOf(world, one) ?? []));
      return names.size === 0 ? undefined : jobs.run(world, [...names]);
    }),
    urge: ({ kind }) => (kind === 'Job' ? 'run' : undefined),
  },
  {
    ...writing('c', 'cancel', 'cancel runs, or the active runs of jobs', cancel),
    urge: (one, world) => cancel([one], world) && 'cancel',
  },
  reading('t', 'top', 'top: what the replicas of a service or a node use', ([one], world) => {
    const service = serviceOf(world, one);
    if (one?.kind === 'Node') return go('top', one);
    return service === undefined ? undefined : go('top', { kind: 'Service', name: service });
  }),
  reading('v', 'revisions', 'revisions of its service', ([one], world) => ofService(one, world, 'revisions')),
  reading('a', 'replicas', 'replicas of a service or a node', ([one]) =>
    one?.kind === 'Service' || one?.kind === 'Node' ? go('assignments', one) : undefined,
  ),
  reading('x', 'xray', 'XRay of its service', ([one], world) => ofService(one, world, 'xray')),
  writing('e', 'edit', 'edit its service in your $EDITOR; labels of a node', ([one], world) => {
    if (one?.kind === 'Node') return maintenance.editLabels(world, one.name);
    const service = serviceOf(world, one);
    return service === undefined ? undefined : { kind: 'do', effects: [{ kind: 'edit', service }] };
  }),
  writing('s', 'shell', 'shell: opens one in the selected replica', ([one], world) => {
    const replica = one?.kind === 'Assignment' ? world.assignments.get(one.name) : undefined;
    if (replica === undefined || isAttempt(replica)) return undefined;
    const { service, index } = replica.spec;
    return { kind: 'do', effects: [{ kind: 'shell', service, replica: index }] };
  }),
  writing('S', 'scale', 'scale services', scale),
  writing('R', 'restart', 'restart services: every replica is replaced', (targets, world) =>
    onServices(targets, world, (names) => questions.restart(world, names)),
  ),
  {
    ...writing('O', 'off', 'off: stop services, and keep their number; again: start them', (targets, world) =>
      onServices(targets, world, (names) =>
        names.some((name) => !isStopped(name, world)) ? questions.stop(world, names) : questions.start(names),
      ),
    ),
    urge: (one, world) => (isStopped(serviceOf(world, one), world) ? 'start' : undefined),
  },
  writing('U', 'undo', 'undo: back to the revision before, or to the selected one', ([one], world) => {
    const service = serviceOf(world, one);
    return service === undefined ? undefined : questions.undo(world, service, one?.revision);
  }),
  {
    ...writing('C', 'cordon', 'cordon nodes: they take no new replicas; again: uncordon', (targets, world) =>
      onNodes(targets, (names) => maintenance.schedule(names, !names.some((name) => isUsed(name, world)))),
    ),
    urge: (one, world) => (one.kind === 'Node' && !isUsed(one.name, world) ? 'uncordon' : undefined),
  },
  writing('D', 'drain', 'drain nodes: their replicas move to others', (targets, world) =>
    onNodes(targets, (names) => maintenance.drain(world, names)),
  ),
  reading('L', 'lose', 'lose: where the replicas of a node would go without it', ([one]) =>
    one?.kind === 'Node' ? { kind: 'go', view: 'plan', subject: one } : undefined,
  ),
  writing(
    'B',
    'balance',
    'balance nodes: replicas move, one at a time; again: no further one',
    ([one], world) => (one?.kind === 'Node' ? maintenance.rebalance(world) : undefined),
  ),
  writing(
    'ctrl-d',
    'delete',
    'delete services, jobs, routes, settings, nodes that are down; remove a peer',
    remove,
  ),
  {
    ...writing('H', 'hold', 'hold a rollout, or let it go on', (targets, world) =>
      onServices(targets, world, (names) =>
        questions.rollout(world, names, isPaused(names[0], world) ? 'resume' : 'pause'),
      ),
    ),
    urge: (one, world) => {
      const service = serviceOf(world, one);
      if (!isRollingOut(service, world)) return undefined;
      return isPaused(service, world) ? 'resume' : 'hold';
    },
  },
  {
    ...writing('A', 'abort', 'abort a rollout: back to the last complete revision', (targets, world) =>
      onServices(targets, world, (names) => questions.rollout(world, names, 'abort')),
    ),
    urge: (one, world) => (isRollingOut(serviceOf(world, one), world) ? 'abort' : undefined),
  },
  writing('T', 'transfer', 'transfer leadership to the selected peer', ([one], world) =>
    one?.kind === 'Peer' ? questions.transfer(world, one.name) : undefined,
  ),
  {
    ...writing(
      'P',
      'promote',
      'promote a learner that has caught up, or the canary of a rollout',
      (targets, world) => {
        const [one] = targets;
        return one?.kind === 'Peer'
          ? questions.promotePeer(world, one.name)
          : onServices(targets, world, (names) => questions.rollout(world, names, 'promote'));
      },
    ),
    urge: (one, world) => (isCanary(serviceOf(world, one), world) ? 'promote' : undefined),
  },
];

const isUsed = (node: string, world: World): boolean => world.nodes.get(node)?.spec.schedulable !== false;

const progressOf = (service: string | undefined, world: World): Condition | undefined =>
  world.services.get(service ?? '')?.status.conditions.find(({ type }) => type === progressingType);

const isStopped = (service: string | undefined, world: World): boolean =>
  world.services.get(service ?? '')?.spec.stopped === true;

const isPaused = (service: string | undefined, world: World): boolean =>
  world.services.get(service ?? '')?.status.rollout?.paused === true;

const isCanary = (service: string | undefined, world: World): boolean =>
  progressOf(service, world)?.reason === 'Canary';

function isRollingOut(service: string | undefined, world: World): boolean {
  const progress = progressOf(service, world);
  return progress?.status === 'True' && progress.reason !== 'Complete' && !isStopped(service, world);
}

function go(
  view: 'describe' | 'yaml' | 'why' | 'assignments' | 'top',
  subject: Ref | undefined,
): Outcome | undefined {
  return subject === undefined ? undefined : { kind: 'go', view, subject };
}

function ofService(one: Ref | undefined, world: World, view: 'revisions' | 'xray'): Outcome | undefined {
  const name = serviceOf(world, one);
  return name === undefined ? undefined : { kind: 'go', view, subject: { kind: 'Service', name } };
}

function logs(one: Ref | undefined, world: World, previous: boolean): Outcome | undefined {
  const ofJob = previous ? undefined : jobOrRunOf(world, one);
  if (ofJob !== undefined)
    return { kind: 'logs', service: refText(ofJob), replica: undefined, before: undefined };
  const service = serviceOf(world, one);
  if (one === undefined || service === undefined) return undefined;
  const replica = one.kind === 'Assignment' ? world.assignments.get(one.name) : undefined;
  if (!previous) return { kind: 'logs', service, replica: replica?.spec.index, before: undefined };
  if (replica === undefined) return say('select one replica: each has a last start of its own');
  if (replica.status.startedAt === undefined) return say('it has not started yet');
  return { kind: 'logs', service, replica: replica.spec.index, before: replica.status.startedAt };
}

function cancel(targets: readonly Ref[], world: World): Outcome | undefined {
  const refs = targets.flatMap((one) => jobOrRunOf(world, one) ?? []);
  const outcome = jobs.cancel(world, refs);
  return outcome.kind === 'ask' ? outcome : undefined;
}

function scale(targets: readonly Ref[], world: World): Outcome | undefined {
  return onServices(targets, world, (names) => {
    const everywhere = names.find((name) => world.services.get(name)?.spec.everyNode === true);
    if (everywhere !== undefined) return say(`${everywhere} runs once on every node, and is not scaled`);
    const now = world.services.get(names[0] ?? '')?.spec.replicas ?? 0;
    const whom = names.length === 1 ? names[0] : `${names.length} services`;
    return {
      kind: 'prompt',
      title: `Replicas of ${whom}`,
      text: String(now),
      onText: (text) => questions.scale(world, names, text),
    };
  });
}

function onServices(
  targets: readonly Ref[],
  world: World,
  act: (names: readonly string[]) => Outcome,
): Outcome | undefined {
  const names = new Set(targets.flatMap((one) => serviceOf(world, one) ?? []));
  return names.size === 0 ? undefined : act([...names]);
}

function onNodes(targets: readonly Ref[], act: (names: readonly string[]) => Outcome): Outcome | undefined {
  const names = targets.filter(({ kind }) => kind === 'Node').map(({ name }) => name);
  return names.length === 0 ? undefined : act(names);
}

function remove(targets: readonly Ref[], world: World): Outcome | undefined {
  const names = targets.map((one) => one.name);
  const kind = targets[0]?.kind;
  if (targets.some((one) => one.kind !== kind)) return say('mark rows of one kind only');
  return kind && removal(world, kind, names);
}
