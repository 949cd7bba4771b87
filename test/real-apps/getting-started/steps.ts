// Follows docs/getting-started.md with Gitea behind Traefik, from one Docker host to two machines and a witness, and back from the
// loss of all. After each step, a client that knows only the host's address verifies the app's version and data, and writes more.

import assert from 'node:assert/strict';
import type { AppView } from '../../../src/protocol/api/apps.ts';
import { until } from '../../e2e/until.ts';
import { addWebhook, type UntilSent } from '../../machines/alerts.ts';
import { computer, faultsOf, first, joinLine, onAll, second, third } from '../../machines/fleet.ts';
import type { Machine } from '../../machines/machine.ts';
import { releaseFile } from '../../machines/release-install.ts';
import { type Steps, write } from '../../machines/steps.ts';
import { locate, request, requestJson } from '../clients.ts';
import { gitea } from '../gitea/app.ts';
import { Ledger } from '../ledger.ts';
import { orionSite, proxied } from '../sites.ts';
import * as homelab from './homelab.ts';
import { stepTitles, type StepTitle } from './page.ts';
import { answers, follow } from './reader.ts';

const { newMachine } = homelab;

/** The image's tag moves on to `newer` early, so a machine that pulls by tag would show. */
const versions = { running: '1.25.4', newer: '1.25.5' };

const ledger = new Ledger();
let recoveryKey: string;
let untilSent: UntilSent;

/** `asked`: a machine that is up. Adds `batch` afterwards, and finds a request for it in the app's log. */
async function assertIntact(batch: string, asked = first, address = first.address): Promise<void> {
  const site = proxied({ ...orionSite(asked, gitea), address }, gitea);
  await ledger.assertIntact(gitea, site);
  assert.deepEqual(await requestJson(locate(site, 3_000, '/api/v1/version')), { version: versions.running });
  await ledger.write(gitea, site, batch);
  await request(locate(site, 3_000, `/api/v1/version?after=${batch}`));
  await until('the log has that request', async () =>
    (await asked.type('orion logs gitea-server')).includes(`?after=${batch} `),
  );
}

const untilApps = (machine: Machine, survives: AppView['status']['survives']): Promise<unknown> =>
  until(`the apps run on ${machine.name}, and "survives" is ${survives}`, async () => {
    const { items } = JSON.parse(await machine.type('orion get apps -o json')) as { items: AppView[] };
    const places = items.map(({ status }) => `${status.nodes.join()} ${status.survives}`);
    assert.deepEqual(places, [`${machine.name} ${survives}`, `${machine.name} ${survives}`]);
    return true;
  });

const untilNoFaults = (machines: readonly Machine[]): Promise<unknown> =>
  until('`orion doctor` finds no fault', async () => {
    for (const machine of machines) assert.deepEqual(await faultsOf(machine), {});
    return true;
  });

/** `times`: how often the host has returned after a failover. */
const untilSetAside = (times: number): Promise<unknown> =>
  until('the host has set its data aside', async () => {
    const history = await second.type('orion volume history gitea ./gitea');
    assert.equal(history.match(new RegExp(`${first.name} +set aside`, 'g'))?.length, times, history);
    return true;
  });

/** The copy stands for the minute between two copies. The programs keep running, so they will start with their crash recovery. */
async function pullAfterCopy(...machines: readonly Machine[]): Promise<void> {
  await first.type('orion volume copy app/gitea');
  await Promise.all(machines.map((machine) => machine.power('pull')));
}

/** What docs/guides/machine-died.md says about the loss of the quorum. */
async function takeOverAndRejoin(): Promise<void> {
  await pullAfterCopy(first, third);
  assert.match((await untilSent('no-quorum', second, 'firing')).summary, /orion cluster takeover/);
  write(await second.converse('sudo orion cluster takeover', answers));
  await assertIntact('taken-over', second);
  await first.power('up');
  await untilSetAside(2);
  await first.converse(`sudo ${joinLine(await second.converse('orion cluster invite', answers))}`, answers);
  await untilApps(second, 'manual');
  await assertIntact('rejoined', second);
}

/** What the reader does around the commands of each step, and what the page promises. */
const around: Record<StepTitle, (type: () => Promise<string>) => Promise<void>> = {
  'Prepare the host': async (type) => {
    await homelab.releaseGitea(versions.running);
    await homelab.startHomelab();
    await homelab.bootServer(first);
    await ledger.begin(gitea, proxied(await homelab.startUnderCompose(first), gitea), 'compose');
    await homelab.releaseGitea(versions.newer);
    await type();
  },

  'See what would survive': async (type) => {
    await type();
    assert.equal(await first.root('ls -A /var/lib/orion'), '');
  },

  'Adopt the host': async (type) => {
    const output = await type();
    recoveryKey = /\w{7}(-\w{7}){7}/.exec(output)?.[0] ?? assert.fail(output);
    await assertIntact('adopted');
    await untilNoFaults([first]);
  },

  'Add a second machine': async (type) => {
    await homelab.bootServer(second);
    await type();
    await untilApps(first, 'manual');
    await assertIntact('two-machines');
  },

  'Add a witness': async (type) => {
    await homelab.bootWithoutEngine(third);
    await type();
    await untilApps(first, 'yes');
    await assertIntact('witnessed');
    await untilNoFaults([first, second, third]);
    ({ untilSent } = await addWebhook());
  },

  'Pull the plug': async (type) => {
    await pullAfterCopy(first);
    await type();
    await assertIntact('failed-over', second);
    await untilSent('node-down', first, 'firing');
  },

  'Bring the host back': async (type) => {
    await first.power('up');
    await untilSetAside(1);
    await untilApps(second, 'yes');
    await type();
    await untilApps(first, 'yes');
    await assertIntact('home');
    assert.equal(await second.root('docker ps -q --filter name=gitea-db'), '');
    assert.equal(await third.root('find /var/lib/orion -name PG_VERSION'), '');
  },

  'Back it up': async (type) => {
    await type();
    await computer.type(`sed -i -E 's/_{5,}/${recoveryKey}/' sheet.txt`);
    await assertIntact('backed-up');
    await untilNoFaults([first, second, third]);
  },

  'Open the dashboard': async (type) => {
    const output = await type();
    const link = /^https:\S+:6060\S+/m.exec(output)?.[0] ?? assert.fail(output);
    const page = await computer.type(`curl -fsSL --compressed --cacert cluster.pem '${link}'`);
    assert.match(page, /<title>orion/);
  },

  'After a fire': async (type) => {
    // In place of the night.
    await second.type('orion volume backup app/gitea && orion cluster backup');
    await onAll((machine) => machine.power('wipe'));
    await homelab.bootServer(newMachine);
    await homelab.moveToOtherNetwork([newMachine, computer]);
    await computer.type(
      `scp sheet.txt ${newMachine.name}: && scp ${releaseFile('run')} ${newMachine.name}:orion.run`,
    );
    await type();
    await assertIntact('restored', newMachine, homelab.elsewhere(newMachine));
    await newMachine.type('orion volume backup app/gitea');
  },
};

const stepsOf = (titles: readonly StepTitle[]): Steps =>
  Object.fromEntries(titles.map((title) => [title, () => around[title](() => follow(title))]));

export const gettingStarted = (): Steps => ({
  ...stepsOf(stepTitles.slice(0, -1)),
  'two of three machines die, and the third takes over': takeOverAndRejoin,
  ...stepsOf(stepTitles.slice(-1)),
});
