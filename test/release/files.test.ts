// The release files of this machine's architecture, used as a user would.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { releaseInfoSchema } from '../../src/model/release.ts';
import { version } from '../../src/model/version.ts';
import { buildOf } from '../../src/platform/build.ts';
import { nodeVersion } from '../../src/tooling/release/downloads.ts';
import { formats } from '../../src/tooling/release/release.ts';
import { ArchivePeer } from '../agent/archive-peer.ts';
import { findProgram } from '../agent/containers/engine.ts';
import { agentProcess, assigned, forever, gateway, script, temporaryDirectory } from '../agent/rig.ts';
import { canMountTmpfs, mountTmpfs } from '../e2e/mounts.ts';
import { projectRoot } from '../e2e/program.ts';
import { until } from '../e2e/until.ts';
import { release, run, start } from './tools.ts';

const arch = process.arch === 'arm64' ? 'arm64' : 'x64';
let out: string;
let tarball: string;
let deb: string;
let runFile: string;

const at = (path: string): string => join(out, path);
const versionOf = (file: string, ...variables: string[]): Promise<string> =>
  run('env', '-i', ...variables, file, '--version');
const unpackedIn = (home: string): string[] => fs.readdirSync(join(home, '.cache/orion'));

describe.runIf(findProgram('dpkg-deb'))('a release', () => {
  beforeAll(async () => {
    out = fs.mkdtempSync(join(tmpdir(), 'orion-files-'));
    [tarball = '', deb = '', runFile = ''] = await release({ arch, only: formats, out });
    await run('tar', '-xzf', tarball, '-C', out);
  });
  afterAll(() => fs.rmSync(out, { recursive: true, force: true }));

  test('starts with its description, and has safe modes and nothing of the machine that made it', async () => {
    const entries = (await run('tar', '-tvzf', tarball)).split('\n');
    expect(entries[0]).toMatch(/ orion\/release\.json$/);
    expect(entries.filter((line) => !/^(-rw-r--r--|[d-]rwxr-xr-x) root\/root /.test(line))).toEqual([]);
    expect(entries.filter((line) => line.endsWith('.node'))).toEqual(
      Array(arch === 'x64' ? 3 : 2).fill(expect.stringContaining(`linux-${arch}/`)),
    );
    expect(
      entries.filter((line) => /orion\/(node_modules\/)?(vitest|typescript|\.?package-lock)/.test(line)),
    ).toEqual([]);
    await expect(run('grep', '-rlF', join(projectRoot, 'dist'), at('orion/dist'))).rejects.toMatchObject({
      code: 1,
    });
    const info = releaseInfoSchema.parse(JSON.parse(fs.readFileSync(at('orion/release.json'), 'utf8')));
    expect(info).toMatchObject({ build: buildOf(version), arch });
    expect(await versionOf(at('orion/bin/node'))).toBe(`v${info.node}`);
    expect(await versionOf(at('orion/bin/npm'), 'PATH=/nowhere', `HOME=${out}`)).toMatch(/^\d+\./);
  });

  test('hands its extension to an editor', async () => {
    fs.writeFileSync(at('code'), `#!/bin/sh\ncp "$2" ${at('installed.vsix')}\n`, { mode: 0o755 });
    await run(at('orion/bin/orion'), 'vscode', 'install', '--editor', at('code'));
    expect(fs.readFileSync(at('installed.vsix')).includes('extension/extension.cjs')).toBe(true);
  });

  test('as a .deb has the same files, and a link that runs them', async () => {
    await run('dpkg-deb', '-x', deb, at('deb'));
    await run('diff', '-r', at('orion'), at('deb/usr/lib/orion'));
    expect(await versionOf(at('deb/usr/bin/orion'))).toBe(version);
    await expect(run(at('deb/usr/bin/git-remote-orion'))).rejects.toThrow('git runs this program');
  });

  test('as a .run file leaves one copy after concurrent starts, and avoids a directory that others can write', async () => {
    const [home, shared] = [join(temporaryDirectory(), 'my home'), temporaryDirectory()];
    fs.chmodSync(shared, 0o777);
    const ask = (): Promise<string> => versionOf(runFile, `HOME=${home}`, `XDG_CACHE_HOME=${shared}`);
    expect(await Promise.all([ask(), ask()])).toEqual([version, version]);
    expect(unpackedIn(home)).toHaveLength(1);
    expect(fs.readdirSync(shared)).toEqual([]);
    const { mtimeMs } = fs.statSync(join(home, '.cache/orion'));
    await ask();
    expect(fs.statSync(join(home, '.cache/orion'))).toMatchObject({ mtimeMs });
  });

  test('as a truncated .run file unpacks nothing', async () => {
    const home = temporaryDirectory();
    fs.copyFileSync(runFile, at('short.run'));
    fs.truncateSync(at('short.run'), 1e6);
    await expect(versionOf(at('short.run'), `HOME=${home}`)).rejects.toThrow('is incomplete or damaged');
    expect(unpackedIn(home)).toEqual([]);
  });

  test.runIf(canMountTmpfs)('as a .run file leaves nothing on a full disk', async () => {
    const home = join(temporaryDirectory(), 'home');
    onTestFinished(mountTmpfs(home, 8));
    await expect(versionOf(runFile, `HOME=${home}`)).rejects.toThrow(/cannot unpack into .*free some space/);
    expect(unpackedIn(home)).toEqual([]);
  });

  test('rebuilds a service for its Node at the next start, but not because its directory has changed', async () => {
    const [leader, peer] = await Promise.all([gateway(), ArchivePeer.open()]);
    const dataDir = temporaryDirectory();
    const source = await peer.take({ 'main.js': forever });
    const { command: _command, ...rest } = script('');
    const build = `node --version | tee made >> ${at('builds')}`;
    leader.desire(assigned('a', { ...rest, path: '/', runtime: 'node', entry: 'main.js', source, build }));
    const first = agentProcess(leader, dataDir, [peer.url]);
    let { pid = 0 } = await leader.status('a', { state: 'running' });
    await first.kill();
    const builtFor = (): string => fs.readFileSync(`/proc/${pid}/cwd/made`, 'utf8').trim();

    await run('cp', '-al', at('orion'), at('moved'));
    for (const [index, release] of ['orion', 'moved'].entries()) {
      const record = `${fs.readlinkSync(`/proc/${pid}/cwd`)}.json`;
      fs.writeFileSync(
        record,
        JSON.stringify({ ...JSON.parse(fs.readFileSync(record, 'utf8')), isSynced: true }),
      );
      fs.utimesSync(record, 0, 0);
      const options = [`--peers=${leader.url},${peer.url}`, '--node-id=node-1', `--data-dir=${dataDir}`];
      const kill = start(at(`${release}/bin/orion`), 'agent', 'start', ...options);
      await until(
        'the agent marks the files of the adopted replica as used',
        () => fs.statSync(record).mtimeMs > 0,
      );
      expect(builtFor()).toBe(index === 0 ? process.version : `v${nodeVersion}`);
      process.kill(pid, 'SIGKILL');
      ({ pid = 0 } = await leader.status('a', { state: 'running', restarts: index + 1 }));
      expect(builtFor()).toBe(`v${nodeVersion}`);
      await kill();
    }
    expect(fs.readFileSync(at('builds'), 'utf8')).toBe(`${process.version}\nv${nodeVersion}\n`);
  });
});
