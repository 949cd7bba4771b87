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
  jellyfin: { devices: ['/dev/dri'], volumes: ['../../media:/media:ro'] },
  ollama: { gpus: 'all' },
  pihole: {},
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
  'POST /api/nodes/pi-1/survey': { body: { findings: [], isMeasuring: false, spareBytes: 2 ** 30 } },
  'POST /api/deploy?dryRun=true': { body: {} },
};

/** On a terminal of 80 columns, on a machine without an engine. */
async function planOf(
  names: readonly string[],
  cluster: Record<string, Canned>,
  ...options: string[]
): Promise<string> {
  const root = realpathSync(await tempDirectory());
  mkdirSync(join(root, 'media'));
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
  const text = await planOf(Object.keys(homelab), noLogin, '--skip=pihole');
  expect(text).toMatchInlineSnapshot(`
    "$ orion adopt --dry-run --skip=pihole ~/stacks
    note: you are not logged in, so the plan assumes three machines like this one. On a node, it makes more checks
    PROJECT      ACTION  SURVIVES  SPACE  DOWNTIME  REASON
    actual       adopt   yes       0B     ~15s      -
    audiobooks   adopt   yes       0B     ~15s      -
    backup       leave   -         -      -
      it mounts the data of other projects, and would tie them together
    bookstack    adopt   yes       0B     ~15s      -
    calibre      adopt   yes       0B     ~15s      -
    freshrss     adopt   yes       0B     ~15s      -
    gitea        adopt   yes       0B     ~15s      -
    grafana      adopt   yes       0B     ~15s      -
    homepage     adopt   yes       0B     ~15s      -
    immich       adopt   yes       0B     ~15s      -
    jellyfin     adopt   yes       0B     ~15s      -
    kuma         adopt   yes       0B     ~15s      -
    linkding     adopt   yes       0B     ~15s      -
    mealie       adopt   yes       0B     ~15s      -
    memos        adopt   yes       0B     ~15s      -
    miniflux     adopt   yes       0B     ~15s      -
    navidrome    adopt   yes       0B     ~15s      -
    nextcloud    adopt   yes       0B     ~15s      -
    ntfy         adopt   yes       0B     ~15s      -
    ollama       adopt   no        0B     ~15s      it needs a GPU
    paperless    adopt   yes       0B     ~15s      -
    pihole       leave   -         -      -         --skip names it
    searx        adopt   yes       0B     ~15s      -
    sonarr       adopt   yes       0B     ~15s      -
    vaultwarden  adopt   yes       0B     ~15s      -
    vikunja      adopt   yes       0B     ~15s      -
    wallabag     adopt   yes       0B     ~15s      -
    watchtower   leave   -         -      -
      it still looks after backup, pihole under Compose
    whisper      adopt   no        0B     ~15s      same as ollama
    zigbee       adopt   no        0B     ~15s      it needs the device /dev/ttyUSB0

    Adopts 27 of 30, and needs 0B here and as much on other machines.
    24 of 27 would survive the loss of this machine.
    Your own backup tools will miss apps that move away, and any named volumes.
    note: Watchtower stays, for the containers that stay: orion updates actual, audiobooks, bookstack and 24 more daily, after a trial, and only reports an update if it cannot try it or keep the data. To decline that: --skip watchtower"
  `);
  const rows = text
    .trimEnd()
    .split('\n')
    .reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / 80)), 0);
  expect(rows).toBeLessThanOrEqual(50);
});

test('--verbose adds what changes in each project', async () => {
  expect(await planOf(['jellyfin', 'sonarr'], noLogin, '--verbose')).toMatchInlineSnapshot(`
    "$ orion adopt --dry-run --verbose ~/stacks
    note: you are not logged in, so the plan assumes three machines like this one. On a node, it makes more checks
    PROJECT   ACTION  SURVIVES  SPACE  DOWNTIME
    jellyfin  adopt   yes       0B     ~15s
    sonarr    adopt   yes       0B     ~15s

    jellyfin: it moves together with sonarr
    jellyfin: jellyfin-web: It prefers a node that has /dev/dri, and runs without it
    on any other
    sonarr: it moves together with jellyfin

    Adopts 2 of 2, and needs 0B here and as much on other machines.
    2 of 2 would survive the loss of this machine.
    Your own backup tools will miss apps that move away, and any named volumes.
    note: each container gets a new MAC address, a new host name unless it sets one, orion's labels and variables, and a shareable IPC namespace. In a secure cluster, one without added capabilities loses MKNOD
    note: without a quorum, such as while two of three machines are off, apps with data and automatic failover stop so as never to run twice. \`failover: { fence: false }\` in x-orion keeps an app running"
  `);
});

test('a cluster of one machine counts the same survivors as a plan without a cluster', async () => {
  const names = ['pihole', 'zigbee'];
  expect(await planOf(names, noLogin)).toContain('1 of 2 would survive the loss of this machine.');
  expect(await planOf(names, oneMachine)).toMatchInlineSnapshot(`
    "$ orion adopt --dry-run ~/stacks
    PROJECT  ACTION  SURVIVES  SPACE  DOWNTIME  REASON
    pihole   adopt   not yet   0B     ~15s      -
    zigbee   adopt   no        0B     ~15s      it needs the device /dev/ttyUSB0

    Adopts 2 of 2, and needs 0B here and as much on other machines.
    1 of 2 would survive the loss of this machine, once there are three machines, or
    two and a witness.
    Your own backup tools will miss apps that move away, and any named volumes."
  `);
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
