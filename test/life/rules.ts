// The rules that hold after each step of a life. They compare the diary with what a user can see. Each has a name, under which a failure
// is reported, here or by the action that knows what its reply has promised:
//
//   writes      Each acknowledged write is in the live data or in the history. While a machine is off, that may have it.
//               A share has no history, so a version that the user has asked for may drop its rows.
//   empty       The app never serves from other data than it has first set up.
//   twice       It never runs on two machines at once.
//   version     The app changes its version only when the user asks for that.
//   record      A restore of the data of another version needs a choice, and an outdated file gets a warning.
//   downgrade   An earlier version starts on data on which a later one has run only if the user has chosen that. No warning excuses it.
//   way back    The data from before a change of the version stays, also without one machine if the volume had a copy.
//   serves      With all machines on, the app serves. After a bad version or a risky command, `why` may have to name a command first.
//   effect      An accepted change takes effect, or is reported as failed.
//   survives    An app with `survives: yes` survives the loss of any one machine.
//   status      While an app that should run does not serve for long, `orion status` names it in a problem. Its commands work.

import { setTimeout as sleep } from 'node:timers/promises';
import type { Status } from '../../src/views/explain/status.ts';
import { app, type Data, dropsRows, type Page } from './app.ts';
import type { Diary } from './diary.ts';
import { Broken, hintsIn, hintsMax, type User, within } from './user.ts';

/** How long the user waits for something that must happen, and for something that may. */
const mustSeconds = 180;
const maySeconds = 30;
/** What is removed or overwritten in the background has been by then. */
const restMs = 4_000;

export async function checkRules(user: User): Promise<void> {
  await checkService(user);
  await sleep(restMs);
  const page = await checkService(user);
  await checkData(user);
  if (page === undefined && !user.diary.runs.has(false)) await checkStatus(user);
  user.diary.wasSeen = page !== undefined;
  if (page !== undefined) observe(user, page);
}

/** Returns the app's response, once that is as expected. */
async function checkService(user: User): Promise<Page | undefined> {
  const { diary, homelab } = user;
  const mustServe = !diary.runs.has(false) && diary.off === undefined;
  let page: Page | undefined;
  const isAsExpected = async (): Promise<boolean> => {
    page = await homelab.page();
    await checkOnce(user);
    return page === undefined ? !mustServe : surpriseIn(page, diary) === undefined;
  };
  if (await within(diary.mayNeedUser ? maySeconds : mustSeconds, isAsExpected)) return page;
  if (page === undefined && diary.mayNeedUser) await checkStatus(user);
  const typed = new Set<string>();
  for (;;) {
    if (page !== undefined) throw surpriseIn(page, diary);
    checkDowngrades(diary, await allData(user));
    const { text } = await user.orion(`why ${app}`);
    if (!diary.mayNeedUser) throw new Broken('serves', `the app is down without a reason: ${text}`);
    const hint = hintsIn(text)
      .concat(diary.unprovenRestore ?? [])
      .find((line) => !typed.has(line));
    if (hint !== undefined && typed.size < hintsMax) {
      typed.add(hint);
      await typeHint(user, hint);
      if (/^(rollout undo|volume restore)/.test(hint)) diary.wentBack(false);
      if (await within(maySeconds, isAsExpected)) return page;
    } else if (await within(mustSeconds, isAsExpected)) return page;
    else if (page === undefined)
      throw new Broken('serves', `no command of \`why\` brings the app back: ${text}`);
  }
}

export async function checkOnce({ homelab }: User): Promise<void> {
  const machines = await homelab.runningOn();
  if (machines.length > 1) throw new Broken('twice', `the app runs on ${machines.join(' and ')}`);
}

/** The data for an undo may be only on a node that the user has drained. */
async function typeHint(user: User, hint: string): Promise<void> {
  // With either option, the user chooses to go back although a share stays as it is.
  if (hint.includes('--keep-data') || (hint.includes('--with-data') && !user.hasVolume))
    user.diary.mayDowngrade = true;
  const { ok, text } = await user.orion(hint);
  const [uncordon] = /node uncordon [\w-]+/.exec(text) ?? [];
  if (ok || uncordon === undefined) return;
  await user.orion(uncordon);
  await user.orion(hint);
}

async function checkStatus(user: User): Promise<void> {
  let status: Status | undefined;
  const isTruthful = async (): Promise<boolean> => {
    if ((await user.homelab.page()) !== undefined) return true;
    status = await user.status();
    return status?.problems.some(({ apps }) => apps.includes('notes')) ?? true;
  };
  if (!(await within(mustSeconds, isTruthful)))
    throw new Broken('status', `the app does not serve, and no problem names it: ${JSON.stringify(status)}`);
}

function surpriseIn({ version, edit, created }: Page, diary: Diary): Broken | undefined {
  if (created !== (diary.created ?? created)) return new Broken('empty', 'the app has started on empty data');
  if (!diary.runs.has(true)) return new Broken('effect', 'the app serves after it was stopped or deleted');
  const isUpdated = diary.mayUpdateItself && [...diary.haveRun].every((one) => one < version);
  if (!diary.version.has(version) && !isUpdated)
    return new Broken('version', `the app has version ${version}, not ${diary.version.values.join(' or ')}`);
  if (!diary.edit.has(edit))
    return new Broken('effect', `the app has edit ${edit}, not ${diary.edit.values.join(' or ')}`);
  return undefined;
}

async function allData(user: User): Promise<readonly Data[]> {
  const live = await user.liveData();
  return [...(live === undefined ? [] : [live]), ...(await user.history()).map(({ data }) => data)];
}

async function checkData(user: User): Promise<void> {
  const { diary } = user;
  let loss: Broken | undefined;
  // Nodes may have yet to report what they have.
  await within(mustSeconds, async () => {
    if (diary.off !== undefined && (await user.homelab.get('nodes')) === undefined) return true; // There is no quorum.
    const all = await allData(user);
    checkDowngrades(diary, all);
    for (const version of all.flatMap(({ ran }) => ran)) diary.haveRun.add(version);
    if (!user.hasVolume) forgetDroppedRows(diary, all);
    loss = (user.hasVolume ? lostWayBack(diary, all) : undefined) ?? lostWrites(diary, all);
    return loss === undefined;
  });
  if (loss !== undefined) throw loss;
}

function checkDowngrades(diary: Diary, all: readonly Data[]): void {
  for (const { ran } of all) {
    for (const [at, version] of ran.entries()) {
      const before = ran[at - 1] ?? 0;
      const course = ran.slice(0, at + 1).join(' ');
      if (version > before || diary.downgrades.has(course)) continue;
      if (!diary.mayDowngrade)
        throw new Broken('downgrade', `version ${version} has started on the data of ${before}`);
      diary.downgrades.add(course);
    }
  }
}

/** Each first start of a version that drops rows has done so on the share, for good. */
function forgetDroppedRows(diary: Diary, [share]: readonly Data[]): void {
  const started = share?.ran.slice(diary.startsOnShare) ?? [];
  diary.startsOnShare += started.length;
  if (diary.released.some(({ number, conduct }) => started.includes(number) && dropsRows(conduct)))
    diary.rows = diary.rows.filter((row) => share?.rows.includes(row));
}

function lostWrites({ rows, off }: Diary, all: readonly Data[]): Broken | undefined {
  const lost = rows.filter((row) => !all.some((data) => data.rows.includes(row)));
  return off === undefined && lost.length > 0
    ? new Broken('writes', `the rows ${lost.join(' ')} are lost`)
    : undefined;
}

function lostWayBack({ changes, haveRun, off }: Diary, all: readonly Data[]): Broken | undefined {
  const lost = changes.find(
    ({ to, rows, hadCopy }) =>
      (off === undefined || hadCopy) &&
      haveRun.has(to) &&
      !all.some((data) => !data.ran.includes(to) && rows.every((row) => data.rows.includes(row))),
  );
  const without = off === undefined ? '' : ` without ${off}`;
  return lost && new Broken('way back', `the data from before version ${lost.to} is gone${without}`);
}

/** The user notes what runs, and puts that version into the file unless an update has brought it. */
function observe(user: User, page: Page): void {
  const { diary } = user;
  user.print(`the app serves version ${page.version}, edit ${page.edit}`);
  diary.created = page.created;
  diary.version.observed(page.version);
  diary.edit.observed(page.edit);
  diary.runs.observed(true);
  diary.unprovenRestore = undefined;
  if (page.version !== diary.updatedTo) diary.updatedTo = undefined;
  if (diary.updatedTo === undefined || diary.file.tag !== diary.knownTag)
    diary.file = { ...diary.file, tag: user.tagOf(page.version) };
  if (diary.off !== undefined) return;
  diary.mayDowngrade &&= diary.version.values.some((one) => one < page.version);
  diary.mayNeedUser = diary.version.has(diary.awaitedCrash) && !diary.haveRun.has(diary.awaitedCrash);
}
