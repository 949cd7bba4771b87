// Steps of the data journey: an app with a database and files is backed up, tested and restored as one, while it writes to both.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import type { Volume } from '../../src/model/objects.ts';
import type { AppHistory } from '../../src/model/volumes/history-schema.ts';
import type { Outcome } from '../cli/terminal.ts';
import { mainFile, type Program } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import type { Step } from '../journey.ts';
import type { Site } from './site.ts';

/**
 * Stores a file and then its row, over and over. It exits unless it finds one row for each file, apart from the last, and serves its
 * port only then. /tmp/began has the rows that it has found.
 */
const webScript = `set -e
sql() { psql -h database -U postgres -wXAtc "$1"; }
rows=$(sql 'select count(*) from photos')
files=$(ls /photos | wc -l)
echo "found $rows rows and $files files"
[ "$files" -eq "$rows" ] || [ "$files" -eq $((rows + 1)) ]
echo "$rows" > /tmp/began
httpd -p 80 -h /tmp
while :; do rows=$((rows + 1)); : > "/photos/$rows"; sql "insert into photos values ($rows)" > /dev/null; sleep 0.1; done`;

/** Needs the image `localhost/postgres:1` and the backup target `nas`. */
export function albumSteps(step: Step, site: Site): void {
  const volume = async (name = 'album-db'): Promise<Volume['status']> =>
    (await site.get<Volume>(`volumes/${name}`)).status;
  const history = async (): Promise<AppHistory> =>
    JSON.parse(await site.orion('volume', 'history', 'album', '-o', 'json')) as AppHistory;
  const attempt = (...args: readonly string[]): Promise<Outcome> =>
    site.attempt([process.execPath, mainFile, ...args]);
  const inWeb = (script: string): Promise<string> =>
    site.orion('exec', 'album-web', '--', 'sh', '-c', script);
  const agentOf = (node = ''): Program =>
    present(
      site.cluster.agents.find(({ id }) => id === node),
      `${node} has an agent`,
    );
  const isolatedOn = (node = ''): string =>
    site.engine(node).podman('ps', '--all', '--quiet', '--filter=label=orion.app=restore.test') +
    site.engine(node).podman('network', 'ls', '--quiet', '--filter=label=orion.app=restore.test');

  /** `check`: the script of the restore test. */
  function deploy(check: string): Promise<string> {
    const image = 'localhost/postgres:1';
    const client = { image, env: { PGPASSWORD: '${secrets.album}' }, stop: { graceSeconds: 0 } };
    const backup = { to: 'nas', schedule: '0 0 29 2 *' };
    return site.apply('album', {
      together: true,
      services: [
        {
          name: 'album-db',
          image,
          env: { POSTGRES_PASSWORD: '${secrets.album}' },
          container: { aliases: ['database'] },
          mounts: [{ volume: 'album-db', target: '/var/lib/postgresql/data' }],
          health: { ready: { command: ['pg_isready', '-h', '127.0.0.1'], everySeconds: 1 } },
          stop: { signal: 'SIGINT' },
        },
        {
          ...client,
          name: 'album-migrate',
          command: ['psql', '-h', 'album-db', '-U', 'postgres', '-f', '/schema.sql'],
          mounts: [{ files: './album.sql', target: '/schema.sql' }],
          restart: 'never',
          dependsOn: ['album-db'],
        },
        {
          ...client,
          name: 'album-web',
          command: ['sh', '-c', webScript],
          ports: [{ name: 'http', target: 80, publish: 8090 }],
          health: { ready: { http: '/began', everySeconds: 1 } },
          mounts: [
            { volume: 'album-photos', target: '/photos' },
            { volume: 'album-cache', target: '/usr/share/zoneinfo' },
          ],
          dependsOn: ['album-migrate'],
        },
      ],
      volumes: [
        { name: 'album-db', pauseSeconds: 30, backup },
        {
          name: 'album-photos',
          pauseSeconds: 30,
          backup: { ...backup, test: { command: ['sh', '-ec', check] } },
        },
        { name: 'album-cache', cache: true },
      ],
    });
  }

  /** Waits until the app runs on the node of its volumes. Resolves with the rows that it found at its start. */
  const rowsAtStart = (): Promise<number> =>
    until('the app serves its restored data', async () => {
      expect(await site.untilReplicas('album-web', 1)).toEqual([(await volume()).node]);
      return Number(await inWeb('cat /tmp/began'));
    });

  step('an app writes to a database and to files', async () => {
    site.write('album.sql', 'create table if not exists photos (id int);');
    site.write('album', 'Zr4nW8cYb2Hs');
    await site.orion('secret', 'set', 'album', '-f', 'album');
    await deploy('true');
    await until('it has stored photos', () => inWeb('ls /photos/3'));
  });

  step('its backup names the volume without one', async () => {
    const { exitCode, stderr } = await attempt('volume', 'backup', 'app/album');
    expect([exitCode, stderr]).toEqual([0, expect.stringContaining('album-cache is not backed up')]);
  });

  step('its backups are one set, and that of a single volume is none', async () => {
    await site.orion('volume', 'backup', 'album-photos');
    const backups = (await history()).moments.filter(
      ({ entries }) => entries['album-photos']?.kind === 'backup',
    );
    expect(backups.slice(0, 2)).toMatchObject([
      { lacks: ['album-cache', 'album-db'], isComplete: false },
      { lacks: ['album-cache'], isComplete: true },
    ]);
    const refused = await attempt('volume', 'restore', 'app/album', '--at', backups[0]?.id ?? '');
    expect(refused.stderr).toContain(`orion volume restore app/album --at ${backups[1]?.id}`);
  });

  step('a restore test starts all of it on that set, and reaches nothing else', async () => {
    const { node } = await volume();
    // The first address of its own network is the node's, whose proxy serves the live app.
    await deploy(`test -s /usr/share/zoneinfo/UTC
      wget -qO /dev/null http://album-web/began
      for host in ${site.machine(node).address} "$(hostname -i | sed 's/[0-9]*$/1/')"; do
        if timeout 2 wget -qO /dev/null "http://$host:8090/began"; then echo "reached $host"; exit 1; fi
      done`);
    expect(await site.orion('volume', 'test', 'app/album')).toContain('album-db passed');
    expect(isolatedOn(node)).toBe('');
  });

  step('a failed test names the service, and shows its output without secrets', async () => {
    await deploy('echo "no luck with $PGPASSWORD"; exit 3');
    const { stderr } = await attempt('volume', 'test', 'album-db');
    expect(stderr).toMatch(/album-web exited with code 3[^]*no luck[^]*found \d+ rows/);
    expect(stderr).not.toContain('Zr4nW8cYb2Hs');
  });

  step('it gets a test that passes', async () => {
    expect(await deploy('true')).toContain('album-db');
  });

  step('the next agent cleans up after one that was killed during a test', async () => {
    const { node } = await volume();
    const agent = agentOf(node);
    const testing = attempt('volume', 'test', 'app/album');
    await until('the test has a container', () => isolatedOn(node).trim().includes('\n'));
    await agent.kill();
    agent.start();
    // The next agent repeats the test, unless the node has counted as down meanwhile.
    const { stdout, stderr } = await testing;
    expect(stdout + stderr).toMatch(/passed|is down/);
    await until('nothing of the test is left', () => {
      expect([isolatedOn(node), readdirSync(join(agent.dataDir, 'volumes/.scratch'))]).toEqual(['', []]);
      return true;
    });
  });

  step('a restore replaces all its volumes at once, and what it has replaced comes back', async () => {
    const before = Number(await inWeb('ls /photos | wc -l'));
    await site.orion('volume', 'restore', 'app/album');
    expect(await rowsAtStart()).toBeLessThan(before - 1);
    const replaced = (await history()).moments.find(({ id }) => id.includes('-replaced-'));
    await site.orion('volume', 'restore', 'app/album', '--at', replaced?.id ?? '');
    expect(await rowsAtStart()).toBeGreaterThanOrEqual(before - 1);
  });

  step('the app moves as one', async () => {
    const [to = ''] = (await volume()).holders ?? [];
    await site.orion('volume', 'move', 'app/album', to);
    expect(await volume('album-cache')).toMatchObject({ node: to });
    await rowsAtStart();
  });

  step('it is restored while its machine is dead', async () => {
    const lost = site.machine((await volume()).node);
    await site.pullPlug(lost);
    await site.untilNode(lost.name, 'down');
    await site.orion('volume', 'restore', 'app/album');
    expect(await rowsAtStart()).toBeGreaterThan(1);
    expect((await volume()).node).not.toBe(lost.name);
  });
}
