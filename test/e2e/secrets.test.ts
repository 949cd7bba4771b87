// Secrets in a locked cluster of real processes: replicas get them, and nothing else ever has them.

import { createHash, randomBytes } from 'node:crypto';
import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import { secretDirectory } from '../../agent/secrets/secret-files.ts';
import { OrionClient } from '../../src/client/index.ts';
import type { Assignment } from '../../src/model/objects.ts';
import type { AgentIdentity } from '../../src/protocol/agent/agent-directory.ts';
import { orion, type Outcome } from '../cli/terminal.ts';
import { journey } from '../journey.ts';
import type { Cluster } from './cluster.ts';
import { startLocked, tokenFor } from './locked.ts';

let cluster: Cluster;
let client: OrionClient;
let env: Record<string, string>;

beforeAll(async () => {
  const locked = await startLocked({ peers: 3, agents: 2 });
  ({ cluster } = locked);
  await cluster.atHighestLevel();
  const token = await tokenFor(cluster, 'ann');
  env = { ORION_TOKEN: token, ORION_CA: locked.signer.certificate };
  client = new OrionClient({ peers: cluster.peerUrls(), ca: locked.signer.certificate, token });
});

afterAll(async () => {
  const ids = cluster.agents.map(({ dataDir }) => readFileSync(join(dataDir, 'identity.json'), 'utf8'));
  await cluster.stop();
  for (const identity of ids) {
    const { agentId } = JSON.parse(identity) as AgentIdentity;
    rmSync(secretDirectory(agentId, '/nowhere'), { recursive: true, force: true });
  }
});

const run = (args: readonly string[], input?: string): Promise<Outcome> =>
  orion(
    [...args, '--peers', cluster.peerUrls().join(',')],
    env,
    {},
    { ...(input !== undefined && { input }) },
  );

const newSecret = (): string => `secret-${randomBytes(24).toString('hex')}`;
const digest = (text: string): string => createHash('sha256').update(text).digest('hex');

/** Tells a digest of what it got, so that its output may be read by everyone. */
const script = `import { createHash } from 'node:crypto';
  import { readFileSync } from 'node:fs';
  const digest = (text) => createHash('sha256').update(text).digest('hex');
  console.log(digest(process.env.PASSWORD), digest(readFileSync('password', 'utf8')));
  setInterval(() => process.env.PASSWORD, 1000);`;

async function lastLine(): Promise<string> {
  let last = '';
  for await (const { line } of client.logs('web')) last = line;
  return last;
}

async function untilTold(secret: string): Promise<Assignment> {
  const told = `${digest(secret)} ${digest(secret)}`;
  await cluster.until('the replica has the secret', async () => (await lastLine()) === told);
  const [replica] = await cluster.untilRuns('web', 1);
  if (replica === undefined) throw new Error('one runs');
  return replica;
}

/** Whether `bytes` stands in a file below `folder`. */
function filesWith(directory: string, bytes: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .map((name) => join(directory, name))
    .filter((file) => statSync(file, { throwIfNoEntry: false })?.isFile() === true)
    .filter((file) => hasInFile(file, bytes));
}

function hasInFile(file: string, bytes: string): boolean {
  try {
    return readFileSync(file).includes(bytes);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false; // A temporary file was renamed.
    throw error;
  }
}

/** Processes that the programs of this cluster have started, and those themselves. */
function pidsOf(programs: readonly { readonly pid: number | undefined }[]): number[] {
  const parents = new Map<number, number>();
  for (const name of readdirSync('/proc')) {
    if (!/^\d+$/.test(name)) continue;
    try {
      const stat = readFileSync(`/proc/${name}/stat`, 'latin1');
      parents.set(Number(name), Number(stat.slice(stat.lastIndexOf(')') + 2).split(' ')[1]));
    } catch {
      // It has ended.
    }
  }
  const found = new Set(programs.map(({ pid }) => pid ?? 0));
  for (let before = 0; before < found.size;) {
    before = found.size;
    for (const [pid, parent] of parents) if (found.has(parent)) found.add(pid);
  }
  return [...found];
}

function commandOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'latin1');
  } catch {
    return ''; // It has ended.
  }
}

/** Whether `bytes` stands in the memory of a process. */
function hasInMemory(pid: number, bytes: string): boolean {
  try {
    return searchMemory(pid, bytes);
  } catch (error) {
    if (commandOf(pid) === '') return false; // It has ended, as the children of a watchdog do all the time.
    throw error;
  }
}

function searchMemory(pid: number, bytes: string): boolean {
  const needle = Buffer.from(bytes);
  const memory = openSync(`/proc/${pid}/mem`, 'r');
  try {
    for (const line of readFileSync(`/proc/${pid}/maps`, 'latin1').split('\n')) {
      const [, from, to, mode = ''] = /^([0-9a-f]+)-([0-9a-f]+) (\S+)/.exec(line) ?? [];
      if (!mode.startsWith('r') || line.endsWith('[vvar]') || line.endsWith('[vsyscall]')) continue;
      const [start, end] = [parseInt(from ?? '0', 16), parseInt(to ?? '0', 16)];
      const part = Buffer.alloc(4 * 2 ** 20);
      for (let at = start; at < end; at += part.length - needle.length) {
        let read = 0;
        try {
          read = readSync(memory, part, 0, Math.min(part.length, end - at), at);
        } catch {
          break; // Not every part of a process can be read.
        }
        if (part.subarray(0, read).includes(needle)) return true;
      }
    }
    return false;
  } finally {
    closeSync(memory);
  }
}

journey('secrets are set, replaced, rotated and generated', (step) => {
  step('a replica has its secret, and no file, answer, backup or other process does', async () => {
    const secret = newSecret();
    expect(await run(['secret', 'set', 'db', '-f', '-'], `${secret}\n`)).toMatchObject({
      exitCode: 0,
      stdout: 'secret/db set\n',
    });
    await client.putSecret('db', secret);
    const service = {
      name: 'web',
      script,
      env: { PASSWORD: '${secrets.db}' },
      files: [{ secret: 'db', path: 'password' }],
    };
    const manifest = JSON.stringify(cluster.manifest('secrets', [service]));
    await client.apply(manifest, { format: 'json' });
    const { status } = await untilTold(secret);

    const replica = status.pid ?? 0;
    expect(hasInMemory(replica, secret)).toBe(true); // so the search finds what is there
    const others = pidsOf([...cluster.peers, ...cluster.agents]).filter((pid) => pid !== replica);
    expect(others.length).toBeGreaterThan(5);
    expect(others.filter((pid) => hasInMemory(pid, secret))).toEqual([]);
    expect(filesWith(cluster.directory, secret).filter((file) => !file.endsWith('/web/password'))).toEqual(
      [],
    );

    const backup = join(cluster.directory, 'backup');
    expect(await run(['backup', backup])).toMatchObject({ exitCode: 0 });
    expect(filesWith(cluster.directory, secret).filter((file) => !file.endsWith('/web/password'))).toEqual(
      [],
    );
    const { items } = await client.list('secrets');
    expect(items.map(({ spec }) => spec)).toEqual([{ version: expect.any(String), bytes: secret.length }]);
    expect((await run(['secret', 'ls'])).stdout).toMatch(/^NAME .*\ndb /);
    expect(await run(['secret', 'rm', 'db'])).toMatchObject({
      stderr: expect.stringMatching(/used by .*"web"/),
    });
  });

  step(
    'another secret reaches the service by itself; a replica starts again while no peer answers',
    async () => {
      const secret = newSecret();
      const file = join(cluster.directory, 'given');
      writeFileSync(file, secret, { mode: 0o600 });
      await run(['secret', 'set', 'db', '-f', file]);
      const { status } = await untilTold(secret);
      await Promise.all(cluster.peers.map((peer) => peer.kill()));
      process.kill(status.pid ?? 0, 'SIGKILL');
      await cluster.until('it runs again', () => {
        const programs = pidsOf(cluster.agents).filter((pid) => commandOf(pid).includes('main.mjs'));
        return programs.some((pid) => pid !== status.pid && hasInMemory(pid, secret));
      });
      for (const peer of cluster.peers) peer.start();
      await cluster.ready();
      await untilTold(secret);
    },
  );

  step('secrets stay readable when all keys of the cluster are replaced', async () => {
    await client.rotateAuthority({ finish: false });
    await cluster.until('every machine has another certificate', async () => {
      const { authorities, machines } = await client.security();
      return authorities.length === 1 && machines.every(({ renewed }) => renewed);
    });
    const { authorities, token } = await client.rotateAuthority({ finish: true });
    client = new OrionClient({ peers: cluster.peerUrls(), ca: authorities[0]?.fingerprint, token });
    env = { ORION_TOKEN: token ?? '', ORION_CA: authorities[0]?.fingerprint ?? '' };
    // The identity that the cluster's own requests have is one of the earlier authority.
    const running = async (): Promise<string[]> => {
      const { items } = await client.list('assignments', { fieldSelector: 'status.state=running' });
      return items.map(({ metadata }) => metadata.name);
    };
    const before = await running();
    await client.restart('web');
    await cluster.until('another replica runs', async () => {
      const now = await running();
      return now.length === 1 && now[0] !== before[0];
    });
    const told = digest(readFileSync(join(cluster.directory, 'given'), 'utf8'));
    await cluster.until('it has the secret', async () => (await lastLine()) === `${told} ${told}`);
  });

  step(
    'a secret that a crashing service or job prints reaches neither peers nor the role readonly',
    async () => {
      const secret = newSecret();
      await client.putSecret('printed', secret);
      const variables = { PASSWORD: '${secrets.printed}' };
      const program = {
        path: '/',
        runtime: 'command',
        command: ['/bin/sh', '-c', 'echo "refused $PASSWORD"; exit 1'],
      };
      const spec = {
        services: [
          { name: 'loud', ...program, env: variables },
          { name: 'plain', ...program },
        ],
        jobs: [{ name: 'loud', ...program, env: variables }],
      };
      await client.apply(
        JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'loud' }, spec }),
        { format: 'json' },
      );
      await client.runJob('loud');
      // Attempts of jobs are assignments, too.
      await cluster.until('the replica has crashed', async () =>
        (await client.listAll('assignments')).items.some(
          (one) => one.spec.service === 'loud' && one.status.message?.endsWith('refused ***'),
        ),
      );
      await cluster.until('the run has failed', async () =>
        JSON.stringify(await client.get('runs', 'loud-1')).includes('refused ***'),
      );
      expect(cluster.peers.flatMap(({ dataDir }) => filesWith(dataDir, secret))).toEqual([]);

      const { token } = await client.createToken({ name: 'viewer', role: 'readonly' });
      const view = (...args: string[]): Promise<Outcome> =>
        orion([...args, '--peers', cluster.peerUrls().join(',')], { ...env, ORION_TOKEN: token });
      for (const subject of ['loud', 'job/loud', 'run/loud-1']) {
        expect(await view('logs', subject)).toMatchObject({
          stdout: '',
          stderr: expect.stringContaining('may contain secrets'),
        });
      }
      expect(await view('logs', 'plain')).toMatchObject({ exitCode: 0 });
      await cluster.until('an admin reads the log', async () =>
        (await run(['logs', 'loud'])).stdout.includes(secret),
      );
    },
  );

  step(
    'a manifest generates its secret once, even in a race, and export keeps it with the volume',
    async () => {
      const source = `require('fs').appendFileSync(process.env.ORION_VOLUME_KEYS + '/seen', process.env.KEY + '\\n'); setInterval(() => {}, 1000)`;
      const service = {
        name: 'keeper',
        path: '/',
        command: [process.execPath, '-e', source],
        env: { KEY: '${secrets.key}' },
        mounts: [{ volume: 'keys' }],
      };
      const spec = { services: [service], secrets: [{ name: 'key', random: 40 }] };
      const manifest = JSON.stringify({
        apiVersion: 'orion/v1',
        kind: 'Config',
        metadata: { name: 'keeper' },
        spec,
      });
      expect((await run(['diff', '-f', '-'], manifest)).stdout).toMatch(
        /secret\/key created\nvolume\/keys created\n/,
      );
      const responses = await Promise.all([1, 2, 3].map(() => client.apply(manifest, { format: 'json' })));
      const actions = responses.map(
        ({ changes }) => changes.find(({ kind }) => kind === 'Secret')?.action ?? '',
      );
      expect(actions.toSorted()).toEqual(['created', 'unchanged', 'unchanged']);

      const seen = async (count: number): Promise<string[]> =>
        cluster.until(`it has started ${count} times`, () => {
          const file = cluster.agents
            .map(({ dataDir }) => join(dataDir, 'volumes/keys/data/seen'))
            .find((one) => existsSync(one));
          const keys = file === undefined ? [] : readFileSync(file, 'utf8').split('\n').slice(0, -1);
          return keys.length >= count ? keys : undefined;
        });
      const [key = ''] = await seen(1);
      expect(key).toMatch(/^[A-Za-z0-9]{40}$/);
      const { stdout: exported } = await run(['export', 'keeper']);
      expect(exported).toMatch(/volume: keys[^]*random: 40/);
      expect(await run(['diff', '-f', '-'], exported)).toMatchObject({ exitCode: 0, stdout: '' });
      await run(['restart', 'keeper']);
      expect(await seen(2)).toEqual([key, key]);
      expect(cluster.peers.flatMap(({ dataDir }) => filesWith(dataDir, key))).toEqual([]);
      expect(cluster.logs()).not.toContain(key);

      expect((await run(['secret', 'set', 'key', '--random'])).exitCode).toBe(0);
      expect((await seen(3))[2]).toMatch(/^[A-Za-z0-9]{32}$/);
    },
  );
});
