// Access to a secure cluster of real processes, through the command line: roles, rotation, and the removal of a machine.

import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { OrionClient } from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import type { SecurityResponse } from '../../src/protocol/api/machines.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { journey } from '../journey.ts';
import type { Cluster } from './cluster.ts';
import { request } from './http.ts';
import { startLocked, tokenFor } from './locked.ts';

let cluster: Cluster;
let developer: Record<string, string>;

/** With the context of the first machine, unless `env` says otherwise. */
const run = (args: string, input = '', env: Record<string, string> = {}): Promise<Outcome> =>
  orion(args.split(' '), { HOME: join(cluster.directory, 'home'), ...env }, {}, { input });

async function newToken(name: string, role: string): Promise<Record<string, string>> {
  const { stdout } = await run(`token create --role ${role} --name ${name}`);
  return { ORION_TOKEN: stdout.trim(), ORION_PEERS: cluster.peerUrls().join(',') };
}

beforeAll(async () => {
  ({ cluster } = await startLocked({ peers: 3, agents: 0 }));
  await cluster.atHighestLevel();
  const token = await tokenFor(cluster, 'ann');
  expect(await run(`login ${cluster.peerUrls()[0]}`, token)).toMatchObject({ exitCode: 0 });
  developer = await newToken('dev', 'developer');
});

afterAll(() => cluster.stop());

journey('roles, a rotation and the removal of a machine', (step) => {
  step('only admin applies or enters a service that mounts /etc, until orion-mounts lists it', async () => {
    const service = { name: 'web', image: 'busybox', mounts: [{ source: '/etc', target: '/host' }] };
    const manifest = JSON.stringify({ ...cluster.manifest('shop', []), spec: { services: [service] } });
    const refusal = { stderr: expect.stringContaining('needs the role admin') };
    expect(await run('apply -f - --dry-run', manifest, developer)).toMatchObject(refusal);
    expect(await run('apply -f -', manifest, developer)).toMatchObject(refusal);
    expect(await run('apply -f -', manifest)).toMatchObject({ exitCode: 0 });
    for (const args of ['exec web -- id', 'restart web', 'setting set orion-mounts /etc'])
      expect(await run(args, '', developer)).toMatchObject(refusal);
    expect(await run('setting set orion-mounts /etc')).toMatchObject({ exitCode: 0 });
    expect(await run('restart web', '', developer)).toMatchObject({ exitCode: 0 });
  });

  step('a developer gives no input to a privileged job through its queue or its webhook', async () => {
    const triggers = [{ queue: 'chores' }, { hook: 'chore', secret: 'chore-key' }];
    const job = { name: 'chore', image: 'busybox', container: { privileged: true }, triggers };
    const manifest = JSON.stringify({ ...cluster.manifest('chores', []), spec: { jobs: [job] } });
    expect(await run('setting set chore-key readable')).toMatchObject({ exitCode: 0 });
    expect(await run('apply -f -', manifest)).toMatchObject({ exitCode: 0 });
    const refusal = { stderr: expect.stringContaining('needs the role admin') };
    for (const args of ['queue push chores hello', 'queue purge chores --yes', 'secret set chore-key -f -'])
      expect(await run(args, 'mine', developer)).toMatchObject(refusal);
    expect(await run('queue push others hello', '', developer)).toMatchObject({ exitCode: 0 });
    expect(await run('queue push chores hello')).toMatchObject({ exitCode: 0 });

    const call = (secret: string) =>
      request(`${cluster.peerUrls()[0]}/hooks/chore`, {
        method: 'POST',
        headers: { 'x-orion-secret': secret },
        security: cluster.security,
      });
    expect(await call('readable')).toMatchObject({ status: 403 });
    expect(await run('secret set chore-key -f -', 'sealed')).toMatchObject({ exitCode: 0 });
    expect(await call('sealed')).toMatchObject({ status: 201 });
  });

  step(
    "a developer can neither plan with an admin's secret, nor use or replace it in a deployment",
    async () => {
      const url = 'https://127.0.0.1/infra.git'; // never fetched: the cluster has no agent
      const ca = present(cluster.security?.authorities[0], 'the cluster is secure');
      const client = new OrionClient({
        peers: cluster.peerUrls(),
        ca,
        token: developer['ORION_TOKEN'] ?? '',
      });
      const deployment = (secret: string, data?: string) => ({
        manifests: JSON.stringify({
          ...cluster.manifest('infra', []),
          spec: { services: [{ name: 'tool', image: 'busybox', env: { KEY: `\${secrets.${secret}}` } }] },
        }),
        values: data === undefined ? [] : [{ kind: 'secret' as const, name: secret, data }],
      });
      const [forge, own] = [deployment('forge', 'sesame'), deployment('own', 'hunter2')];
      const both = { ...own, values: [...own.values, ...forge.values] };
      await client.deploy(both);
      expect(await run(`git follow infra ${url} --credentials forge --role admin`)).toMatchObject({
        exitCode: 0,
      });

      const plain = { url: 'http://git.invalid/a.git', credentials: 'own' };
      const unencrypted = {
        code: 'INVALID',
        issues: [{ path: 'url', message: expect.stringContaining('unencrypted') }],
      };
      await expect(client.repository('plain').follow(plain)).rejects.toMatchObject(unencrypted);
      await expect(client.repository('plain').plan({ url: plain.url, token: 't' })).rejects.toMatchObject(
        unencrypted,
      );
      const follow = `git follow plain ${url} --credentials own --forge-url http://git.invalid`;
      expect((await run(follow)).stderr).toMatch(/unencrypted to http:\/\/git.invalid.*--yes/);
      for (const args of [`${follow} --yes`, 'git follow plain --every 1h', 'git rm plain --yes'])
        expect(await run(args)).toMatchObject({ exitCode: 0 });

      const refusal = { code: 'FORBIDDEN', message: expect.stringContaining('the repository "infra"') };
      await expect(client.repository('copy').plan({ url, credentials: 'forge' })).rejects.toMatchObject(
        refusal,
      );
      for (const body of [deployment('forge'), both])
        for (const dryRun of [true, false])
          await expect(client.deploy(body, { dryRun })).rejects.toMatchObject(refusal);
      expect(await run('git rm infra --yes')).toMatchObject({ exitCode: 0 });
    },
  );

  step(
    'contexts and tokens outlive a rotation; --finish ends tokens, and stores a new one for its caller',
    async () => {
      expect(await run('cert rotate')).toMatchObject({ exitCode: 0 });
      const later = await newToken('later', 'readonly');
      await cluster.until('the earlier CA is retired', async () => {
        const { authorities } = JSON.parse((await run('cert status -o json')).stdout) as SecurityResponse;
        return authorities.length === 1;
      });
      expect(await run('whoami', '', developer)).toMatchObject({ stdout: 'dev (developer)\n' });
      expect(await run('cert rotate --finish')).toMatchObject({
        stderr: expect.stringContaining('has your new token'),
      });
      expect(await run('whoami')).toMatchObject({ stdout: 'ann (admin)\n' });
      expect(await run('whoami', '', later)).toMatchObject({ stdout: 'later (readonly)\n' });
      expect(await run('whoami', '', developer)).toMatchObject({
        stdout: '',
        stderr: expect.stringContaining('orion login'),
      });
    },
  );

  step('removing a machine revokes its token, unless that is the last admin token', async () => {
    const { id } = present(cluster.peers[0], 'a cluster has peers');
    expect(await run(`cluster remove ${id} --yes`)).toMatchObject({
      stderr: expect.stringContaining('last admin token'),
    });
    const other = await newToken('bob', 'admin');
    expect(await run(`cluster remove ${id} --yes`)).toMatchObject({
      exitCode: 0,
      stderr: expect.stringContaining('your own token ann'),
    });
    await cluster.until(
      'only the tokens of people remain',
      async () => (await run('token ls -o name', '', other)).stdout === 'token/bob\ntoken/later\n',
    );
    expect(await run('whoami', '', other)).toMatchObject({ stdout: 'bob (admin)\n' });
  });
});
