// Switches this machine to another release, and back unless the leader confirms that it is healthy. It runs from the old release, in a
// unit of its own, so it depends on nothing that it replaces. Argument: the agent's directory.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { sleep } from '../../src/lib/until.ts';
import { switchMs } from '../../src/model/upgrade.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import { quickTool, runSync } from '../../src/platform/process/run.ts';
import { readWhole, writeWhole } from '../files.ts';
import { confirmationFile, switchFile, switchSchema } from './record.ts';

const pollMs = 500;

const directory = present(process.argv[2], "the agent's directory is the argument");
const record = present(readWhole(switchFile(directory), switchSchema), 'the agent has written the record');

/** systemd stays in this state for the two seconds before it starts a daemon again. */
function hasCrashed(unit: string): boolean {
  const state = runSync(['systemctl', 'show', '--value', '--property=SubState', unit], quickTool);
  return state.startsWith('auto-restart');
}

async function switchOver(): Promise<void> {
  const deadlineMs = performance.now() + switchMs;
  const installer = spawn(record.to.node, [record.to.mainFile, 'upgrade'], { stdio: 'inherit' });
  await once(installer, 'spawn');
  try {
    while (installer.exitCode !== 0 || readOr(confirmationFile(directory)) !== record.id) {
      if ((installer.signalCode ?? installer.exitCode ?? 0) !== 0)
        throw new Error('its installation failed (`journalctl -u orion-upgrade`)');
      const crashed = ['orion-peer', 'orion-agent'].find(hasCrashed);
      if (crashed !== undefined) throw new Error(`${crashed} crashed (\`journalctl -u ${crashed}\`)`);
      if (performance.now() > deadlineMs)
        throw new Error(`it was not healthy within ${switchMs / 60_000} minutes`);
      await sleep(pollMs);
    }
  } finally {
    if (installer.kill('SIGKILL')) await once(installer, 'exit');
  }
}

try {
  await switchOver();
} catch (error) {
  try {
    writeWhole(switchFile(directory), { ...record, failure: messageOf(error) });
  } finally {
    execFileSync(record.from.node, [record.from.mainFile, 'upgrade'], { stdio: 'inherit' });
  }
}
