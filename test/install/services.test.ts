// What is installed for systemd: seen through a system that only writes down what it is asked to do.

import { spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { agentArguments, type Box, peerArguments } from '../../src/install/box.ts';
import { forServices } from '../../src/install/program.ts';
import { assertUsable, Services } from '../../src/install/services.ts';
import type { System } from '../../src/install/system.ts';
import { unitsOf } from '../../src/install/units.ts';
import { mainFile, projectRoot } from '../e2e/program.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

const box: Box = {
  role: 'member',
  name: 'pi-2',
  cluster: 'home',
  peers: ['https://10.0.0.2:6060', 'https://10.0.0.1:6060'],
};
const canVerify = spawnSync('systemd-analyze', ['--version']).status === 0;

/** The arguments of `orion` in a unit, with its variables filled in. */
function argumentsIn(text = ''): readonly string[] {
  const [, , ...words] = /^ExecStart=(.*)$/m.exec(text)?.[1]?.split(' ') ?? [];
  const variables: Readonly<Record<string, string>> = {
    ORION_ID: box.name,
    ORION_PEERS: box.peers.join(','),
  };
  return words.map((word) => word.replace(/\$\{(\w+)\}/, (_, name: string) => variables[name] ?? ''));
}

test.each(['/var/lib/orion', '/mnt/ssd/orion'])(
  'units start what a terminal would, with data in %s',
  async (folder) => {
    const copy = join(await tempDirectory(), 'copy'); // needed where this folder's name has a space
    const program = forServices({ node: process.execPath, mainFile }, copy);
    const units = unitsOf(box, { folder, program, systemd: 252 });
    expect(argumentsIn(units.get('orion-peer.service'))).toEqual(peerArguments(box, folder));
    expect(argumentsIn(units.get('orion-agent.service'))).toEqual(agentArguments(box, folder));
    const all = [...units.values()].join('\n');
    expect(all).not.toMatch(/insecure|\/etc\/orion|\/opt\/orion/);
    expect(all.includes('StateDirectory=orion/peer')).toBe(folder === '/var/lib/orion');
    expect(all.includes('ReadWritePaths=/mnt/ssd/orion/peer')).toBe(folder !== '/var/lib/orion');
    const directory = await tempDirectory();
    for (const [name, text] of units) writeFileSync(join(directory, name), text);
    if (!canVerify) return;
    const paths = [...units.keys()].map((name) => join(directory, name));
    const { stderr } = spawnSync('systemd-analyze', ['verify', '--recursive-errors=no', ...paths], {
      encoding: 'utf8',
    });
    expect(stderr).toBe('');
  },
);

test('services get a user, their data and a start at boot; the box of an agent has no peer', async () => {
  const root = await tempDirectory();
  mkdirSync(join(root, 'etc/systemd/system'), { recursive: true });
  mkdirSync(join(root, 'opt'));
  const done: string[] = [];
  const system: System = {
    root,
    isRoot: true,
    hasSystemd: true,
    run: (...words) => {
      done.push(words.join(' '));
      if (words[0] === 'id') throw new Error('no such user');
      return words[1] === '--version' ? 'systemd 255 (255.4-1)' : '';
    },
    asRoot: () => 1,
  };
  const services = new Services({ folder: '/var/lib/orion', mainFile, system });
  await services.start({ ...box, role: 'agent' });
  expect(done).toEqual([
    'id -u orion',
    'useradd --system --user-group --home-dir /var/lib/orion --shell /usr/sbin/nologin orion',
    'chown -R orion:orion /var/lib/orion/peer /var/lib/orion/agent',
    'systemctl --version',
    'systemctl daemon-reload',
    'systemctl enable orion-agent.service',
    'systemctl restart orion-agent.service',
  ]);
  const folder = join(root, 'etc/systemd/system');
  expect(readdirSync(folder)).toEqual(['orion-agent.service', 'orion-shutdown.service']);
  expect(readFileSync(join(folder, 'orion-agent.service'), 'utf8')).toContain('\nDelegateSubgroup=agent\n');
  done.length = 0;
  await services.remove();
  expect([done, readdirSync(folder), readdirSync(join(root, 'opt'))]).toEqual([
    ['systemctl disable --now orion-agent.service', 'systemctl daemon-reload'],
    [],
    [],
  ]);
  expect(() => assertUsable('/home/ann/orion')).toThrow(/outside of homes/);
});

test('a program that only its owner can read is copied with its packages, and the copy runs', async () => {
  const home = await tempDirectory();
  const target = join(await tempDirectory(), 'orion');
  const node = join(home, 'node');
  writeFileSync(node, `#!/bin/sh\nexec "${process.execPath}" "$@"\n`);
  chmodSync(node, 0o755);
  chmodSync(home, 0o700);
  const copy = forServices({ node, mainFile }, target);
  expect(copy).toEqual({ node: join(target, 'node'), mainFile: join(target, 'dist/src/main.js') });
  const { stdout, stderr } = spawnSync(copy.node, [copy.mainFile, 'get', '--help'], { encoding: 'utf8' });
  expect([stdout.split('\n')[0], stderr]).toEqual([expect.stringMatching(/\S/), '']);
  const needed = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8')) as {
    dependencies: object;
  };
  const missing = Object.keys(needed.dependencies).filter(
    (name) => !existsSync(join(target, 'node_modules', name)),
  );
  expect([missing, existsSync(join(target, 'node_modules/vitest'))]).toEqual([[], false]);
  // A folder that somebody else has made stays.
  const other = await tempDirectory();
  expect(() => forServices({ node, mainFile }, other)).toThrow(/is there already/);
});
