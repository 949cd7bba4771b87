// The last steps of the scenario `release`: the cluster loses two machines, and then all of them.

import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../e2e/until.ts';
import { systemRestic } from '../volumes/backup-tools.ts';
import { apply, first, onAll, second, third, untilThreeVote } from './fleet.ts';
import { control, type Machine, share } from './machine.ts';
import { installLineIn, paper, releaseFile } from './release-install.ts';
import type { Scenario } from './scenarios.ts';

const target = '/nas/orion';
const volumes = ['pages', 'photos'];
const files = '$ORION_VOLUME_PAGES/file $ORION_VOLUME_PHOTOS/file';

/** Responds with its secret and the files in its volumes. */
const diary = {
  name: 'diary',
  path: '/',
  command: [
    'node',
    '-e',
    `http.createServer((_, response) => response.end(child_process.execSync("echo $PASSWORD $(cat ${files})"))).listen(process.env.PORT)`,
  ],
  env: { PASSWORD: '${secrets.diary}' },
  mounts: volumes.map((volume) => ({ volume })),
  ports: [{ name: 'http' }],
};

const installRestic = (machine: Machine): Promise<string> => machine.root('cp /share/restic /usr/bin/');

async function replace(machine: Machine): Promise<void> {
  await machine.power('wipe');
  await machine.power('up');
}

/** Resolves with the certificate of its route. */
const untilDiaryResponds = (): Promise<string> =>
  until('the diary responds', async () => {
    const curl = ['curl', '-fsSk', '--noproxy', '*', '-m', '5', '-w', '%{certs}'];
    const output = await control(
      'lan',
      ...curl,
      '--resolve',
      `diary.lan:443:${third.address}`,
      'https://diary.lan/',
    );
    assert.match(output, /^sesame monday monday\n/);
    return /-----BEGIN[^-]+-----[^-]+/.exec(output)?.[0];
  });

let certificate: string;

export const releaseRestore: Scenario = () => ({
  'a user without a login is told so': async () => {
    assert.match((await first.attempt('sudo orion get nodes')).stderr, /not logged in.*omit sudo/);
    await first.root('orion login; orion get nodes');
  },

  'a recovery needs permission, and a lost quorum': async () => {
    const flags = '--config /var/lib/orion/cluster.toml --id pi-2 --data-dir /var/lib/orion/peer';
    assert.match((await second.attempt(`orion cluster recover ${flags}`)).stderr, /no permission/);
    assert.match((await second.attempt('orion cluster recover --yes')).stderr, /still has a quorum/);
  },

  'two machines are lost; one returns empty, and one with its old disk': async () => {
    await Promise.all([first.power('pull'), replace(third)]);
    await until('the quorum is gone', async () =>
      (await second.type('orion cluster recover')).includes('Nothing was changed'),
    );
    const recovered = await second.type('orion cluster recover --yes');
    assert.equal(await second.root('find /var/lib/orion/peer -ignore_readdir_race ! -user orion-peer'), '');
    await first.power('up');
    const joined = await third.type(installLineIn(recovered));
    await first.type(/orion cluster join \S+/.exec(joined)?.[0] ?? assert.fail(joined));
    await untilThreeVote();
    await first.root('ls /var/lib/orion/peer.replaced-*/log');
  },

  'a service has a secret, a certificate and volumes with backups': async () => {
    cpSync(systemRestic ?? assert.fail('restic is not installed'), join(share, 'restic'), {
      dereference: true,
    });
    await onAll(installRestic);
    await first.root(`rm -rf /nas/*; mkdir ${target}; chmod 777 /nas ${target}`);
    await first.type(
      'printf sesame | orion secret set diary -f - && printf restic | orion secret set restic-key -f -',
    );
    await apply(diary, {
      routes: [{ host: 'diary.lan', service: 'diary', tls: 'auto' }],
      backupTargets: [{ name: 'nas', repository: target, password: 'restic-key' }],
      volumes: volumes.map((name) => ({ name, backup: { to: 'nas' } })),
    });
    await first.type(`orion exec diary -- sh -c 'echo monday | tee ${files}'`);
    certificate = await untilDiaryResponds();
    for (const name of volumes) await first.type(`orion volume backup ${name}`);
    await first.type('orion cluster backup');
  },

  'all machines are wiped, and a restore brings everything back': async () => {
    await onAll(replace);
    await onAll(installRestic);
    await first.type(`echo ${paper.recoveryKey.toLowerCase()} > recovery.key`);
    await first.type(
      `sudo ${releaseFile('run')} cluster fetch-backup ${target} home.backup --key recovery.key`,
    );
    const restored = await first.type(
      `${releaseFile('run')} cluster init --restore home.backup --key recovery.key`,
    );
    assert.match(restored, /Missing: pi-2, pi-3\..*orion volume recover/s);
    await third.type(installLineIn(await second.type(installLineIn(restored))));
    await first.type('orion volume recover');
    assert.equal(await untilDiaryResponds(), certificate);
    await untilThreeVote();
  },
});
