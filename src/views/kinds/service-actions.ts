// The actions on services. Those that stop replicas ask for confirmation.

import type { RolloutAction } from '../../model/command.ts';
import type { Service } from '../../model/objects.ts';
import { conditionOf, progressingType } from '../../model/services/progress.ts';
import { go, openLogs, type Outcome, say } from '../model/outcome.ts';
import { ask, deleteAction, line, send, write } from '../model/questions.ts';
import { plural } from '../model/wording.ts';
import type { World } from '../model/world.ts';
import type { KindAction, Names } from './kind-view.ts';
import { undo } from './service-undo.ts';

/** Returns to `revision`, by default to the previous one. */
export const undoAction = (revision?: number): KindAction<Service> => ({
  key: 'U',
  hint: 'undo',
  description: 'roll back to the previous revision, or to the selected one',
  role: 'developer',
  label: ({ status }) => (status.revision > 1 ? 'Undo' : undefined),
  run: ([name], world) => undo(world, name, revision),
});

export const serviceActions: readonly KindAction<Service>[] = [
  {
    key: 'l',
    hint: 'logs',
    description: 'show the logs of all replicas',
    ability: 'logs',
    run: ([name]) => openLogs(name),
  },
  {
    key: 'p',
    hint: 'previous',
    description: 'show logs from before the last restart; select a replica first',
    run: () => say('select one replica: previous logs are per replica'),
  },
  {
    key: 'w',
    hint: 'why',
    description: 'explain its placement, node by node',
    run: ([name]) => go('why', 'Service', name),
  },
  {
    key: 't',
    hint: 'top',
    description: 'show the resource usage of its replicas',
    run: ([name]) => go('top', 'Service', name),
  },
  {
    key: 'v',
    hint: 'revisions',
    description: 'list its revisions',
    run: ([name]) => go('revisions', 'Service', name),
  },
  {
    key: 'a',
    hint: 'replicas',
    description: 'list its replicas',
    run: ([name]) => go('assignments', 'Service', name),
  },
  { key: 'x', hint: 'xray', description: 'show it in XRay', run: ([name]) => go('xray', 'Service', name) },
  {
    key: 'P',
    hint: 'promote',
    description: 'promote the canary of a rollout',
    role: 'developer',
    label: (one) => (isCanary(one) ? 'Promote canary' : undefined),
    urgentHint: (one) => (isCanary(one) ? 'promote' : undefined),
    run: (names, world) => rollout(world, names, 'promote'),
  },
  {
    key: 'H',
    hint: 'hold',
    description: 'pause or resume a rollout',
    role: 'developer',
    label: (one) => (isRollingOut(one) ? `${isPaused(one) ? 'Resume' : 'Pause'} rollout` : undefined),
    urgentHint: (one) => (isRollingOut(one) ? (isPaused(one) ? 'resume' : 'hold') : undefined),
    run: (names, world) => rollout(world, names, isPaused(world.services.get(names[0])) ? 'resume' : 'pause'),
  },
  {
    key: 'A',
    hint: 'abort',
    description: 'abort a rollout and return to the last complete revision',
    role: 'developer',
    label: (one) => (isRollingOut(one) && one.status.revision > 1 ? 'Abort rollout' : undefined),
    urgentHint: (one) => (isRollingOut(one) ? 'abort' : undefined),
    run: (names, world) => rollout(world, names, 'abort'),
  },
  {
    key: 'S',
    hint: 'scale',
    description: 'set the number of replicas',
    role: 'developer',
    ability: 'place',
    label: ({ spec }) =>
      spec.everyNode !== true && (spec.scale ?? spec.model?.url) === undefined ? 'Scale' : undefined,
    run: promptReplicas,
  },
  {
    key: 'e',
    hint: 'edit',
    description: 'edit it in $EDITOR',
    role: 'developer',
    label: 'Edit',
    run: ([service]) => ({ kind: 'do', effects: [{ kind: 'edit', service }] }),
  },
  {
    key: 'R',
    hint: 'restart',
    description: 'replace every replica',
    role: 'developer',
    label: (one) => (isStopped(one) ? undefined : 'Restart'),
    run: (names, world) => restart(world, names),
  },
  undoAction(),
  {
    key: 'O',
    hint: 'off',
    description: 'stop it and keep its replica count, or start it again',
    role: 'developer',
    ability: 'place',
    label: (one) => (isStopped(one) ? 'Start' : 'Stop'),
    urgentHint: (one) => (isStopped(one) ? 'start' : undefined),
    run: (names, world) =>
      names.every((name) => isStopped(world.services.get(name))) ? start(names) : stop(world, names),
  },
  deleteAction('Service', (name, world) => {
    const running = world.assignmentsOfService(name).filter((one) => one.status.state === 'running').length;
    return `${plural(running, 'running replica')} will stop; its revisions are deleted`;
  }),
];

const isStopped = (service: Service | undefined): boolean => service?.spec.stopped === true;

const isPaused = (service: Service | undefined): boolean => service?.status.rollout?.paused === true;

const isCanary = (service: Service): boolean => conditionOf(service, progressingType)?.reason === 'Canary';

function isRollingOut(service: Service): boolean {
  const progress = conditionOf(service, progressingType);
  return progress?.status === 'True' && progress.reason !== 'Complete' && !isStopped(service);
}

const revisionText = ({ status }: Service): string => `revision ${status.revision}`;

export function promptReplicas(names: Names, world: World): Outcome {
  const everywhere = names.find((name) => world.services.get(name)?.spec.everyNode === true);
  if (everywhere !== undefined) return say(`${everywhere} runs once on every node and cannot be scaled`);
  return {
    kind: 'prompt',
    title: `Replicas of ${names.length === 1 ? names[0] : `${names.length} services`}`,
    text: String(world.services.get(names[0])?.spec.replicas ?? 0),
    onText: (text) => scale(world, names, text),
  };
}

export function scale(world: World, names: readonly string[], text: string): Outcome {
  const replicas = Number(text.trim());
  if (!/^\d+$/.test(text.trim()) || !Number.isSafeInteger(replicas))
    return say(`"${text}" is not a number of replicas`);
  const current = (name: string): number => world.services.get(name)?.spec.replicas ?? 0;
  const writes = names.map((name) =>
    write(`scale service/${name} to ${replicas}`, (client) => client.scale(name, replicas)),
  );
  if (names.every((name) => current(name) <= replicas)) return send(writes);
  const lines = names.map((name) => {
    const stops = current(name) - replicas;
    const effect = stops > 0 ? `; ${plural(stops, 'process', 'processes')} will stop` : '';
    return line(`service/${name}: ${current(name)} to ${plural(replicas, 'replica')}${effect}`);
  });
  return ask('Scale down', lines, writes);
}

export function restart(world: World, names: readonly string[]): Outcome {
  const lines = names.map((name) => {
    const replicas = plural(world.services.get(name)?.status.desired ?? 0, 'replica');
    return line(`service/${name}: a new revision with the same spec will replace ${replicas}`);
  });
  const writes = names.map((name) =>
    write(`restart service/${name}`, (client) => client.restart(name), revisionText),
  );
  return ask('Restart', lines, writes);
}

export function stop(world: World, names: readonly string[]): Outcome {
  const lines = names.map((name) => {
    const running = world.services.get(name)?.status.running ?? 0;
    return line(`service/${name}: ${plural(running, 'process', 'processes')} will stop until it is started`);
  });
  const writes = names.map((name) => write(`stop service/${name}`, (client) => client.stop(name)));
  return ask('Stop', lines, writes);
}

export const start = (names: readonly string[]): Outcome =>
  send(names.map((name) => write(`start service/${name}`, (client) => client.start(name))));

export function rollout(world: World, names: readonly string[], action: RolloutAction): Outcome {
  const writes = names.map((name) =>
    write(`${action} the rollout of service/${name}`, (client) => client.rollout(name, action), revisionText),
  );
  if (action !== 'abort') return send(writes);
  const lines = names.map((name) => {
    const revision = world.services.get(name)?.status.revision ?? '?';
    return line(`service/${name}: revision ${revision} is rolled back to the last complete one`);
  });
  return ask('Abort rollout', lines, writes);
}
