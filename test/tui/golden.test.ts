// Golden screens: what the model shows after certain keys, one file each. docs/guides/tui.md shows some of them.
// UPDATE_SCREENS=1 writes files and page anew, to be read and committed.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Route } from '../../src/model/objects.ts';
import { kindNames, kindView } from '../../src/views/kinds/list.ts';
import type { ModelOptions } from '../../tui/model/state.ts';
import { views } from '../../tui/model/views.ts';
import { demoLeader, openHomelab } from './demo-apps.ts';
import { demoPlanner } from './demo-cluster.ts';
import { demoJobs } from './demo-jobs.ts';
import { addVolumes } from './demo-volumes.ts';
import { metadata, node } from './demo.ts';
import { Driver } from './driver.ts';

const directory = join(import.meta.dirname, 'golden');
const page = join(import.meta.dirname, '../../docs/guides/tui.md');
const isUpdate = process.env['UPDATE_SCREENS'] !== undefined;
const wide = { width: 180, height: 40 };

interface Screen {
  readonly name: string;
  readonly options?: Partial<ModelOptions>;
  /** Separated by spaces. */
  readonly keys: string;
  /** Before any peer has answered. */
  readonly blank?: true;
  /** What happens after the keys. */
  readonly after?: (driver: Driver) => void;
}

const logLines = [
  { index: 0, time: '2026-03-01T11:59:56.120Z', line: 'listening on 127.0.0.1:20403' },
  { index: 1, time: '2026-03-01T11:59:56.840Z', line: 'GET / 200 3 ms' },
  { index: 2, time: '2026-03-01T11:59:57.310Z', line: 'warn: slow answer from 世界, 812 ms' },
  { index: 1, time: '2026-03-01T11:59:58.020Z', line: 'error: upstream closed the connection' },
  { index: 0, time: '2026-03-01T11:59:59.500Z', line: 'GET /health 200 1 ms' },
];

function loseEveryPeer(driver: Driver): void {
  const event = {
    kind: 'trying',
    peer: 'http://10.0.0.3:6060',
    reason: 'nothing was heard for 4000 ms',
  } as const;
  driver.take({ kind: 'peer', event });
  driver.pass(12_000);
}

function drainOne(driver: Driver): void {
  const drain =
    '2 replicas are left; api 3: its replacement on pi-1 failed: PORT_IN_USE; web 2: no other node has the label disk=ssd';
  const object = node('pi-4', { cpu: 3.75, labels: { zone: 'cellar' }, drain });
  driver.take({ kind: 'changes', changes: [{ type: 'MODIFIED', object }], resourceVersion: '18234' });
}

/** One to a service that works, one to a service that does not, and a redirect. */
function showRoutes(driver: Driver): void {
  const specs = [
    { host: 'shop.example.org', path: '/', service: 'web', tls: 'auto' },
    { host: 'shop.example.org', path: '/mail', service: 'mail', tls: 'auto' },
    { host: 'www.example.org', path: '/', redirect: 'https://shop.example.org', tls: 'off' },
  ];
  const changes = specs.map((spec, at) => {
    const object: Route = { kind: 'Route', metadata: metadata(`route-${at}`), spec, status: {} };
    return { type: 'ADDED', object } as const;
  });
  driver.take({ kind: 'changes', changes, resourceVersion: '18234' });
}

/** Adds jobs to the demo, types `command`, and presses `keys`. */
const withJobs = (name: string, command: string, ...keys: readonly string[]): Screen => ({
  name,
  keys: '',
  after: (driver) => {
    const changes = demoJobs.map((object) => ({ type: 'ADDED', object }) as const);
    driver.take({ kind: 'changes', changes, resourceVersion: '18234' });
    driver.type(command);
    driver.press(...keys);
  },
});

const withVolumes = (name: string, command: string, keys = '', options = {}): Screen => ({
  name,
  options,
  keys: '',
  after: (driver) => {
    addVolumes(driver);
    driver.type(command);
    driver.press(...keys.split(' ').filter((key) => key !== ''));
  },
});

const screens: readonly Screen[] = [
  // Each view
  { name: 'pulse', keys: '0' },
  { name: 'services', keys: '1 enter' },
  { name: 'assignments', keys: '2' },
  { name: 'nodes', keys: '3' },
  { name: 'raft', keys: '4' },
  { name: 'events', keys: '5' },
  { name: 'timeline', keys: '6' },
  { name: 'settings', keys: '7' },
  { name: 'xray', keys: '8' },
  { name: 'routes', keys: ': r o u t e s enter', after: showRoutes },
  withJobs('certificates', ':certificates'),
  withJobs('jobs', ':jobs'),
  withJobs('runs', ':runs'),
  withJobs('schedule', ':schedule', 'down', 'enter'),
  withJobs('plugins', ':plugins'),
  withJobs('describe-job', ':describe sync'),
  withJobs('describe-run', ':jobs', 'enter', 'enter'),
  withJobs('why-job', ':jobs', 'w'),
  withVolumes('volumes', ':volumes'),
  withVolumes('wide-volumes', ':volumes', '', wide),
  withVolumes('describe-volume', ':volumes', 'd'),
  withVolumes('failover', ':volumes', 'G F'),
  { name: 'help', keys: '?' },
  { name: 'describe', keys: '2 down down down down d' },
  { name: 'yaml', keys: '7 y' },
  { name: 'why', keys: '1 down down w' },
  { name: 'revisions', keys: '1 v' },
  { name: 'plan', keys: '3 L' },
  { name: 'top', keys: ': t o p enter' },
  { name: 'top-service', keys: '1 t' },
  {
    name: 'logs',
    keys: '1 down down down l',
    after: (driver) => driver.take({ kind: 'log.lines', stream: 1, lines: logLines }),
  },
  // Commands, filters, questions, old data
  { name: 'command', keys: ': d e s c r i b e space s e r' },
  { name: 'filter', keys: '2 / ! r u n n i n g enter' },
  { name: 'delete', keys: '1 space down down space ctrl-d' },
  { name: 'remove-peer', keys: '4 down down ctrl-d' },
  { name: 'drain', keys: '3 D' },
  { name: 'rebalance', keys: '3 B' },
  { name: 'draining', keys: '3 down down down', after: drainOne },
  { name: 'describe-draining', keys: '3 down down down d', after: drainOne },
  { name: 'describe-service', keys: '1 d' },
  {
    name: 'refused',
    keys: '1',
    after: (driver) =>
      driver.take({
        kind: 'failed',
        what: 'promote the rollout of service/web',
        error:
          'The service "web" has no canary: its rollout goes on by itself once its replicas are healthy.',
      }),
  },
  { name: 'stale', keys: '', after: loseEveryPeer },
  // Other terminals and options
  { name: 'wide-pulse', options: wide, keys: '0' },
  { name: 'wide-services', options: wide, keys: '1 enter' },
  { name: 'short-replica', options: { height: 12 }, keys: '1 enter down down down' },
  { name: 'wide-assignments', options: wide, keys: '2 down down down down' },
  { name: 'wide-nodes', options: wide, keys: '3 down down' },
  { name: 'wide-top', options: wide, keys: '1 t' },
  { name: 'ascii-top', options: { ascii: true }, keys: '1 t' },
  { name: 'describe-node', keys: '3 d' },
  { name: 'wide-raft', options: wide, keys: '4 down down' },
  { name: 'wide-events', options: wide, keys: '5 down' },
  { name: 'ascii-pulse', options: { ascii: true }, keys: '0' },
  { name: 'ascii-xray', options: { ascii: true }, keys: '8' },
  { name: 'ascii-settings', options: { ascii: true }, keys: '7 down d' },
  { name: 'read-only', options: { readOnly: true, context: 'attic' }, keys: '1 S' },
  { name: 'narrow', options: { width: 44, height: 12 }, keys: '1' },
  { name: 'narrow-assignments', options: { width: 44, height: 12 }, keys: '2' },
  { name: 'narrow-nodes', options: { width: 44, height: 12 }, keys: '3' },
  { name: 'too-small', options: { width: 30, height: 6 }, keys: '' },
  { name: 'first', keys: '', blank: true },
];

const fileOf = (name: string): string => join(directory, `${name}.txt`);

/** Of the homelab. The leader responds after each key. */
const appScreens = [
  { name: 'apps', keys: 'down down enter', height: 14 },
  { name: 'apps-dead', keys: '', dead: 'pi-3', height: 13 },
  { name: 'narrow-apps', keys: '', dead: 'pi-3', more: 36, width: 45, height: 16 },
  { name: 'wide-apps', keys: 'down down', ...wide },
  { name: 'describe-app', keys: 'down down d' },
  { name: 'why-app', keys: 'w', dead: 'pi-3' },
  { name: 'app-menu', keys: 'down down x' },
  { name: 'app-history', keys: 'down down v' },
  { name: 'app-update', keys: 'down down u', height: 16 },
  { name: 'app-undo', keys: 'down down U 1' },
  { name: 'data', keys: 'down down B' },
  { name: 'app-restore', keys: 'down down B enter' },
];

function expectGolden(name: string, driver: Driver): void {
  const text = `${driver.text()}\n`;
  if (isUpdate) writeFileSync(fileOf(name), text);
  expect(readFileSync(fileOf(name), 'utf8')).toBe(text);
}

test.each(screens)('the screen $name is as it was', async ({ name, options = {}, keys, blank, after }) => {
  const driver = blank === true ? new Driver(options) : Driver.live(options);
  driver.press(...keys.split(' ').filter((key) => key !== ''));
  after?.(driver);
  await driver.answer(demoPlanner);
  expectGolden(name, driver);
});

test.each(appScreens)('the screen $name is as it was', async ({ name, keys, ...options }) => {
  const driver = await openHomelab(options);
  for (const key of keys.split(' ').filter(Boolean)) {
    driver.press(key);
    await driver.respond(demoLeader);
  }
  expectGolden(name, driver);
});

// kinds.test.ts covers the list of every kind.
test('every other view has a golden screen of its name', () => {
  const names = new Set([
    ...[...screens, ...appScreens].map(({ name }) => name),
    ...kindNames.map((kind) => kindView(kind).page.id),
  ]);
  expect(views.map(({ id }) => id).filter((id) => !names.has(id))).toEqual([]);
});

test('the captures in docs/guides/tui.md are golden screens', () => {
  const text = readFileSync(page, 'utf8');
  const capture = /<!-- screen (\S+) -->\n```text\n[\s\S]*?```\n/g;
  expect(text.match(capture)).toHaveLength(4);
  const current = text.replace(
    capture,
    (_, name: string) => `<!-- screen ${name} -->\n\`\`\`text\n${readFileSync(fileOf(name), 'utf8')}\`\`\`\n`,
  );
  if (isUpdate) writeFileSync(page, current);
  else expect(text).toBe(current);
});
