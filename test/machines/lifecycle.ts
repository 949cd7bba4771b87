// Compose's lifecycle during a reboot, in which systemd also stops the engine, its containers and its DNS server.

import assert from 'node:assert/strict';
import { until } from '../e2e/until.ts';
import { first, rebootDatabaseMachine, second, untilThreeVote } from './fleet.ts';

const untilLogged = (file: string, lines: number): Promise<readonly string[]> =>
  until(`${file} has logged ${lines} lines`, async () => {
    const logged = (await second.root(`cat /home/tester/notes/log/${file}`)).split('\n');
    return logged.length >= lines && logged;
  });

export async function assertLifecycleInReboot(): Promise<void> {
  await second.type(
    'cp -R /share/shapes/notes ~; cd ~/notes; mkdir log; orion start compose.yaml --no-protect --timeout 10m',
  );
  await untilLogged('worker', 1);
  await untilLogged('once', 1);
  await rebootDatabaseMachine();
  assert.deepEqual(await untilLogged('worker', 3), ['start', 'stop: saved', 'start']);
  await untilThreeVote();
  assert.match(await first.type('orion get service notes-once'), /completed/);
  assert.deepEqual(await untilLogged('once', 1), ['ran']);
  await first.type('orion delete app notes --yes');
}
