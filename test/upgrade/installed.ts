// Runs installed-main.ts with a network, processes and memory files of its own, so that it can use any port and leaves nothing behind.

import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { isInHistory, releasedCommits } from '../released/build.ts';
import type { UpgradeReport } from './run.ts';

const namespaces = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** The shell stays as the first process, which reaps orphans. */
const script =
  'ip link set lo up && mount -t tmpfs none /run && mount -t tmpfs none /dev/shm && "$@"; exit $?';
const isolated = (...command: readonly string[]): readonly string[] => [
  ...namespaces,
  'sh',
  '-c',
  script,
  'sh',
  ...command,
];

export async function runInstalledUpgrade(): Promise<Pick<UpgradeReport, 'passed' | 'failures' | 'skipped'>> {
  const skip = (why: string) => ({ passed: 0, failures: [], skipped: [`the upgrade from 0.2.0: ${why}`] });
  if (!isInHistory(releasedCommits['0.2.0']))
    return skip('the git history does not contain it (git fetch --unshallow)');
  if (spawnSync('unshare', isolated('true')).status !== 0) return skip('it needs root, unshare and ip');
  const program = fileURLToPath(new URL('installed-main.js', import.meta.url));
  const child = spawn('unshare', isolated(process.execPath, program), {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  const lines = (word: string): string[] =>
    output
      .split('\n')
      .filter((line) => line.startsWith(`${word}: `))
      .map((line) => `from 0.2.0: ${line.slice(word.length + 2)}`);
  const crash = code === 0 ? [] : [`the upgrade from 0.2.0 exited with status ${code}`];
  return {
    passed: lines('passed').length,
    failures: [...lines('failed'), ...crash],
    skipped: lines('skipped'),
  };
}
