// Draws a story from a seed: a project, and what happens to it.
//
// S1. A story depends only on its seed, so one seed repeats it.
// S2. The seeds of a batch have the same rounds, so that they share machines, restarts of the engine and reboots.

import { Prng } from '../../src/lib/prng.ts';
import { drawProject, pick, type Project } from './project.ts';

export const seedsPerBatch = 10;

export type Step =
  | { readonly kind: 'up' | 'adopt' | 'restart-engine' | 'reboot' | 'move-away' | 'move-home' | 'nothing' }
  | { readonly kind: 'stop' | 'start' | 'restart' | 'compose-up' }
  | { readonly kind: 'host-write'; readonly path: string; readonly how: 'in-place' | 'rename' | 'delete' }
  | {
      readonly kind:
        | 'kill'
        | 'exit-0'
        | 'exit-3'
        | 'fail-check'
        | 'pass-check'
        | 'edit'
        | 'exec'
        | 'docker-restart'
        | 'docker-stop';
      readonly service: string;
    };

export interface Story {
  readonly seed: number;
  readonly project: Project;
  /** One for each round. */
  readonly steps: readonly Step[];
}

type Round = 'own' | 'restart-engine' | 'reboot' | 'move-away' | 'move-home';

export const batchOf = (seed: number): number => Math.floor((seed - 1) / seedsPerBatch);

export const stepText = (step: Step): string => Object.values(step).join(' ');

/** The kinds of rounds that all stories of a batch have (S2). */
function roundsOf(batch: number): readonly Round[] {
  const random = new Prng(2 ** 40 + batch);
  const parts: (readonly Round[])[] = [['own'], ['own'], ['own'], ['own']];
  const shared = pick<readonly Round[]>(random, [
    ['restart-engine'],
    ['reboot'],
    ['restart-engine', 'reboot'],
  ]);
  for (const part of [...shared.map((one) => [one]), ['move-away', 'own', 'move-home'] as const])
    parts.splice(random.int({ from: 1, to: parts.length + 1 }), 0, part);
  return [...parts.flat(), 'own'];
}

/** What the earlier steps have left. */
export interface Past {
  readonly failing: Set<string>;
  isStopped: boolean;
  isAway: boolean;
  hasExited: boolean;
  /** The host has written to `conf` since the last edit before this step. */
  hasNewConf: boolean;
  last?: Step;
}

export const emptyPast = (): Past => ({
  failing: new Set(),
  isStopped: false,
  isAway: false,
  hasExited: false,
  hasNewConf: false,
});

/** Compose cannot start the project. */
const isBlocked = ({ services }: Project, { failing }: Past): boolean =>
  services.some(({ dependsOn }) => [...failing].some((name) => dependsOn[name] === 'service_healthy'));

function drawOwn(random: Prng, project: Project, past: Past): Step {
  const lasting = project.services.filter(({ isStep }) => !isStep);
  const service = pick(random, lasting).name;
  const targets = new Set(project.services.flatMap((one) => one.targets));
  const times = (count: number, ...steps: readonly Step[]): readonly Step[] =>
    Array.from({ length: count }, () => steps).flat();
  const writes = [
    ...times(
      Number(targets.has('/data')),
      { kind: 'host-write', path: 'data/new', how: 'in-place' },
      { kind: 'host-write', path: 'data/first', how: 'rename' },
      { kind: 'host-write', path: 'data/first', how: 'delete' },
    ),
    ...times(targets.has('/conf') ? 2 : 0, { kind: 'host-write', path: 'conf/first', how: 'rename' }),
    ...times(
      Number(targets.has('/app.ini')),
      { kind: 'host-write', path: 'app.ini', how: 'in-place' },
      { kind: 'host-write', path: 'app.ini', how: 'rename' },
    ),
  ];
  const checks = lasting
    .filter(({ hasCheck }) => hasCheck)
    .flatMap(({ name }) =>
      past.failing.has(name)
        ? times(1, { kind: 'pass-check', service: name })
        : times(5, { kind: 'fail-check', service: name }),
    );
  const mayStart = Number(!isBlocked(project, past));
  if (past.isStopped) return pick(random, [...writes, ...checks, ...times(12 * mayStart, { kind: 'start' })]);
  if (past.isAway)
    return pick(random, [...writes, ...times(4, { kind: 'exec', service }), { kind: 'kill', service }]);
  return pick(random, [
    ...writes,
    ...checks,
    ...times(4, { kind: 'exec', service }),
    ...times(2, { kind: 'exit-0', service }),
    ...(['kill', 'exit-3', 'docker-restart', 'docker-stop'] as const).map((kind) => ({ kind, service })),
    ...times(2 * mayStart, { kind: 'edit', service }, { kind: 'stop' }),
    ...times(mayStart, { kind: 'compose-up' }),
    ...times((past.hasExited ? 8 : 1) * mayStart, { kind: 'restart' }),
  ]);
}

export function remember(past: Past, step: Step): void {
  if (past.last?.kind === 'edit') past.hasNewConf = false;
  if (step.kind === 'host-write' && step.path.startsWith('conf/')) past.hasNewConf = true;
  past.last = step;
  if (step.kind === 'fail-check') past.failing.add(step.service);
  if (step.kind === 'pass-check') past.failing.delete(step.service);
  if (step.kind === 'stop' || step.kind === 'start') past.isStopped = step.kind === 'stop';
  if (step.kind === 'move-away' || step.kind === 'move-home') past.isAway = step.kind === 'move-away';
  if (step.kind === 'exit-0' || step.kind === 'restart') past.hasExited = step.kind === 'exit-0';
}

export function drawStory(seed: number): Story {
  const random = new Prng(seed);
  const project = drawProject(seed, random);
  const past = emptyPast();
  // Only a volume can be moved by a command.
  const hasData = project.services.some(({ targets }) =>
    targets.some((one) => one !== '/conf' && one !== '/etc/localtime'),
  );
  const stepIn = (round: Round): Step => {
    if (round === 'own') return drawOwn(random, project, past);
    if (round === 'move-home') return { kind: past.isAway ? round : 'nothing' };
    if (round !== 'move-away') return { kind: round };
    return { kind: hasData && !isBlocked(project, past) && random.chance(0.6) ? round : 'nothing' };
  };
  const steps = roundsOf(batchOf(seed)).map((round) => {
    const step = stepIn(round);
    remember(past, step);
    return step;
  });
  return { seed, project, steps: [{ kind: 'up' }, { kind: 'adopt' }, ...steps] };
}
