// The real binary in a terminal of 80 by 24: its help, its progress, and the hints of `orion backup`.

import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { orion } from '../cli/terminal.ts';
import { Cluster } from './cluster.ts';
import { mainFile } from './program.ts';
import { canDraw, Pane } from './tmux.ts';

let cluster: Cluster;
beforeAll(async () => {
  cluster = await Cluster.start({ peers: 1, agents: 1 });
  await cluster.atHighestLevel();
});
afterAll(() => cluster.stop());

const env = (): Record<string, string> => ({ ORION_PEERS: cluster.peerUrls().join(',') });

function type(args: string): Pane {
  const command = `echo typed; ${process.execPath} ${mainFile} ${args}; echo status $?; exec cat`;
  const pane = new Pane({ command, env: env() });
  onTestFinished(() => pane.stop());
  return pane;
}

const rowsOf = (pane: Pane): readonly string[] => pane.text().trimEnd().split('\n');

/** Writes the manifest of an app whose services become ready once the file `gate` exists. */
function writeApp(name: string, members: readonly string[]): Record<'file' | 'gate', string> {
  const [file, gate] = [join(cluster.directory, `${name}.json`), join(cluster.directory, `${name}.gate`)];
  const health = { ready: { command: ['test', '-e', gate] as [string, ...string[]], everySeconds: 1 } };
  const services = members.map((one) => ({
    name: `${name}-${one}`,
    script: 'setInterval(() => {}, 1e6);',
    health,
  }));
  writeFileSync(file, JSON.stringify(cluster.manifest(name, services)));
  return { file, gate };
}

describe.skipIf(!canDraw)('in tmux', () => {
  test('the help fits the screen, and a pipe gets all of it', async () => {
    const pane = type('--help | grep -c "orion queue push"');
    await pane.shows('status 0');
    const short = type('--help; read line');
    await short.shows('federation, shell');
    expect(rowsOf(short)[0]).toBe('typed');
    expect(short.text()).toMatch(/orion status[^]*orion help TOPIC/);
  });

  test('three services start in one line, which gives way to their results', async () => {
    const { file, gate } = writeApp('shop', ['web', 'db', 'cache']);
    const pane = type(`apply -f ${file}`);
    await pane.shows(/waiting for its health check.* \(and 2 more\)$/);
    const steps = (): readonly string[] => rowsOf(pane).filter((row) => /^service\/\S+: /.test(row));
    await cluster.until('one step is shown', () => steps().length === 1);
    expect(await orion(['status'], env())).toMatchObject({ exitCode: 0 });
    writeFileSync(gate, '');
    await pane.shows('status 0');
    expect(steps()).toEqual([]);
    expect(rowsOf(pane).filter((row) => row.includes('complete'))).toHaveLength(3);
  });
});

test('backup says what it has not saved, and names the command for the app that its file is named after', async () => {
  const { file, gate } = writeApp('photos', ['web']);
  writeFileSync(gate, '');
  expect(await orion(['apply', '-f', file], env())).toMatchObject({ exitCode: 0 });
  const backUp = (name: string) => orion(['backup', join(cluster.directory, name)], env());

  const typed = async (name: string): Promise<string> =>
    (
      await orion(
        ['backup', join(cluster.directory, name)],
        { ...env(), NO_COLOR: '1' },
        {},
        { isTerminal: true },
      )
    ).stderr;
  expect(await typed('home.backup')).toMatch(
    /^Saved: .*state.*\nNot saved: .*volumes.*\n.*orion volume backup APP\n$/,
  );
  for (const name of ['photos.tar', 'photos-web'])
    expect(await typed(name)).toMatch(/\nwarning: .*\n +orion volume backup app\/photos\n$/);
  // Cron mails whatever a job writes to standard error.
  for (const name of ['nightly.backup', 'photos.backup']) {
    const { exitCode, stdout, stderr } = await backUp(name);
    expect([exitCode, existsSync(join(cluster.directory, name)), stderr]).toEqual([0, true, '']);
    expect(stdout).toMatch(/^\S+: cluster e2e at index .*\n$/);
  }
  const bare = spawnSync(process.execPath, [mainFile, 'backup', 'photos-web', '--force'], {
    cwd: cluster.directory,
    env: env(),
    encoding: 'utf8',
  });
  expect(bare.stderr).toContain('orion volume backup app/photos');
  mkdirSync(join(cluster.directory, 'photos'));
  expect(await backUp('photos')).toMatchObject({
    exitCode: 2,
    stderr: expect.stringMatching(/already exists[^]*orion volume backup app\/photos/),
  });
});
