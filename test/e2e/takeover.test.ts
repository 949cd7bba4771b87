// `orion cluster takeover` on the second of two machines that run with `--foreground`.

import { randomInt } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readSigners } from '../../agent/session/signers-file.ts';
import { stopAgent } from '../../agent/stopping.ts';
import { orion as runCli } from '../cli/terminal.ts';
import { currentBuild } from '../released/build.ts';
import { accessTo, clientFor, eventually, invitationIn, Machine, orionOf } from '../released/installed.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { mainFile } from './program.ts';
import { canDraw, Pane } from './tmux.ts';
import { until } from './until.ts';

/** The app has started once on the first, and the second has a copy. */
async function twoMachines() {
  const root = await tempDirectory();
  const orion = (...args: string[]): Promise<string> => orionOf(currentBuild, root, ...args);
  const network = `127.86.${randomInt(256)}`;
  const first = new Machine({ root, id: 'first', address: `${network}.1:16060` });
  const second = new Machine({ root, id: 'second', address: `${network}.2:16060` });
  const powerOff = async (machine: Machine): Promise<void> => {
    await stopAgent(join(machine.directory, 'agent'), { services: true });
    await machine.stop();
  };
  for (const machine of [first, second]) onTestFinished(() => powerOff(machine));
  const takeover = (...args: string[]): Promise<string> =>
    orion('cluster', 'takeover', '--data-dir', second.directory, ...args);

  const joining = ['join', invitationIn(await first.start(currentBuild, ['init']))];
  const script = 'echo start >> "$ORION_VOLUME_DIARY/starts"; exec sleep 9999';
  const service = {
    name: 'diary',
    runtime: 'command',
    command: ['sh', '-c', script],
    mounts: [{ volume: 'diary' }, { volume: 'diary-pages' }],
  };
  const spec = {
    volumes: ['diary', 'diary-pages'].map((name) => ({ name, backup: 'off' })),
    services: [service],
  };
  writeFileSync(
    join(root, 'diary.yaml'),
    JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'diary' }, spec }),
  );
  const startsOn = ({ directory }: Machine): string => {
    const file = join(directory, 'agent/volumes/diary/data/starts');
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  };
  await orion('apply', '-f', 'diary.yaml');
  await until('the app has written', () => startsOn(first) === 'start\n');
  await second.start(currentBuild, joining);
  const client = clientFor(accessTo(root, [first, second]));
  await until(
    'the second has a copy',
    async () => (await client.get('volumes', 'diary')).status.copies?.length === 1,
  );
  return { root, orion, first, second, powerOff, takeover, joining, startsOn, client };
}

test('the second of two machines takes over, also after an interruption, and the app continues from its copy', async () => {
  const { root, orion, first, second, powerOff, takeover, joining, startsOn, client } = await twoMachines();
  await expect(takeover('--yes')).rejects.toThrow('has a leader');
  const { token } = JSON.parse(await orion('token', 'create', '--role', 'readonly', '-o', 'json')) as {
    token: string;
  };
  const untilStatus = (machine: Machine, exitCode: number, text: RegExp): Promise<unknown> =>
    eventually(`the status on ${machine.id} is ${text.source}`, async () => {
      const outcome = await runCli(['status', '--peers', machine.api], { HOME: root, ORION_TOKEN: token });
      return outcome.exitCode === exitCode && text.test(outcome.stdout);
    });
  await untilStatus(second, 0, /all is well \(2 machines, 1 app\)/);

  await powerOff(first);
  await untilStatus(second, 1, /1 problem[^]*no leader, because first does not respond/);
  await expect(takeover('--verbose')).rejects.toMatchObject({
    stdout: expect.stringMatching(/volume\/diary continues from a copy that is .* old[^]*KEEPS WRITING/),
    stderr: expect.stringContaining('assumes that first is turned off'),
  });

  if (canDraw) {
    const command = `${process.execPath} ${mainFile} cluster takeover --verbose --data-dir ${second.directory}`;
    const pane = new Pane({ command, env: { HOME: root }, width: 200 });
    onTestFinished(() => pane.stop());
    await pane.shows('assumes that');
    expect(pane.text()).toContain('volume diary pages continues from a copy');
    pane.keys('n', 'Enter');
  }

  await second.stop();
  await expect(takeover('--yes')).rejects.toThrow('start it as before, and repeat this command');
  await second.start(currentBuild, joining);
  await expect(takeover()).rejects.toThrow('pass --yes');
  expect(await takeover('--yes')).toContain('2 volumes failed over to second');
  await until('the app continues', () => startsOn(second) === 'start\nstart\n');
  expect(await takeover()).toContain('there is nothing to do');
  expect(await orion('cluster', 'status')).toContain('first was lost in a takeover');
  await untilStatus(second, 1, /1 problem[^]*orion node remove first --force/);

  // The first returns with the command that has always started it, and rejoins without a stop.
  expect(await first.start(currentBuild, ['init'])).toContain('has given way, because second');
  await untilStatus(first, 1, /1 problem[^]*first has given way to a takeover/);
  const rejoin = (token: string): Promise<string> =>
    orion('cluster', 'join', token, '--foreground', '--data-dir', first.directory);
  await expect(rejoin(joining[1] ?? '')).rejects.toThrow('has not rejoined');
  await rejoin((await client.invite({ role: 'peer' })).token);
  await until(
    'the first has a copy',
    async () => (await client.get('volumes', 'diary')).status.copies?.[0]?.node === 'first',
  );
  const { entries } = await client.volume('diary').history();
  expect(entries).toContainEqual(expect.objectContaining({ node: 'first', reason: 'failover' }));
  expect(startsOn(first)).toBe('');

  // The token with which the second is started is used up.
  await powerOff(second);
  await orion('cluster', 'takeover', '--yes', '--data-dir', first.directory);
  expect(await second.start(currentBuild, joining)).toContain('has given way, because first');
});

test('a takeover on the old disk of a removed peer stops no app of a machine that boots', async () => {
  const { orion, first, second, powerOff, takeover, joining, startsOn } = await twoMachines();
  await powerOff(second);
  await orion('cluster', 'remove', 'second', '--yes');
  await until(
    'the agent knows of the removal',
    () => readSigners(join(first.directory, 'agent'))?.removedDisks.length === 1,
  );
  await powerOff(first);
  await expect(takeover('--yes')).rejects.toThrow('start it as before');
  await second.start(currentBuild, joining);
  expect(await takeover('--yes')).toContain('2 volumes failed over to second');

  await first.start(currentBuild, ['init']);
  await until('the app starts on its own data', () => startsOn(first) === 'start\nstart\n');
  expect(existsSync(join(first.directory, 'agent/takeover.json'))).toBe(false);
});
