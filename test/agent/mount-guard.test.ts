import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { MountGuard, mountProblem } from '../../agent/mounts/guard.ts';
import type { MountRules } from '../../src/model/services/container-schema.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { assigned, script } from './rig.ts';

const isRoot = process.getuid?.() === 0;
const canMount = isRoot && spawnSync('unshare', ['--mount', 'true']).status === 0;

/** A node with the permitted directory `srv`, which is itself a link, and the forbidden one `etc`. */
async function node(engine: 'root' | 'rootless' = 'rootless') {
  const root = fs.realpathSync(await tempDirectory());
  const at = (path: string): string => join(root, path);
  for (const directory of ['disk/app/data', 'etc/keys']) fs.mkdirSync(at(directory), { recursive: true });
  fs.symlinkSync('disk', at('srv'));
  fs.writeFileSync(at('socket'), '');
  if (isRoot && engine === 'rootless') fs.chownSync(at('socket'), 1, 1);
  const guard = new MountGuard('agent', at('pins'));
  const replica = (source: string, rules: Partial<MountRules> = {}): Assigned => ({
    ...assigned('web-0', { ...script(''), mounts: [{ source: at(source), target: '/data' }] }),
    mountRules: { directories: [at('srv')], ...rules },
  });
  const sourceOf = async (one: Assigned): Promise<string> =>
    (await guard.mountsOf(one, at('socket')))[0]?.source ?? '';
  return { at, guard, replica, sourceOf };
}

test('a mount may follow links within the permitted directories, and none that leads out', async () => {
  const { at, replica, sourceOf } = await node();
  fs.symlinkSync('data', at('srv/app/current'));
  fs.symlinkSync('../../etc', at('srv/app/out'));
  expect(await sourceOf(replica('srv/app/current'))).toBe(at('disk/app/data'));
  for (const source of ['srv/app/out', 'srv/app/out/keys'])
    await expect(sourceOf(replica(source))).rejects.toThrow(`link to ${at('etc')}`);
  expect(mountProblem(replica('srv/app/current'))).toBeUndefined();
  expect(mountProblem(replica('srv/app/out'))).toContain('symbolic link');
  const nested = { directories: [at('srv'), at('srv/app/out')] };
  await expect(sourceOf(replica('srv/app/out', nested))).rejects.toThrow('symbolic link');
  expect(await sourceOf(replica('etc'))).toBe(at('etc'));
  const { mountRules: _rules, ...unchecked } = replica('srv/app/out');
  expect(await sourceOf(unchecked)).toBe(at('srv/app/out'));
});

test('a link that a developer plants does not lead to a neighbour of their directory', async () => {
  const { at, replica, sourceOf } = await node();
  fs.mkdirSync(at('srv/vault'));
  fs.symlinkSync('../vault', at('srv/app/out'));
  const open = { directories: [at('srv/app')] };
  await expect(sourceOf(replica('srv/app/out', { open }))).rejects.toThrow(`link to ${at('disk/vault')}`);
  expect(await sourceOf(replica('srv/vault', { open }))).toBe(at('disk/vault'));
});

test('an inherited mount follows only links that are older than the rules', async () => {
  const { at, replica, sourceOf } = await node();
  fs.symlinkSync(at('etc'), at('srv/app/out'));
  const linkedMs = fs.lstatSync(at('srv/app/out')).ctimeMs;
  const since = (ms: number): Partial<MountRules> => ({
    inherited: { at: new Date(ms).toISOString(), sources: [at('srv/app/out')] },
  });
  expect(await sourceOf(replica('srv/app/out', since(linkedMs + 2)))).toBe(at('etc'));
  await expect(sourceOf(replica('srv/app/out/keys', since(linkedMs + 2)))).rejects.toThrow('symbolic link');
  await expect(sourceOf(replica('srv/app/out', since(linkedMs - 2)))).rejects.toThrow('symbolic link');
});

test.skipIf(!canMount)(
  'a link that appears after the check has no effect, and releasing leaves the data (needs root)',
  async () => {
    const { at, guard, replica, sourceOf } = await node('root');
    fs.writeFileSync(at('srv/app/data/row'), 'kept');
    const [directory, file] = [replica('srv/app/data'), replica('srv/app/data/row')];
    onTestFinished(() => guard.release(directory.assignmentId));
    const [pin, filePin] = [await sourceOf(directory), await sourceOf(file)];
    expect(await sourceOf(directory)).toBe(pin);
    fs.renameSync(at('srv/app/data'), at('srv/app/moved'));
    fs.symlinkSync(at('etc'), at('srv/app/data'));
    expect(fs.readdirSync(pin)).toEqual(['row']);
    expect(fs.readFileSync(filePin, 'utf8')).toBe('kept');
    await guard.release(directory.assignmentId);
    expect(fs.readdirSync(at('pins/agent'))).toEqual([]);
    expect(fs.readFileSync(at('srv/app/moved/row'), 'utf8')).toBe('kept');
  },
);

test.skipIf(!canMount)(
  'only with rshared does a mount in a pin reach the node, and it outlasts the pin (needs root)',
  async () => {
    const { at, guard, replica, sourceOf } = await node('root');
    const mount = (...args: string[]): unknown => execFileSync('mount', ['-t', 'tmpfs', '--mkdir', ...args]);
    mount('--make-shared', 'none', at('disk/app'));
    onTestFinished(() => void execFileSync('umount', ['--recursive', '--lazy', at('disk/app')]));
    const plain = replica('srv/app');
    const mounts = [{ source: at('srv/app'), target: '/data', propagation: 'rshared' as const }];
    const pins = {
      own: await sourceOf(plain),
      cloud: await sourceOf({ ...plain, workload: { ...plain.workload, mounts } }),
    };
    for (const [name, pin] of Object.entries(pins)) {
      mount('none', join(pin, name));
      fs.writeFileSync(join(pin, name, 'file'), '');
    }
    await guard.release(plain.assignmentId);
    expect(['own', 'cloud'].map((name) => fs.readdirSync(at(`srv/app/${name}`)))).toEqual([[], ['file']]);
  },
);
