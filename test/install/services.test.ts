// The units of an installed machine, the conversion of earlier ones, and the copy of the program.

import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { agentArguments, type InstalledMachine, peerArguments } from '../../src/cli/install/machine.ts';
import { forServices } from '../../src/cli/install/program.ts';
import { assertUsable } from '../../src/cli/install/services.ts';
import type { System } from '../../src/cli/install/system.ts';
import { filesOfUnit, unitPath, valuesOf } from '../../src/cli/install/unit-files.ts';
import { assertConvertible, writeUnit } from '../../src/cli/install/unit-writer.ts';
import {
  afterMountsOf,
  agentUnit,
  daemonsOf,
  installedDaemons,
  peerUnit,
  unitsOf,
} from '../../src/cli/install/units.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import { fakeSystem, put } from './fake-system.ts';

const machine: InstalledMachine = {
  role: 'member',
  name: 'pi-2',
  cluster: 'home',
  peers: ['https://10.0.0.2:6060', 'https://10.0.0.1:6060'],
};
const program = { node: process.execPath, mainFile };
const canVerify = spawnSync('systemd-analyze', ['--version']).status === 0;
const users = ['--run-as', 'orion', '--proxy-as', 'orion-proxy'];

const valuesIn = (system: System, unit: string, key: string): readonly string[] =>
  valuesOf(filesOfUnit(unit, system), key);

function upgrade(system: System): void {
  for (const [name, text] of unitsOf(installedDaemons(system), program)) writeUnit(name, text, system);
}

test.for(['/var/lib/orion', '/mnt/ssd/orion'])(
  'units start what a terminal would, with data in %s',
  async (directory, { skip }) => {
    const system = await fakeSystem();
    const units = unitsOf(daemonsOf(machine, directory), program);
    for (const [name, text] of units) writeUnit(name, text, system);
    const { peer, agent } = installedDaemons(system);
    const filled = (args = ''): readonly string[] =>
      args.replace('${ORION_ID}', machine.name).replace('${ORION_PEERS}', machine.peers.join(',')).split(' ');
    expect(filled(peer?.args)).toEqual(peerArguments(machine, directory));
    expect(filled(agent?.args)).toEqual([...agentArguments(machine, directory), ...users]);
    expect([valuesIn(system, peerUnit, 'User'), valuesIn(system, agentUnit, 'User')]).toEqual([
      ['orion-peer'],
      [],
    ]);
    const all = [...units.values()].join('\n');
    expect(all).not.toMatch(/insecure|\/etc\/orion|\/opt\/orion/);
    expect(all.includes('StateDirectory=orion/peer')).toBe(directory === '/var/lib/orion');
    expect(all.includes('ReadWritePaths=/mnt/ssd/orion/peer')).toBe(directory !== '/var/lib/orion');
    skip(!canVerify, 'systemd-analyze is not installed');
    const paths = [...units.keys()]
      .filter((name) => name.endsWith('.service'))
      .map((name) => unitPath(name, system));
    const { stderr } = spawnSync('systemd-analyze', ['verify', '--recursive-errors=no', ...paths], {
      encoding: 'utf8',
    });
    expect(stderr).toBe('');
  },
);

test('a machine that only runs services has no peer, and data cannot be in a home directory', () => {
  expect([
    ...unitsOf(daemonsOf({ ...machine, role: 'agent' }, '/var/lib/orion'), program).keys(),
  ]).not.toContain(peerUnit);
  expect(() => assertUsable('/home/ann/orion')).toThrow(/\/home\/ann\/orion.*--data-dir/);
});

/** The example of the first release, as an administrator might have changed it. */
const editedUnit = `[Unit]
Description=orion agent
Wants=network-online.target
After=network-online.target mnt-ssd.mount
[Service]
User=orion
EnvironmentFile=/etc/orion/orion.env
Environment=CONTAINER_HOST=unix:///run/user/997/podman/podman.sock
StateDirectory=orion/agent
ExecStart=/usr/bin/node /opt/orion/dist/src/main.js agent start --peers \${ORION_PEERS} \\
  --data-dir /var/lib/orion/agent --insecure
Restart=always
LimitNOFILE=1000000
`;

test("an upgrade keeps the arguments and settings of an administrator's unit, and changes nothing the second time", async () => {
  const system = await fakeSystem();
  put(unitPath(agentUnit, system), editedUnit);
  upgrade(system);
  expect(installedDaemons(system)).toEqual({
    peer: undefined,
    agent: {
      args: `agent start --peers \${ORION_PEERS} --data-dir /var/lib/orion/agent --insecure ${users.join(' ')}`,
      dataDir: '/var/lib/orion/agent',
      environmentFile: '/etc/orion/orion.env',
    },
  });
  const values = (key: string): readonly string[] => valuesIn(system, agentUnit, key);
  expect(values('Environment')).toContain('CONTAINER_HOST=unix:///run/user/997/podman/podman.sock');
  expect(values('After').join(' ')).toContain('mnt-ssd.mount');
  expect([values('LimitNOFILE').at(-1), values('User'), values('StateDirectory')]).toEqual([
    '1000000',
    [],
    [],
  ]);
  const once = filesOfUnit(agentUnit, system);
  upgrade(system);
  expect(filesOfUnit(agentUnit, system)).toEqual(once);
});

test('no drop-in starts a root agent without --run-as, or delegates its cgroup', async () => {
  const system = await fakeSystem();
  put(unitPath(agentUnit, system), editedUnit);
  const start = 'ExecStart=\nExecStart=/usr/bin/orion agent start --data-dir=/srv/agent --label a=b';
  put(
    unitPath(`${agentUnit}.d/override.conf`, system),
    `[Service]\n${start}\nDelegate=yes\nUser = orion\nNice=5\n`,
  );
  upgrade(system);
  expect(['ExecStart', 'Delegate', 'User', 'Nice'].map((key) => valuesIn(system, agentUnit, key))).toEqual([
    [`${program.node} ${mainFile} agent start --data-dir=/srv/agent --label a=b ${users.join(' ')}`],
    [],
    [],
    ['5'],
  ]);
});

test.each([
  '/usr/local/bin/my-agent',
  "/bin/sh -c 'orion agent start --data-dir /srv/agent -v'",
  '/usr/bin/orion agent start --data-dir ${DIR}',
])('a unit that runs `%s` is not converted', async (line) => {
  const system = await fakeSystem();
  put(unitPath(agentUnit, system), `[Service]\nExecStart=${line}\n`);
  expect(() => installedDaemons(system)).toThrow(/change its ExecStart/);
});

test("an administrator's command does not become root's without their consent", async () => {
  const system = await fakeSystem();
  put(unitPath(agentUnit, system), `${editedUnit}ExecStartPre=+/usr/bin/mount /srv\n`);
  assertConvertible(agentUnit, system);
  put(unitPath(agentUnit, system), `${editedUnit}ExecStartPre=-/srv/prepare.sh\n`);
  expect(() => assertConvertible(agentUnit, system)).toThrow('ExecStartPre=-/srv/prepare.sh');
});

test('services of another user are not handed to orion silently', async () => {
  const system = await fakeSystem();
  put(unitPath(agentUnit, system), editedUnit.replace('User=orion', 'User=pi'));
  expect(() => assertConvertible(agentUnit, system)).toThrow('services run as pi');
});

test('a drop-in of an earlier installation does not start a root agent without --run-as', async () => {
  const system = await fakeSystem();
  put(
    unitPath(`${agentUnit}.d/old.conf`, system),
    '[Service]\nExecStart=\nExecStart=/usr/bin/orion agent start\n',
  );
  for (const [name, text] of unitsOf(daemonsOf(machine, '/var/lib/orion'), program))
    writeUnit(name, text, system);
  expect(valuesIn(system, agentUnit, 'ExecStart')).toEqual([expect.stringContaining('--run-as orion')]);
});

test('a program in a home directory is copied with npm and its packages, and the copy runs', async () => {
  const system = await fakeSystem();
  const node = join(system.root, 'home/nvm/bin/node');
  put(node, `#!/bin/sh\nexec "${process.execPath}" "$@"\n`, 0o700);
  put(join(dirname(node), '../lib/node_modules/npm/bin/npm-cli.js'), '', 0o777);
  put(join(system.root, 'opt/orion/README.md'), "an administrator's clone");
  const target = join(system.root, 'usr/local/lib/orion');
  const copy = forServices({ node, mainFile }, system);
  expect(copy).toEqual({ node: join(target, 'node'), mainFile: join(target, 'dist/src/main.js') });
  const modes = ['node', 'npm'].map((name) => fs.statSync(join(target, name)).mode & 0o722);
  expect(modes).toEqual([0o700, 0o700]);
  const { stdout, stderr } = spawnSync(copy.node, [copy.mainFile, 'get', '--help'], { encoding: 'utf8' });
  expect([stdout.split('\n')[0], stderr]).toEqual([expect.stringMatching(/\S/), '']);
  const needed = JSON.parse(fs.readFileSync(join(projectRoot, 'package.json'), 'utf8')) as {
    dependencies: object;
    files: string[];
  };
  const built = needed.files.filter((path) => path.startsWith('dist/'));
  expect(built.filter((path) => !fs.existsSync(join(target, path)))).toEqual([]);
  const missing = Object.keys(needed.dependencies).filter(
    (name) => !fs.existsSync(join(target, 'node_modules', name)),
  );
  expect([missing, fs.existsSync(join(target, 'node_modules/vitest'))]).toEqual([[], false]);
  // A directory that orion did not create is never replaced.
  fs.rmSync(join(target, 'copied-by-orion'));
  expect(() => forServices({ node, mainFile }, system)).toThrow(/no place for a copy/);
});

test('units wait for the mounts of their data, and need none of them', () => {
  const units = unitsOf(daemonsOf(machine, '/mnt/my-ssd/orion'), program);
  expect(units.get(agentUnit)).toContain(String.raw` mnt-my\x2dssd-orion-agent-volumes.mount`);
  expect(units.get(peerUnit)).toContain(String.raw`After=mnt.mount mnt-my\x2dssd.mount`);
  expect([...units.values()].join('\n')).not.toMatch(/^(Requires|BindsTo|Requisite).*(mount|Mounts)/m);
  expect(afterMountsOf(['/v'], new Set(['/v/db/data/my photos', '/var']))).toContain(
    'After=v.mount v-db-data-my\\x20photos.mount\n',
  );
});

test('the unit of the replicas keeps neither the type nor the command of an earlier one', async () => {
  const system = await fakeSystem();
  const unit = 'orion-replicas.service';
  put(unitPath(agentUnit, system), editedUnit);
  put(unitPath(unit, system), '[Service]\nType=notify\nExecStart=/bin/sleep infinity\n');
  put(`${unitPath(unit, system)}.d/own.conf`, '[Service]\nExecStart=\nExecStart=/bin/sleep 1d\n');
  upgrade(system);
  expect([valuesIn(system, unit, 'Type'), valuesIn(system, unit, 'ExecStart')]).toEqual([['oneshot'], []]);
});
