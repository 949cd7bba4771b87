// Gitea on PostgreSQL. It gets commits through git, and issues and a description through its API.

import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { control } from '../../machines/machine.ts';
import { contentOf, type Data, digestOf, overwrite, type RealApp, type Site } from '../app.ts';
import { inTemporaryDirectory, json, locate, type Location, request, requestJson } from '../clients.ts';
import { images } from './images.ts';

const password = 'password-of-ada';
const repository = '/data/git/repositories/ada/notes.git';

const urlOf = (site: Site, path: string): Location => locate(site, 3_000, path, `ada:${password}`);
const apiOf = (site: Site, path = ''): Location => urlOf(site, `/api/v1/repos/ada/notes${path}`);

/** Ignores the configuration of the host's user. */
function git(directory: string, ...args: readonly string[]): Promise<string> {
  const environment = ['env', '-i', `PATH=${process.env['PATH']}`, 'GIT_CONFIG_NOSYSTEM=1'];
  const author = ['-c', 'user.name=Ada', '-c', 'user.email=ada@gitea.test'];
  return control('lan', ...environment, 'git', '-C', directory, ...author, ...args);
}

const inClone = <T>(site: Site, use: (directory: string) => Promise<T>): Promise<T> =>
  inTemporaryDirectory(async (directory) => {
    const { url, resolve } = urlOf(site, '/ada/notes.git');
    await git(directory, 'clone', '--config', `http.curloptResolve=${resolve}`, url, '.');
    return use(directory);
  });

const write = (site: Site, batch: string): Promise<Data> =>
  inClone(site, async (directory) => {
    const file = contentOf(`file ${batch}`, 500_000);
    const body = contentOf(`issue ${batch}`, 40_000);
    writeFileSync(join(directory, batch), file);
    await git(directory, 'add', batch);
    await git(directory, 'commit', '-m', batch);
    await git(directory, 'push', 'origin', 'HEAD:main');
    await request(...json({ title: batch, body }), apiOf(site, '/issues'));
    await request('--request', 'PATCH', ...json({ description: batch }), apiOf(site));
    return {
      head: await git(directory, 'rev-parse', 'HEAD'),
      [`file ${batch}`]: digestOf(file),
      [`issue ${batch}`]: digestOf(body),
      description: batch,
    };
  });

const read = (site: Site): Promise<Data> =>
  inClone(site, async (directory) => {
    const { description } = await requestJson<{ description: string }>(apiOf(site));
    const issues = await requestJson<{ title: string; body: string }[]>(apiOf(site, '/issues?limit=50'));
    const data: Record<string, string> = { description, head: await git(directory, 'rev-parse', 'HEAD') };
    for (const { title, body } of issues) data[`issue ${title}`] = digestOf(body);
    for (const name of readdirSync(directory).filter((one) => one !== '.git'))
      data[`file ${name}`] = digestOf(readFileSync(join(directory, name), 'utf8'));
    return data;
  });

async function setUp(site: Site): Promise<void> {
  const user = `--username ada --password ${password} --email ada@gitea.test --must-change-password=false`;
  await site.exec('server', `gosu git gitea admin user create --admin ${user}`);
  await request(...json({ name: 'notes', default_branch: 'main' }), urlOf(site, '/api/v1/user/repos'));
}

const doctorChecks = ['paths', 'check-db-version', 'check-db-consistency', 'hooks', 'synchronize-repo-heads'];

export const gitea: RealApp = {
  name: 'gitea',
  images,
  update: 'update.yaml',
  incompatible: { file: 'postgres-18.yaml', refusal: /data of PostgreSQL 15/ },
  host: 'gitea.home.test',
  // It also tests the connection to the database.
  probe: (site) => request(urlOf(site, '/api/healthz')),
  setUp,
  write,
  read,
  checks: [
    {
      name: 'gitea doctor',
      // Its exit status is 0 even after findings.
      async run(site) {
        const checks = doctorChecks.map((name) => `--run ${name}`).join(' ');
        const report = await site.exec('server', `gosu git gitea doctor check ${checks}`);
        assert.ok(!/\[[WEC]\]|^(ERROR|FAIL)/m.test(report), report);
        assert.equal(report.match(/^OK$/gm)?.length, doctorChecks.length, report);
      },
      damage: {
        service: 'db',
        script: `psql -U gitea -c 'UPDATE issue SET repo_id = 99'`,
        finding: /Orphaned Issues/i,
      },
    },
    {
      name: 'git fsck',
      run: (site) => site.exec('server', `gosu git git -C ${repository} fsck --full --strict`),
      damage: {
        service: 'server',
        script: overwrite(`$(find ${repository}/objects -type f -size +100k | head -1)`, 1_000),
        finding: /corrupt/,
      },
    },
    {
      name: 'pg_amcheck',
      run: (site) => site.exec('db', 'pg_amcheck -U gitea --install-missing --heapallindexed gitea'),
      damage: {
        service: 'db',
        script: `file=$(psql -U gitea -qAt -c CHECKPOINT -c "SELECT pg_relation_filepath('issue_index')")
          ${overwrite('$PGDATA/$file', 8_100)}`,
        needsRestart: true,
        finding: /issue_index.*invalid page/s,
      },
    },
  ],
};
