// Lives one life: installs the app, takes steps, and checks the rules after each.

import { setTimeout as sleep } from 'node:timers/promises';
import { assert, present } from '../../src/lib/assert.ts';
import { type Action, actions } from './actions.ts';
import { Diary } from './diary.ts';
import type { Driver } from './homelab.ts';
import { checkRules } from './rules.ts';
import { type Step, stepText, type Words } from './story.ts';
import { Broken, type Setup, User } from './user.ts';

const acceptancePollMs = 200;

const actionOf = ([name = '']: Words): Action => present(actions[name], 'a step names an action');

const act = (user: User, words: Words): Promise<void> => actionOf(words).run(user, ...words.slice(1));

export const isPossible = (user: User, words: Words): boolean =>
  actionOf(words).isPossible?.(user) ?? !user.diary.isDeleted;

/** `takeSteps` gets a user whose app serves. At the end, the faults end. Rejects with `Broken` if a rule is. */
export function live(
  driver: Driver,
  setup: Setup,
  print: (line: string) => void,
  takeSteps: (user: User) => Promise<void>,
): Promise<void> {
  return driver(setup.machines, async (homelab) => {
    const { storage, hasBackups, hasDatabase } = setup;
    const diary = new Diary({ tag: '', edit: 0, storage, hasBackups, hasDatabase, failover: undefined });
    const user = new User({ homelab, setup, diary, print });
    await install(user);
    await takeSteps(user);
    for (const words of [['plug-in'], ['start']])
      if (isPossible(user, words)) await takeStep(user, { words });
  });
}

async function install(user: User): Promise<void> {
  const { diary, homelab, setup } = user;
  await homelab.publish('tools', '1', { number: 1, conduct: 'good' });
  diary.file = { ...diary.file, tag: user.tagOf((await user.release('good')).number) };
  diary.knownTag = diary.file.tag;
  const { ok, text } = await user.start();
  if (!ok) throw new Broken('serves', `the app cannot be installed: ${text}`);
  await checkRules(user);
  // The first copy may be from before the app has set up its data, and the next one is due within a minute.
  if (setup.machines > 1) await act(user, ['wait']);
  if (setup.hasBackups) await user.orion('cluster backup');
}

/** Before each step, the app gets a write that it could lose, and `latest` a version that it could take unasked. */
export async function takeStep(user: User, step: Step): Promise<void> {
  const { words, meanwhile } = step;
  const { setup, diary } = user;
  user.print(`--- ${stepText(step)}`);
  await act(user, ['write']);
  if (setup.tags === 'latest' && diary.haveRun.has(diary.released.length)) await user.release('migrates');
  await (meanwhile === undefined ? act(user, words) : overlap(user, words, meanwhile));
  await checkRules(user);
  diary.forgetOldest();
}

async function overlap(user: User, words: Words, meanwhile: NonNullable<Step['meanwhile']>): Promise<void> {
  const lastWrite = async (): Promise<string | undefined> =>
    (await user.homelab.get<{ items: { id: string }[] }>('audit?limit=1'))?.items[0]?.id;
  const before = await lastWrite();
  assert(before !== undefined || user.diary.off !== undefined, 'the audit has the installation');
  const first = act(user.overlapping(), words);
  const ended = first.then(
    () => true,
    () => true,
  );
  // The second action must be the later one for the cluster, too.
  while ((await lastWrite()) === before)
    if (await Promise.race([ended, sleep(acceptancePollMs, false)])) break;
  await sleep(meanwhile.afterSeconds * 1_000);
  const second = isPossible(user, meanwhile.words) && act(user.overlapping(ended), meanwhile.words);
  await Promise.allSettled([first, second]); // No command may outlive its homelab.
  await Promise.all([first, second]);
}
