// What a user does, and what happens to them. To add a command to the generated lives, add an entry to `actions`: it types the command,
// and notes in the diary what the reply lets the user expect. rules.ts then checks that.

import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../src/lib/assert.ts';
import type { Backup, Service } from '../../src/model/objects.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { app, type Conduct, conducts, webService } from './app.ts';
import { hostStories } from './host-writes.ts';
import { checkOnce } from './rules.ts';
import { ejectAndAdopt, rejoin, takeOver } from './shell-actions.ts';
import { Broken, failoverSeconds, type Reply, type User, within } from './user.ts';

export interface Action {
  /** How often it is drawn, relative to the others. It is also part of this many lives in {@link weightOfAll}. */
  readonly weight: number;
  /** The possible values of each argument. A sequence shrinks towards the first. */
  readonly choices?: readonly (readonly string[])[];
  /** Another action may begin while its command runs. */
  readonly lasts?: true;
  /** It may be that other action. */
  readonly interrupts?: true;
  /** Default: while the app exists. */
  readonly isPossible?: (user: User) => boolean;
  readonly run: (user: User, ...words: string[]) => Promise<void>;
}

/** An action of this weight is part of every life. A life with few actions lets those meet more often. */
export const weightOfAll = 8;

/** Longer than the wait for a check, a trial and an update. */
const updateSeconds = 300;
const backupSeconds = 60;
/** Long enough for a copy, and for a run of the job. */
const minuteMs = 70_000;

/** Longer than a lease and the automatic failover that follows it. */
const hangMs = 100_000;

/** The machine of the app, or the first or second after it. */
const places = ['own', 'next', 'last'];
/** Most faults need the app's own machine. */
const struckPlaces = ['own', ...places];

async function machineAt(user: User, place: string): Promise<string> {
  const { machines } = user.homelab;
  const own = Math.max(0, machines.indexOf((await user.home()) ?? ''));
  return present(machines[(own + places.indexOf(place)) % machines.length], 'there is a machine');
}

const serves = async ({ homelab }: User): Promise<boolean> => (await homelab.page()) !== undefined;
const exists = ({ diary }: User): boolean => !diary.isDeleted;
const isRunning = (user: User): boolean => exists(user) && !user.diary.runs.has(false);
const isHealthy = (user: User): boolean => isRunning(user) && user.isUndisturbed && !user.diary.mayNeedUser;
const hasVolume = (user: User): boolean => exists(user) && user.hasVolume;
const hasBackups = (user: User): boolean =>
  hasVolume(user) && (user.setup.hasBackups || user.diary.hasDefaultTarget);

/** The app's data by the name that the user has given it. */
const dataOf = ({ setup, dataVolume }: User): string =>
  setup.format === 'compose' && setup.storage !== 'image' ? 'notes data' : dataVolume;

/** Starts the file as it is, which asks for its edit. It asks for its version only if the user has written that tag. */
async function startFile(user: User): Promise<Reply> {
  const { diary, setup } = user;
  const { tag, edit } = diary.file;
  const isAskingForTag = setup.tags === 'numbered' && diary.updatedTo === undefined;
  const isChange = !diary.edit.has(edit);
  const reply = await user.start();
  diary.knownTag = tag;
  diary.mayUpdateItself &&= !reply.ok;
  // A running undo or restore may take back a value that the app already had, but only if the reply says so.
  const isBinding = isChange || !/may\s+take\s+back/.test(reply.text);
  diary.edit.asked(reply.ok && isBinding, edit);
  if (isAskingForTag) {
    const version = Number.parseInt(tag, 10);
    // The user has written this tag, but may have missed that a later one has started.
    if (diary.version.values.some((one) => one > version) && !(diary.wasSeen && user.isUndisturbed)) {
      const ran = (await user.liveData())?.ran ?? [];
      const [before = 0, last] = ran.slice(-2);
      if (
        diary.wasSeen &&
        !diary.mayDowngrade &&
        !diary.downgrades.has(ran.join(' ')) &&
        last === version &&
        before > last &&
        !/goes\s+back\s+from/.test(reply.text)
      )
        throw new Broken('record', `an outdated file has gone back from version ${before} without a warning`);
      diary.mayDowngrade = diary.mayNeedUser = true;
    }
    // An update that was interrupted may have replaced that tag all the same, if the reply says so.
    const isReplaced = /an\s+update\s+has\s+replaced/.test(reply.text);
    diary.version.asked(reply.ok && user.isUndisturbed && !isReplaced, version);
  }
  // A stopped app may stay so.
  if (diary.runs.has(false)) diary.runs.asked(reply.ok && diary.isDeleted, true);
  if (diary.isDeleted && (await user.cordoned()).length > 0) diary.mayNeedUser = true;
  diary.isDeleted &&= (await user.homelab.get(`services/${webService}`)) === undefined;
  diary.undoesTo = diary.undoesFrom = undefined;
  return reply;
}

/** Releases a version, and asks for it by `command`. */
async function changeVersion(
  user: User,
  conduct: string,
  command: (tag: string) => Promise<Reply>,
): Promise<Reply> {
  const { diary } = user;
  const { number } = await user.release(conduct as Conduct);
  diary.asked.push(number);
  const before = diary.version.values;
  if (before.every((one) => user.tagOf(one) === diary.file.tag)) diary.knownTag = diary.file.tag;
  const { rows } = (await user.liveData()) ?? { rows: [] };
  const hadCopy = user.isUndisturbed && ((await user.volume())?.copies?.length ?? 0) > 0;
  diary.changes = [...diary.changes, { to: number, rows, hadCopy }];
  const reply = await command(user.tagOf(number));
  diary.version.asked(reply.ok, number);
  diary.undoesTo = reply.ok && before.length === 1 ? before[0] : undefined;
  diary.undoesFrom = reply.ok ? number : undefined;
  return reply;
}

async function rollOut(user: User, conduct: string, command: (tag: string) => Promise<Reply>): Promise<void> {
  await changeVersion(user, conduct, command);
  if (conduct === 'crashes') awaitCrash(user);
}

function awaitCrash({ diary }: User): void {
  diary.mayNeedUser = true;
  diary.awaitedCrash = diary.released.length;
}

/** `subject`: the app or its service. Either way, the database keeps its image. */
const updateOf = (subject: string, weight: number): Action => ({
  weight,
  choices: [conducts, ['no-trial', 'trial']],
  lasts: true,
  isPossible: isRunning,
  run: async (user, conduct, trial) => {
    const { diary } = user;
    const { file } = diary;
    const { ok, text } = await changeVersion(user, conduct, (tag) =>
      user.orion(`update ${subject}${tag === 'latest' ? '' : ` --to ${tag}`} --${trial} --yes --verbose`),
    );
    if (/needs one of its services|notes-db: \S+ ->/.test(text))
      throw new Broken(
        'serves',
        `an update has not found the image that has the version of the app: ${text}`,
      );
    if (ok) diary.updatedTo = diary.released.length;
    else if (conduct !== 'crashes' && user.isUndisturbed && text.includes('stopping the app'))
      throw new Broken('serves', `an update to a version that works has stopped the app in vain: ${text}`);
    // No client can reach a version that crashes, so its volumes are reverted unless an edit or a lost machine comes between.
    if (conduct === 'crashes' && (diary.file !== file || diary.off !== undefined || !user.hasVolume))
      diary.mayNeedUser = true;
    // A pull that waits for a cordon takes the version that has the tag when it runs.
    if (conduct === 'crashes' && user.setup.tags === 'latest' && /rollout\s+of.*not\s+complete/s.test(text))
      awaitCrash(user);
  },
});

/** Sets `update: auto` until that has had a result, and then `notify`, which must leave the version alone. */
async function updateAutomatically(user: User, conduct: string): Promise<void> {
  const { diary, homelab, setup } = user;
  const setMode = (mode: 'auto' | 'notify'): Promise<Reply> => {
    const update = { mode, schedule: '* * * * *', ...(setup.tags === 'numbered' && { tags: '>=1' }) };
    diary.file = { ...diary.file, update };
    return startFile(user);
  };
  if (!user.hasVolume) {
    // orion could not take back what an update does to a share, so the rule `version` allows none.
    await user.release(conduct as Conduct);
    await setMode('auto');
    await sleep(updateSeconds * 1_000);
    return void (await setMode('notify'));
  }
  const lastResult = async () =>
    (await homelab.get<Service>(`services/${webService}`))?.status.update?.result;
  const before = await lastResult();
  // After an update that could not be done, `auto` waits for a day.
  const isJudged = isHealthy(user) && (await user.cordoned()).length === 0 && before?.outcome !== 'unchanged';
  await changeVersion(user, conduct, async () => {
    const { ok } = await setMode('auto');
    const hasEnded = await within(
      updateSeconds,
      async () => ![undefined, before?.time].includes((await lastResult())?.time),
    );
    if (ok && isJudged && !hasEnded)
      throw new Broken(
        'effect',
        `\`update: auto\` has tried nothing: ${(await user.orion('get updates')).text}`,
      );
    return { ok: false, text: '' }; // No reply names the version.
  });
  // An earlier check may have found another one.
  const running = Math.min(...diary.version.values);
  const later = diary.released.map(({ number }) => number).filter((number) => number > running);
  diary.asked.push(...later.filter((number) => !diary.asked.includes(number)));
  diary.version.asked(false, ...later);
  diary.updatedTo = diary.released.length;
  await setMode('notify');
}

const plainUndo = `rollout undo ${app} --wait --timeout 90s`;

/** Only a user who is asked to choose lets the earlier version start on the present data. */
async function undoImage(user: User): Promise<void> {
  const { diary } = user;
  const { ok, line } = await user.following(plainUndo, '--keep-data');
  diary.wentBack(ok);
  diary.mayNeedUser = true;
  diary.mayDowngrade ||= line.includes('--keep-data');
}

/** Types `first`. If orion asks for a choice, the user wants the data back, too. */
async function undo(user: User, first: string): Promise<void> {
  if (!user.hasVolume) return undoImage(user);
  const { diary } = user;
  const { undoesTo, undoesFrom } = diary;
  const reply = await user.following(first, '--with-data');
  diary.wentBack(reply.ok);
  // Without its data, an undo is a rollout like any other, which may wait for a cordon or return to a version that fails.
  if (!reply.line.includes('--with-data')) diary.mayNeedUser ||= !reply.ok;
  if (reply.ok && undoesFrom !== undefined)
    diary.version.asked(true, ...diary.asked.filter((number) => number !== undoesFrom));
  if (undoesTo === undefined) return;
  if (reply.ok) diary.version.asked(true, undoesTo);
  else if (user.isUndisturbed)
    throw new Broken('way back', `the last change cannot be undone: ${reply.text}`);
}

async function restore(user: User, which: string, manner: string, subject = app): Promise<void> {
  const { diary } = user;
  const works = (version: number | undefined): boolean =>
    diary.released.some(({ number, conduct }) => number === version && conduct !== 'crashes');
  const stored = (await user.history()).filter(({ data }) => works(data.ran.at(-1)));
  const chosen = which === 'newest' ? stored[0] : stored.at(-1);
  if (chosen === undefined) return;
  const { entry, data } = chosen;
  const version = present(data.ran.at(-1), 'a version has run on it');
  const differs = !diary.version.has(version);
  const option = manner === 'with-version' ? '--with-version' : '--keep-version';
  const { ok, text, line } = await user.following(`volume restore ${subject} --at ${entry.id} --yes`, option);
  if (line.includes('--with-version')) {
    if (ok) diary.unprovenRestore = line;
    diary.wentBack(false);
    diary.version.asked(ok && user.isUndisturbed, version);
    return;
  }
  if (/waits\s+for\s+the\s+volume/.test(text)) diary.mayNeedUser = true;
  const hasChosen = line.includes(option);
  if (ok && differs && !hasChosen)
    throw new Broken('record', `the data of version ${version} was restored without a choice: ${text}`);
  if (diary.version.values.every((running) => running >= Math.max(version, data.schema))) return;
  diary.mayNeedUser = true;
  diary.mayDowngrade ||= hasChosen;
}

async function stop(user: User): Promise<void> {
  const { ok } = await user.orion(`stop ${app} --wait`);
  user.diary.runs.asked(ok, false);
  if (!ok || !user.isUndisturbed || user.setup.format !== 'manifest') return;
  const before = await user.liveData();
  await sleep(minuteMs);
  const after = await user.liveData();
  if (before !== undefined && after !== undefined && after.ticks > before.ticks)
    throw new Broken('effect', 'the app is stopped, and its job still writes');
}

async function backUp(user: User, subject = app): Promise<void> {
  const { rows = [] } = (await user.liveData()) ?? {};
  if (!(await user.orion(`volume backup ${subject}`)).ok || !user.isUndisturbed) return;
  const newest = (await user.history()).find(({ entry }) => entry.kind === 'backup');
  if (newest === undefined || rows.some((row) => !newest.data.rows.includes(row)))
    throw new Broken('effect', `the backup has succeeded, but no backup has the rows ${rows.join(' ')}`);
}

async function pullPlug(user: User, place: string): Promise<void> {
  const { diary, homelab } = user;
  const chosen = await machineAt(user, place);
  const machine =
    chosen === homelab.spared ? await machineAt(user, place === 'next' ? 'last' : 'next') : chosen;
  // A failover starts a version that has waited for a cordon.
  const awaitsCrash = diary.version.has(diary.awaitedCrash);
  const isJudged = user.isUndisturbed && isRunning(user) && !awaitsCrash && (await serves(user));
  const survives = isJudged ? (await homelab.get<AppView>('apps/notes'))?.status.survives : undefined;
  user.print(`${machine} loses its power; the app survives: ${survives ?? 'unknown'}`);
  diary.off = machine;
  await homelab.pullPlug(machine);
  if ((await user.cordoned()).length > 0) diary.mayNeedUser = true;
  if (survives === 'yes' && !(await within(failoverSeconds, () => serves(user))))
    throw new Broken(
      'survives',
      `the app has \`survives: yes\`, and has not survived the loss of ${machine}`,
    );
}

/** The cluster takes the machine for dead, and may start the app elsewhere only once it has stopped there. */
async function hangAgent(user: User, place: string): Promise<void> {
  const machine = await machineAt(user, place);
  user.print(`the agent of ${machine} hangs`);
  await user.homelab.hangAgent(machine, async () => {
    for (const endMs = performance.now() + hangMs; performance.now() < endMs; await sleep(2_000))
      await checkOnce(user);
  });
  if ((await user.cordoned()).length > 0) user.diary.mayNeedUser = true;
}

/** The other rules show that it has changed nothing. */
async function rehearse(user: User): Promise<void> {
  const { homelab } = user;
  const statusOf = async () => (await homelab.get<AppView>('apps/notes'))?.status;
  const isJudged = isHealthy(user) && (await serves(user));
  const survives = isJudged ? (await statusOf())?.survives : undefined;
  const { ok, text } = await user.orion(`rehearse ${app}`);
  if (!isJudged) return;
  const { result } = (await statusOf())?.rehearsal ?? {};
  if (ok !== (result === 'passed'))
    throw new Broken('effect', `the app shows the result ${result} after: ${text}`);
  if (result === 'failed' || (survives === 'yes' && !ok))
    throw new Broken('survives', `the app serves, and has \`survives: ${survives}\`, but: ${text}`);
}

async function failOver(user: User): Promise<void> {
  const { diary } = user;
  if (!(await within(30, async () => (await user.volume())?.outage !== undefined))) return;
  const { ok } = await user.orion(`volume failover ${app} --yes`);
  if (!ok || !isRunning(user) || diary.mayNeedUser) return;
  if (!(await within(failoverSeconds, () => serves(user))))
    throw new Broken('effect', 'the failover has succeeded, but the app does not serve');
}

/** Types each command of `orion status` that is for the laptop, and gives up nothing but the writes since a copy. */
async function followStatus(user: User): Promise<void> {
  const { problems = [], leader = null } = (await user.status()) ?? {};
  const commands = problems.flatMap(({ steps }) => steps.map(({ command }) => command.replace('orion ', '')));
  for (const command of leader === null ? [] : new Set(commands)) {
    const isFailover = command.startsWith('volume failover') && !command.includes('--empty');
    if (!isFailover && !/^(why|describe|silence)\b/.test(command)) continue;
    const { ok, text } = await user.orion(isFailover ? `${command} --yes` : command);
    const isOffered = async (): Promise<boolean> => JSON.stringify(await user.status()).includes(command);
    if (!ok && (await isOffered())) throw new Broken('status', `its hint \`${command}\` fails: ${text}`);
  }
}

async function uncordon(user: User): Promise<void> {
  for (const machine of await user.cordoned())
    for (const line of [`witness ${machine} --off`, `uncordon ${machine}`]) await user.orion(`node ${line}`);
}

/** The command has no timeout, so the app must be able to leave the machine. */
async function makeWitness(user: User, place: string): Promise<void> {
  await uncordon(user);
  const machine = await machineAt(user, place);
  if (!(await user.orion(`node witness ${machine}`)).ok) return;
  const { node, holders = [] } = (await user.volume()) ?? {};
  if ([node, ...holders].includes(machine))
    throw new Broken('effect', `${machine} is a witness, and still has the volume or its copy`);
}

/** The recovery of the manual. The user has confirmed the loss of all that no backup has. */
async function loseAllMachines(user: User, moment: string): Promise<void> {
  const { diary, homelab } = user;
  if (moment === 'backed-up') await backUp(user);
  const backups = (await user.history()).filter(({ entry }) => entry.kind === 'backup');
  const isStateSaved = async (): Promise<boolean> => {
    const { items = [] } = (await homelab.get<{ items: Backup[] }>('backups')) ?? {};
    return items.length > 0 && items.every(({ status }) => status.state !== 'running');
  };
  const version = backups[0]?.data.ran.at(-1);
  if (version === undefined || !(await within(backupSeconds, isStateSaved))) return;
  user.print('all machines are lost');
  await homelab.replaceMachines();
  await user.orion('volume recover');
  diary.rows = diary.rows.filter((row) => backups.some(({ data }) => data.rows.includes(row)));
  diary.changes = [];
  diary.wentBack(true);
  diary.version.asked(true, version);
  diary.runs.asked(false, true, false); // As in the backup of the state.
  diary.mayNeedUser = true;
}

export const actions: Readonly<Record<string, Action>> = {
  write: {
    weight: 2,
    interrupts: true,
    run: async ({ diary, homelab, print }) => {
      const row = (diary.lastRow += 1);
      if (!(await homelab.write(row))) return;
      diary.rows = [...diary.rows, row];
      print(`row ${row} is acknowledged`);
    },
  },
  wait: { weight: 1, isPossible: () => true, run: () => sleep(minuteMs) },

  /** A variable begins a revision, and the failover does not. */
  edit: {
    weight: 6,
    choices: [['variable', 'failover']],
    lasts: true,
    interrupts: true,
    run: async (user, what) => {
      const { file } = user.diary;
      const failover = file.failover === 'auto' ? 'manual' : 'auto';
      user.diary.file = what === 'variable' ? { ...file, edit: file.edit + 1 } : { ...file, failover };
      await startFile(user);
    },
  },
  stop: {
    weight: 2,
    interrupts: true,
    run: stop,
  },
  delete: {
    weight: 1,
    interrupts: true,
    run: async (user) => {
      const { diary } = user;
      const { ok } = await user.orion('delete app notes --yes');
      diary.runs.asked(ok, false);
      diary.isDeleted = ok;
      diary.undoesTo = diary.undoesFrom = undefined;
    },
  },
  start: {
    weight: weightOfAll,
    isPossible: ({ diary }) => diary.runs.has(false),
    run: async (user) => {
      const { diary } = user;
      if (diary.isDeleted) await startFile(user);
      else diary.runs.asked((await user.orion(`start ${app} --wait --timeout 90s`)).ok, true);
      if ((await user.cordoned()).length === 0) return;
      diary.mayNeedUser = true;
      // An edit of the stopped app rolls out only now, and is reverted if it waits too long for the cordon.
      if (!(await serves(user))) diary.edit.asked(false, ...Array(diary.file.edit + 1).keys());
    },
  },

  /** The update of Compose users: a new tag in the file, or a pull of `latest`. */
  'new-tag': {
    weight: 4,
    choices: [conducts],
    lasts: true,
    isPossible: isRunning,
    run: (user, conduct) =>
      rollOut(user, conduct, async (tag) => {
        const { diary } = user;
        if (tag === 'latest') return user.orion(`restart ${webService} --pull --wait --timeout 90s`);
        diary.file = { ...diary.file, tag };
        diary.updatedTo = undefined;
        return startFile(user);
      }),
  },
  update: updateOf(webService, 6),
  'update-app': updateOf(app, 3),
  'auto-update': { weight: 2, choices: [conducts], isPossible: isRunning, run: updateAutomatically },
  undo: { weight: 5, lasts: true, isPossible: isRunning, run: (user) => undo(user, plainUndo) },
  'undo-image': { weight: 2, isPossible: isRunning, run: undoImage },
  /** orion offers this for no edit, so the user has to ask for it. */
  'undo-data': {
    weight: 2,
    lasts: true,
    isPossible: isRunning,
    run: (user) => undo(user, `rollout undo ${app} --with-data --yes`),
  },

  backup: {
    weight: 3,
    lasts: true,
    interrupts: true,
    isPossible: hasBackups,
    run: backUp,
  },
  'backup-data': {
    weight: 1,
    lasts: true,
    isPossible: hasBackups,
    run: (user) => backUp(user, dataOf(user)),
  },
  'default-target': {
    weight: 2,
    choices: [['nas', '--none']],
    interrupts: true,
    isPossible: () => true,
    run: async (user, target) => {
      if ((await user.orion(`target default ${target}`)).ok) user.diary.hasDefaultTarget = target === 'nas';
    },
  },
  /** It lets the last backup before a loss expire, which takes longer than a life. */
  accept: {
    weight: 1,
    interrupts: true,
    isPossible: hasVolume,
    run: async (user) => void (await user.orion(`volume accept ${dataOf(user)} --yes`)),
  },
  rehearse: { weight: 3, lasts: true, interrupts: true, run: rehearse },
  restore: {
    weight: 3,
    choices: [
      ['newest', 'oldest'],
      ['data', 'with-version'],
    ],
    lasts: true,
    run: restore,
  },
  'restore-data': {
    weight: 2,
    choices: [['newest', 'oldest']],
    lasts: true,
    run: (user, which) => restore(user, which, 'data', dataOf(user)),
  },
  move: {
    weight: 4,
    choices: [places.slice(1)],
    lasts: true,
    interrupts: true,
    isPossible: (user) => hasVolume(user) && user.setup.machines > 1,
    run: async (user, place) => {
      const machine = await machineAt(user, place);
      const { ok } = await user.orion(`volume move ${app} ${machine}`);
      if (ok && user.isUndisturbed && (await user.volume())?.node !== machine)
        throw new Broken('effect', `the move has succeeded, but the volume is not on ${machine}`);
    },
  },
  rebalance: {
    weight: 1,
    lasts: true,
    interrupts: true,
    run: async (user) => void (await user.orion('rebalance --with-data --yes')),
  },
  cordon: {
    weight: 3,
    choices: [struckPlaces],
    interrupts: true,
    isPossible: () => true,
    run: async (user, place) => {
      const machine = await machineAt(user, place);
      await user.orion(`node cordon ${machine}`);
      // An app is exempt from a cordon next to its data, or if an update or an operation has stopped it.
      const [service, volume] = [
        await user.homelab.get<Service>(`services/${webService}`),
        await user.volume(),
      ];
      const isExempt =
        volume?.node === machine || (service?.status.update?.run ?? volume?.operation) !== undefined;
      if (!isExempt && !(await serves(user))) user.diary.mayNeedUser = true;
    },
  },
  drain: {
    weight: 2,
    choices: [struckPlaces],
    lasts: true,
    interrupts: true,
    isPossible: () => true,
    run: async (user, place) => {
      const machine = await machineAt(user, place);
      const { ok } = await user.orion(`node drain ${machine} --wait --timeout 90s`);
      if (ok && user.isUndisturbed && isRunning(user) && (await user.volume())?.node === machine)
        throw new Broken('effect', `the drain has succeeded, but the volume is still on ${machine}`);
    },
  },
  uncordon: {
    weight: 2,
    isPossible: () => true,
    run: uncordon,
  },
  witness: {
    weight: 2,
    choices: [places],
    isPossible: (user) => isHealthy(user) && user.setup.machines === 3,
    run: makeWitness,
  },
  isolation: {
    weight: 2,
    choices: [['strict', 'off']],
    interrupts: true,
    isPossible: () => true,
    run: async (user, mode) => void (await user.orion(`setting set orion-isolation ${mode}`)),
  },
  status: { weight: 3, isPossible: () => true, run: followStatus },
  'eject-adopt': {
    weight: 2,
    isPossible: (user) => isHealthy(user) && user.hasVolume && user.homelab.shell !== undefined,
    choices: [hostStories],
    run: async (user, hostStory) => {
      await uncordon(user);
      await ejectAndAdopt(user, await machineAt(user, 'own'), hostStory);
    },
  },

  'kill-leader': {
    weight: 2,
    interrupts: true,
    isPossible: () => true,
    run: ({ homelab }) => homelab.killLeader(),
  },
  'hang-agent': {
    weight: 3,
    choices: [struckPlaces],
    isPossible: (user) => user.isUndisturbed && user.homelab.spared === undefined,
    run: hangAgent,
  },
  'pull-plug': {
    weight: 4,
    choices: [struckPlaces],
    interrupts: true,
    isPossible: ({ diary }) => diary.off === undefined,
    run: pullPlug,
  },
  failover: {
    weight: weightOfAll,
    isPossible: (user) => hasVolume(user) && user.diary.off !== undefined,
    run: failOver,
  },
  'plug-in': {
    weight: weightOfAll,
    isPossible: ({ diary }) => diary.off !== undefined,
    run: async (user) => {
      const { diary, homelab } = user;
      const machine = present(diary.off, 'a machine is off');
      await homelab.plugIn(machine);
      if (diary.mustRejoin) await rejoin(user, machine);
      diary.off = undefined;
      if ((await user.cordoned()).includes(machine)) diary.mayNeedUser = true;
    },
  },
  takeover: {
    weight: weightOfAll,
    isPossible: ({ diary, homelab, setup }) =>
      diary.off !== undefined && setup.machines === 2 && homelab.shell !== undefined,
    run: takeOver,
  },
  'lose-all': {
    weight: 3,
    choices: [['backed-up', 'as-is']],
    isPossible: (user) =>
      isRunning(user) &&
      user.isUndisturbed &&
      user.hasVolume &&
      user.setup.hasBackups &&
      user.homelab.spared === undefined,
    run: loseAllMachines,
  },
};
