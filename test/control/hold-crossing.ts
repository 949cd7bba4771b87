// Crosses each step of each hold with each action, alone, on a cordoned node, and with a new leader. A crossing checks that the system
// does what the cell of the table says, that the action takes effect unless it was refused, and that the app runs in the end.
// The world itself checks that no image runs on data that a later one has migrated.

import { expect } from 'vitest';
import { repositoryBodySchema } from '../../src/features/git/schema.ts';
import { UpgradeController } from '../../src/features/upgrades/controller.ts';
import { present } from '../../src/lib/assert.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import { type Action, admit, verdictUnder } from '../../src/model/holds/admission.ts';
import type { Hold, HoldScope } from '../../src/model/holds/hold.ts';
import { scopeOfAppNamed, scopeOfData } from '../../src/model/holds/scope.ts';
import { supportedLevel } from '../../src/model/level.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import { rowsOf } from '../../src/server/state/rows.ts';
import { applyingApp, appText } from './app-world.ts';
import {
  beginUndo,
  crashVersion2,
  holdsIn,
  operation,
  prefetched,
  runningShop,
  shop,
  until,
  untilStep,
} from './hold-world.ts';
import { synchronous } from './mirror-world.ts';
import { digestOf, type UpdateWorld } from './update-world.ts';

interface Procedure {
  readonly name: string;
  readonly steps: readonly Hold['step'][];
  readonly begin: (world: UpdateWorld) => unknown;
  /** Its result if nothing preempts it. */
  readonly success: string;
}

const ofVolume = (kind: 'move' | 'restore' | 'import', steps: readonly Hold['step'][]): Procedure => ({
  name: kind,
  steps,
  begin: (world) => world.run(operation(kind, 'held')),
  success: 'done',
});

const undoSteps = ['stopping', 'restoring', 'starting'] as const;

const procedures: Readonly<Record<Hold['kind'], readonly Procedure[]>> = {
  update: [
    {
      name: 'update',
      steps: ['preparing', 'stopping', 'keeping', 'starting'],
      begin: (world) => world.start(),
      success: 'updated',
    },
  ],
  undo: [
    { name: 'undo', steps: ['preparing', ...undoSteps], begin: beginUndo, success: 'undone' },
    {
      name: 'failed update',
      steps: undoSteps,
      begin: (world) => (crashVersion2(world), world.start()),
      success: 'reverted',
    },
  ],
  move: [ofVolume('move', ['preparing', 'stopping', 'finishing'])],
  restore: [ofVolume('restore', ['preparing', 'stopping'])],
  import: [
    ofVolume('import', ['preparing', 'stopping']),
    {
      name: 'protecting',
      steps: ['preparing', 'stopping', 'finishing'],
      begin: (world) => {
        const volumes = [{ volume: 'files', source: { kind: 'path', path: '/srv/files' } }] as const;
        return world.run({ kind: 'volume.convert', id: 'held', app: 'shop', to: 'n1', volumes });
      },
      success: 'done',
    },
  ],
};

interface Deed {
  readonly request: (world: UpdateWorld) => CommandResult;
  /** What a controller that the world lacks would do each second, until the action has taken effect. */
  readonly pursue?: (world: UpdateWorld) => unknown;
  /** Whether it has begun to take effect. Default: `isDone`. */
  readonly hasBegun?: (world: UpdateWorld) => boolean;
  readonly isDone: (world: UpdateWorld) => boolean;
  /** The app does not run afterwards. */
  readonly endsApp?: true;
}

const members = (web: object = {}) => ({ ...shop({ update: 'auto', ...web }), worker: { image: 'db:1' } });
const options = { jobs: { cron: { image: 'db:1' } } };
const done: CommandResult = { kind: 'done' };

const hasVariable = (world: UpdateWorld): boolean =>
  world.running('web').some(({ spec }) => spec.workload.env['A'] === '1');
const hasLeft = (world: UpdateWorld): boolean => world.volume().node !== 'n1';
/** What a deed remembers. */
const marks = new WeakMap<
  UpdateWorld,
  { revision?: number; upgrades?: UpgradeController; results?: ReadonlySet<string>; isSwitched?: boolean }
>();

/** Requests work on the volume, which has a result in the end. */
const work = (command: CommandBody): Deed => ({
  request: (world) => {
    marks.set(world, { results: watchResults(world, 'asked') });
    return world.run(command);
  },
  isDone: (world) => (marks.get(world)?.results?.size ?? 0) > 0,
});

/** The actions without a deed have their own tests: in backups.test.ts, holds.test.ts and test/api/volume-files.test.ts. */
const deeds: Readonly<Record<Action, Deed | undefined>> = {
  stop: {
    request: (world) => world.run({ kind: 'app.stop', name: 'shop' }),
    isDone: (world) => world.where().length === 0,
    endsApp: true,
  },
  delete: {
    request: (world) => world.run({ kind: 'service.delete', name: 'worker' }),
    isDone: (world) => world.lab.state.services.get('worker') === undefined,
  },
  failover: { request: failOver, isDone: (world) => world.volume().epoch > 1 },
  start: {
    request: (world) => world.run({ kind: 'service.start', name: 'worker' }),
    isDone: (world) => world.running('worker').length > 0,
  },
  restart: {
    request: (world) => {
      marks.set(world, { revision: world.lab.service('web').status.revision });
      return world.run({ kind: 'service.restart', name: 'web' });
    },
    isDone: (world) =>
      world.running('web').some(({ spec }) => spec.revision > (marks.get(world)?.revision ?? 0)),
  },
  edit: {
    request: (world) => world.run(applyingApp(members({ env: { A: '1' } }), options)),
    isDone: hasVariable,
  },
  editImage: {
    request: (world) => world.run(applyingApp(members({ image: `web:3@${digestOf(3)}` }), options)),
    isDone: (world) => world.running('web').some(({ spec }) => spec.workload.image?.startsWith('web:3')),
  },
  update: { request: (world) => world.start(3), isDone: (world) => world.versions()[0] === 3 },
  move: work(operation('move', 'asked')),
  restore: work(operation('import', 'asked')),
  restoreFile: undefined,
  task: work({ kind: 'volume.startTask', name: 'data', id: 'asked', task: 'copy' }),
  scheduledTask: undefined,
  automaticUpdate: {
    request: () => done,
    pursue: (world) => {
      const available = { image: `web:1@${digestOf(3)}`, current: '' };
      const findings = [{ service: 'web', revision: world.lab.service('web').status.revision, available }];
      if (world.schema < 3) world.run({ kind: 'update.found', fence: world.lab.fence, findings });
    },
    hasBegun: (world) => world.update().run?.image?.endsWith('3') === true,
    isDone: (world) => world.versions()[0] === 3,
  },
  rehearsal: {
    request: (world) => world.run({ kind: 'rehearsal.start', name: 'shop', id: 'asked' }),
    pursue: prefetched,
    hasBegun: (world) => world.calls.includes('updates.verifyCopy'),
    isDone: (world) => world.lab.service('web').status.rehearsal?.last?.id === 'asked',
  },
  job: {
    request: (world) => world.run({ kind: 'job.run', name: 'cron' }),
    isDone: (world) => (world.lab.state.runsOf('cron')[0]?.status.attempts ?? 0) > 0,
  },
  revert: undefined,
  switchMirror: {
    request: (world) => {
      const document = {
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name: 'shop' },
        spec: { volumes: [synchronous] },
      };
      return world.run({
        kind: 'manifest.apply',
        manifests: parseManifests(JSON.stringify(document), 'json'),
        prune: false,
      });
    },
    pursue: (world) => {
      const result = world.run({
        kind: 'volume.switch',
        fence: world.lab.fence,
        volume: epochOf(world),
        isSync: true,
      });
      marks.set(world, { isSwitched: result.kind === 'done' });
    },
    // A restore also switches the volume, with the data that it brings.
    hasBegun: (world) => marks.get(world)?.isSwitched === true,
    isDone: (world) => world.volume().device !== undefined,
  },
  drain: {
    request: (world) => world.run({ kind: 'node.drain', name: 'n1' }),
    hasBegun: (world) => world.volume().operation?.isForDrain === true,
    isDone: hasLeft,
  },
  evict: {
    request: (world) => world.run({ kind: 'node.drain', name: 'n1', deadlineSeconds: 0 }),
    hasBegun: (world) =>
      world.lab.state.assignmentsOfNode('n1').some(({ spec }) => spec.stopCause === 'evicted'),
    isDone: hasLeft,
  },
  deployment: {
    request: (world) =>
      world.run({
        kind: 'repository.put',
        name: 'shop',
        spec: repositoryBodySchema.parse({ url: '/srv/git/shop' }),
      }),
    pursue: (world) => world.run(deployment(world)),
    hasBegun: (world) => world.lab.service('web').spec.env['A'] === '1',
    isDone: hasVariable,
  },
  upgrade: {
    request: beginUpgrade,
    pursue: (world) => marks.get(world)?.upgrades?.tick(),
    isDone: (world) => world.lab.state.table('upgrade').get('cluster')?.status.current !== undefined,
  },
};

function epochOf(world: UpdateWorld): { name: string; uid: string; epoch: number } {
  const { metadata, status } = present(world.lab.state.table('volume').get('data'), 'the volume exists');
  return { name: 'data', uid: metadata.uid, epoch: status.epoch };
}

/** As after a disk failure of n1, so that no time has to pass. */
function failOver(world: UpdateWorld): CommandResult {
  const volume = epochOf(world);
  const copy = {
    uid: volume.uid,
    epoch: volume.epoch,
    number: 1,
    time: new Date(world.lab.time).toISOString(),
  };
  return world.run({
    kind: 'volume.failover',
    to: 'n2',
    volumes: [{ ...volume, copy }],
    isOwnerOutdated: true,
    isForced: true,
  });
}

function deployment({ lab }: UpdateWorld): CommandBody {
  const { name, uid, generation } = present(
    lab.state.table('repository').get('shop'),
    'it is followed',
  ).metadata;
  const manifests = parseManifests(appText(members({ env: { A: '1' } }), options), 'json');
  return {
    kind: 'deployment.start',
    fence: lab.fence,
    name,
    uid,
    generation,
    target: {
      branch: 'main',
      owner: 'shop',
      commit: { id: 'a'.repeat(40), author: 'Ada', message: 'Set A' },
    },
    content: { manifests, secrets: [], settings: [], notes: [] },
  };
}

/** Of n3, which has the release already. */
function beginUpgrade(world: UpdateWorld): CommandResult {
  const upgrades = new UpgradeController({
    peer: {
      view: world.lab.state,
      cluster: () => ({ self: 'n1', peers: [], commitIndex: 0, alarms: [] }),
      proposeAsLeader: async (_term: number, body: CommandBody) =>
        world.run({ ...body, fence: world.lab.fence } as CommandBody),
    },
    agents: {
      sessionOf: () => undefined,
      call: async () => ({ report: { state: 'prepared', build: 'old' } }),
    },
    clock: { monotonicMs: () => world.now },
    onError: (error: unknown) => world.errors.push(error),
  } as unknown as ConstructorParameters<typeof UpgradeController>[0]);
  upgrades.start(world.lab.term);
  marks.set(world, { upgrades });
  const machines = [{ name: 'n3', from: 'old', to: 'new' }];
  return world.run({
    kind: 'upgrade.start',
    spec: { machines, level: supportedLevel, undo: false, force: false },
  });
}

export const circumstances = ['alone', 'on a cordoned node', 'with a new leader'] as const;

type Circumstance = (typeof circumstances)[number];

export interface Crossing {
  readonly title: string;
  readonly kind: Hold['kind'];
  readonly procedure: Procedure;
  readonly step: Hold['step'];
  /** Undefined: only the circumstance meets the hold. */
  readonly action: Action | undefined;
}

const actions = (Object.keys(deeds) as Action[]).filter((action) => deeds[action] !== undefined);

export const crossings: readonly Crossing[] = (Object.keys(procedures) as Hold['kind'][]).flatMap((kind) =>
  procedures[kind].flatMap((procedure) =>
    procedure.steps.flatMap((step) =>
      [undefined, ...actions].map((action) => {
        const title = `${procedure.name} in the step ${step} meets ${action ?? 'no action'}`;
        return { title, kind, procedure, step, action };
      }),
    ),
  ),
);

/** Work on one volume does not concern an operation on another volume of its app. */
function scopeOf({ lab: { state } }: UpdateWorld, action: Action): HoldScope {
  const volume = present(state.table('volume').get('data'), 'the volume exists');
  return action === 'task' || action === 'switchMirror'
    ? scopeOfData([volume], rowsOf(state))
    : scopeOfAppNamed('shop', rowsOf(state));
}

export async function expectCrossing(
  { kind, procedure, step, action }: Crossing,
  circumstance: Circumstance,
): Promise<void> {
  const world = await runningShop(members());
  world.run(applyingApp(members(), options));
  world.run({ kind: 'service.stop', name: 'worker' });
  await world.pass(1);
  await procedure.begin(world);
  await untilStep(world, kind, step);
  const hold = present(holdsIn(world)[0], 'it is held');
  const results = watchResults(world, hold.id);
  const deed = action && deeds[action];
  const { verdict } = action === undefined ? { verdict: 'go' } : admit(action, scopeOf(world, action));

  if (circumstance === 'on a cordoned node')
    world.run({ kind: 'node.schedule', name: 'n1', schedulable: false });
  const response = deed?.request(world) ?? done;
  expect(response, `the cell is "${verdict}"`).toMatchObject(
    verdict === 'refuse' ? { code: 'CONFLICT' } : { kind: expect.not.stringMatching('refused') },
  );
  if (circumstance === 'with a new leader') world.changeLeader();

  const isAccepted = deed !== undefined && verdict !== 'refuse';
  let mustWait = verdict === 'wait';
  const pursue = async (): Promise<void> => {
    if (!isAccepted || action === undefined) return;
    if (!deed.isDone(world)) await deed.pursue?.(world);
    const current = holdsIn(world).find(({ id }) => id === hold.id);
    mustWait &&= verdictUnder(current, action) === 'wait';
    if (mustWait)
      expect((deed.hasBegun ?? deed.isDone)(world), `it must wait in ${current?.step}`).toBe(false);
  };
  await until(world, 'the hold should end', () => holdsIn(world).every(({ id }) => id !== hold.id), pursue);

  // A new leader ends an operation that has stopped the app.
  const isEnded = circumstance === 'with a new leader' && !('run' in hold) && step !== 'preparing';
  // It compares the users of a move with what it has found, and so misses a change that its predecessor had no time to act on.
  const isMissed = circumstance === 'with a new leader' && kind === 'move' && action !== 'failover';
  if ((verdict === 'preempt' && !isMissed) || isEnded) expect(results).not.toContain(procedure.success);
  else expect([...results]).toEqual([procedure.success]);

  // A failed update that is preempted stays with its new version, and says so.
  const isBroken = procedure.success === 'reverted' && verdict === 'preempt';
  if (isBroken) expect([...results]).toEqual(['failed']);
  const isUp = (): boolean =>
    ['db', ...(isBroken ? [] : ['web'])].every((name) => world.running(name).length === 1);
  if (circumstance === 'on a cordoned node' && action !== 'drain' && action !== 'evict') {
    if (deed?.endsApp !== true) await until(world, 'it should resume despite the cordon', isUp, pursue);
    world.run({ kind: 'node.schedule', name: 'n1', schedulable: true });
  }
  const isSettled = (): boolean =>
    holdsIn(world).length === 0 && (!isAccepted || deed.isDone(world)) && (deed?.endsApp === true || isUp());
  await until(world, 'the action should take effect, and the app should run', isSettled, pursue);
  await world.pass(3);
  expect(isSettled(), 'it stays so').toBe(true);
}

/** The results of the hold `id`. A later one may replace them in the state. */
function watchResults(world: UpdateWorld, id: string): ReadonlySet<string> {
  const results = new Set<string>();
  const { onChanges } = world;
  world.onChanges = (changes) => {
    onChanges(changes);
    for (const { after } of changes) {
      if (after?.kind === 'Service' && after.status.update?.result?.id === id)
        results.add(after.status.update.result.outcome);
      const result =
        after?.kind === 'Volume' ? after.status.results?.find((one) => one.id === id) : undefined;
      if (result !== undefined) results.add(result.error ?? 'done');
    }
  };
  return results;
}
