// What `orion adopt` prints for a whole homelab, from the Compose files on the disk.

import { mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { outcomeOf } from '../../src/cli/commands/adopt/outcome.ts';
import type { Item } from '../../src/cli/commands/adopt/plan.ts';
import type { AppView, Obstacle } from '../../src/protocol/api/apps.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { type Canned, FakeApi, problem } from './fake-api.ts';
import { node } from './objects.ts';
import { transcript } from './terminal.ts';

const plain =
  `actual audiobooks bookstack calibre freshrss gitea grafana homepage immich kuma linkding mealie memos miniflux
  navidrome nextcloud ntfy paperless searx vaultwarden vikunja wallabag`.split(/\s+/);

const homelab: Readonly<Record<string, object>> = {
  ...Object.fromEntries(
    plain.map((name, at) => [
      name,
      { ports: [`${8100 + at}:80`], volumes: ['./data:/data'], environment: { DB_PASSWORD: name } },
    ]),
  ),
  backup: { image: 'restic/restic', volumes: ['..:/source:ro'] },
  broken: { networks: ['absent'] },
  jellyfin: { devices: ['/dev/dri'], volumes: ['../../media:/media:ro'] },
  ollama: { gpus: 'all' },
  sonarr: { volumes: ['../../media:/media'] },
  watchtower: { image: 'containrrr/watchtower', volumes: ['/var/run/docker.sock:/var/run/docker.sock'] },
  whisper: { gpus: 'all' },
  zigbee: { devices: ['/dev/ttyUSB0'] },
};

const noLogin = { 'GET /api/security': problem(401, 'UNAUTHENTICATED', 'Log in.') };

const only = node('pi-1', '127.0.0.1');
const oneMachine = {
  'GET /api/cluster': {
    body: { peers: [{ id: 'pi-1', voter: true, api: 'http://127.0.0.1:6060', raft: '127.0.0.1:7060' }] },
  },
  'GET /api/nodes': { body: { items: [only], resourceVersion: '7' } },
  'GET /api/nodes/pi-1': { body: only },
  'POST /api/deploy?dryRun=true': { body: {} },
};

/** On a terminal of 80 columns, on a machine without an engine. */
async function planOf(
  names: readonly string[],
  cluster: Record<string, Canned>,
  ...options: string[]
): Promise<string> {
  const root = realpathSync(await tempDirectory());
  for (const name of names) {
    mkdirSync(join(root, 'stacks', name), { recursive: true });
    const web = { image: `${name}:1`, restart: 'unless-stopped', ...homelab[name] };
    writeFileSync(join(root, 'stacks', name, 'compose.yaml'), JSON.stringify({ services: { web } }));
  }
  const env = {
    HOME: root,
    NO_COLOR: '1',
    CONTAINER_HOST: `unix://${root}/no-engine`,
    ORION_PEERS: (await FakeApi.start(cluster)).url,
  };
  vi.stubEnv('CONTAINER_HOST', env.CONTAINER_HOST);
  onTestFinished(() => void vi.unstubAllEnvs());
  const text = await transcript(['adopt', '--dry-run', ...options, join(root, 'stacks')], {
    env,
    isTerminal: true,
    columns: 80,
  });
  return text.replaceAll(root, '~');
}

test('the plan of 30 apps fits on a screen of 50 lines', async () => {
  const text = await planOf(Object.keys(homelab), noLogin);
  expect(text).toMatchInlineSnapshot();
  const rows = text
    .trimEnd()
    .split('\n')
    .reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / 80)), 0);
  expect(rows).toBeLessThanOrEqual(50);
});

test('--verbose adds what changes in each project', async () => {
  expect(await planOf(['jellyfin', 'sonarr'], noLogin, '--verbose')).toMatchInlineSnapshot();
});

test('a cluster of one machine counts the same survivors as a plan without a cluster', async () => {
  const names = ['homepage', 'zigbee'];
  expect(await planOf(names, noLogin)).toContain('1 of 2 would survive the loss of this machine.');
  expect(await planOf(names, oneMachine)).toMatchInlineSnapshot();
});

const app = (name: string, ...obstacles: Obstacle[]): AppView => ({
  metadata: { name },
  status: {
    survives: obstacles.length === 0 ? 'yes' : 'no',
    obstacles,
    nodes: [],
    services: [],
    jobs: [],
    volumes: [],
    losses: [],
  },
});

const planned = (project: string, survives: Item['survives']): Item => ({
  project,
  action: 'adopt',
  source: 'file',
  survives,
  reasons: [],
});

test('the result names only the apps for which the cluster contradicts the plan', () => {
  const items = [
    planned('blog', 'yes'),
    planned('shop', 'yes'),
    planned('wiki', 'yes'),
    planned('zigbee', 'no'),
  ];
  const full: Obstacle = { kind: 'no-node', message: 'no other node has the memory', hint: 'add one' };
  expect(
    outcomeOf([app('blog'), app('shop', full), app('wiki', full), app('zigbee', full)], items, false),
  ).toEqual([
    '1 of 4 would survive the loss of this machine.',
    'shop, wiki: Unlike in the plan, it does not survive: no other node has the memory. To change that: add one.',
  ]);
  const alone: Obstacle = {
    kind: 'quorum',
    message: 'the cluster has one machine',
    smallCluster: 'one-machine',
  };
  expect(
    outcomeOf(
      items.map(({ project }) => app(project, alone)),
      items,
      true,
    ),
  ).toEqual([
    '3 of 4 would survive the loss of this machine, once there are three machines, or two and a witness.',
  ]);
});
