// The scenario `getting-started`: follows docs/getting-started.md with Gitea on PostgreSQL, from one machine to two and a witness,
// and back from the loss of all. After each step, a client that knows only the shared address verifies the app's version and data,
// and writes more.

import assert from 'node:assert/strict';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import type { AppView } from '../../src/protocol/api/apps.ts';
import { until } from '../e2e/until.ts';
import type { Site } from '../real-apps/app.ts';
import { locate, requestJson } from '../real-apps/clients.ts';
import { gitea } from '../real-apps/gitea/app.ts';
import { Ledger } from '../real-apps/ledger.ts';
import { addWebhook, type UntilSent } from './alerts.ts';
import { computer, faultsOf, first, onAll, second, third } from './fleet.ts';
import { guideText, type StepTitle, stepTitles } from './guide.ts';
import * as homelab from './homelab.ts';
import { type Machine, quoted } from './machine.ts';
import { follow } from './reader.ts';
import { releaseFile } from './release-install.ts';
import type { Scenario } from './scenarios.ts';

const { newMachine, sharedAddresses } = homelab;

/** The image's tag moves on to `newer` early, so a machine that pulls by tag would show. */
const versions = { running: '1.25.4', newer: '1.25.5' };

const ledger = new Ledger();
let recoveryKey: string;
let untilSent: UntilSent;

/** The computer logs in once, at the shared address. */
const orion = (words: string): Promise<string> => computer.type(`orion/bin/orion ${words}`);

const orionJson = async <T>(words: string): Promise<T> => JSON.parse(await orion(`${words} -o json`)) as T;

const siteAt = (address: string): Site => ({
  address,
  exec: (service, script) => orion(`exec gitea-${service} -- sh -ec ${quoted(script)}`),
});

/** Adds `batch` afterwards. */
async function assertIntact(batch: string, site = siteAt(sharedAddresses.home)): Promise<void> {
  await ledger.assertIntact(gitea, site);
  assert.deepEqual(await requestJson(locate(site, 3_000, '/api/v1/version')), { version: versions.running });
  await ledger.write(gitea, site, batch);
}

/** With the CA that the computer got on the first day. */
async function assertHttps(): Promise<void> {
  const request = 'curl -fsS -m 5 --cacert orion.pem https://git.home.arpa/api/healthz';
  assert.match(await until('the route responds', () => computer.type(request)), /"pass"/);
}

const untilApp = (machine: Machine, survives: AppView['status']['survives']): Promise<unknown> =>
  until(`the app runs on ${machine.name}, and "survives" is ${survives}`, async () => {
    const { status } = await orionJson<AppView>('get app gitea');
    assert.ok(status.nodes.join() === machine.name && status.survives === survives, JSON.stringify(status));
    return true;
  });

const untilHealthy = (machines: readonly Machine[]): Promise<unknown> =>
  until('neither status nor doctor finds a problem', async () => {
    assert.doesNotMatch(await orion('cluster status'), /problem|outdated/i);
    for (const machine of machines) assert.deepEqual(await faultsOf(machine), {});
    return true;
  });

const untilSetAside = ({ name }: Machine): Promise<unknown> =>
  until(`${name} has set its data aside`, async () => {
    return new RegExp(`${name} +set aside`).test(await orion('volume history app/gitea'));
  });

const containersOn = (machine: Machine): Promise<string> => machine.root('docker ps -q');

/** The copy stands for the minute between two copies. The programs keep running, so they will start with their crash recovery. */
async function pullAfterCopy(machine: Machine): Promise<void> {
  await orion('volume copy app/gitea');
  await machine.power('pull');
}

/** What the reader does around the commands of each step, and what the page promises. */
const steps: Record<StepTitle, (type: () => Promise<string>) => Promise<void>> = {
  'Prepare the machine': async (type) => {
    await homelab.startHomelab(versions.running);
    await homelab.bootServer(first);
    await ledger.begin(gitea, await homelab.startUnderCompose(first), 'compose');
    await homelab.releaseGitea(versions.newer);
    await type();
  },

  'Create the cluster': async (type) => {
    const output = await type();
    recoveryKey = /\w{7}(-\w{7}){7}/.exec(output)?.[0] ?? assert.fail(output);
    const token = await first.type('orion token create --role admin --name laptop');
    await computer.type(`tar -xzf ${releaseFile('tar.gz')}`);
    await until('the computer logs in', () =>
      computer.type(`echo ${token} | orion/bin/orion login https://${sharedAddresses.home}:6060`),
    );
  },

  'Move your app in': async (type) => {
    await type();
    await assertIntact('moved-in');
  },

  'Back it up': async (type) => {
    await type();
    await computer.type(`sed -i -E 's/_{5,}/${recoveryKey}/' sheet.txt`);
    await assertIntact('backed-up');
    await untilHealthy([first]);
  },

  'Open it with HTTPS': async () => {
    const key = /^ {4}x-orion: .*/m.exec(guideText)?.[0] ?? assert.fail('the page gives no host name');
    await first.type(`sed -i 's/^  server:$/&\\n${key}/' gitea/compose.yaml`);
    const output = await follow('Open it with HTTPS');
    const link = new URL(/^https:\S+:6060\S+/m.exec(output)?.[0] ?? assert.fail(output));
    assert.equal(link.hostname, sharedAddresses.home);
    const dashboard = await computer.type(`curl -fsSL --compressed --cacert cluster.pem '${link.href}'`);
    assert.match(dashboard, /<title>orion/);
    await assertHttps();
    assert.match(
      (await computer.attempt('curl -sS https://git.home.arpa')).stderr,
      /SSL certificate problem/,
    );
    ({ untilSent } = await addWebhook());
    await assertIntact('named');
  },

  'Add a second machine': async (type) => {
    await homelab.bootServer(second);
    await type();
    await untilApp(first, 'manual');
    await assertIntact('two-machines');
    await untilHealthy([first, second]);
  },

  'Take over': async (type) => {
    await pullAfterCopy(first);
    assert.match((await untilSent('no-quorum', second, 'firing')).summary, /pi-1.*orion cluster takeover/);
    await type();
    await assertIntact('taken-over');
    await assertHttps();
  },

  'Bring the first machine back': async (type) => {
    await first.power('up');
    await untilSetAside(first);
    await assertIntact('returned');
    assert.match(await type(), /set aside/);
    await untilApp(second, 'manual');
    assert.equal(await containersOn(first), '');
    await assertIntact('rejoined');
    await untilHealthy([first, second]);
  },

  'Add a witness or a third machine': async (type) => {
    await homelab.bootWithoutEngine(third);
    const joined = await type();
    assert.match(joined, /can now lose a machine/);
    assert.doesNotMatch(joined, /orion address set/);
    await untilApp(second, 'yes');
    const { peers } = await orionJson<ClusterView>('cluster status');
    assert.equal(peers.filter(({ voter }) => voter).length, 3);
    await assertIntact('witnessed');
    await untilHealthy([first, second, third]);
  },

  'Pull the plug': async (type) => {
    await pullAfterCopy(second);
    assert.match(await type(), /"pass"/);
    await assertIntact('failed-over');
    await untilSent('node-down', second, 'firing');
    await second.power('up');
    await untilSetAside(second);
    await untilApp(first, 'yes');
    await assertIntact('plugged-in');
    await untilHealthy([first, second, third]);
    assert.equal(await third.root('find /var/lib/orion -name PG_VERSION'), '');
  },

  'After a fire': async (type) => {
    // In place of the night.
    await orion('volume backup app/gitea');
    await orion('cluster backup');
    await onAll((machine) => machine.power('wipe'));
    await homelab.bootServer(newMachine);
    await homelab.moveToOtherNetwork([newMachine, computer]);
    await computer.type(
      `scp sheet.txt ${newMachine.name}: && scp ${releaseFile('run')} ${newMachine.name}:orion.run`,
    );
    assert.match(await type(), /^volume gitea \S+ +back/m);
    await until('the computer finds the cluster', () =>
      orion(`context add home https://${sharedAddresses.elsewhere}:6060 --replace`),
    );
    const site = siteAt(sharedAddresses.elsewhere);
    await assertIntact('restored', site);
    await assertHttps();
    await orion('volume backup app/gitea');
    await ledger.assertIntact(gitea, site);
  },
};

export const gettingStarted: Scenario = () =>
  Object.fromEntries(stepTitles.map((title) => [title, () => steps[title](() => follow(title))]));
