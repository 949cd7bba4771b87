// The peer and the agent of a box in a terminal: here a small program takes the place of both.

import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { withPeerPaused } from '../../src/cli/install/peer-pause.ts';
import { thisSystem } from '../../src/cli/install/system.ts';
import { Terminal } from '../../src/cli/install/terminal.ts';
import { until } from '../e2e/until.ts';
import { tempDirectory } from '../storage/temp-directory.ts';

afterEach(() => {
  vi.useRealTimers();
  for (const signal of ['SIGINT', 'SIGTERM'] as const)
    process.off(signal, process.listeners(signal).at(-1) ?? (() => {}));
});

/** Writes 17 MiB and a line. Further lines wait for the file `go`: one that is written during the move may be lost. */
const talkative = `
import { existsSync, writeSync } from 'node:fs';
for (let i = 0; i < 17; i += 1) writeSync(1, ('x'.repeat(1023) + '\\n').repeat(1024));
let number = 0;
const write = () => writeSync(1, 'line ' + number++ + '\\n');
write();
setInterval(() => existsSync(new URL('go', import.meta.url)) && write(), 5);
process.on('message', () => process.exit(0));
`;

test('logs stay bounded while the box runs', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  const directory = await tempDirectory();
  const mainFile = join(directory, 'main.mjs');
  writeFileSync(mainFile, talkative);
  const terminal = new Terminal({ directory, mainFile, say: () => {} });
  await terminal.start({ role: 'agent', name: 'pi-1', cluster: 'home', peers: [] });
  const ended = terminal.untilInterrupted();
  const log = join(directory, 'logs', 'agent.log');
  const lines = (file: string): readonly string[] => readFileSync(file, 'utf8').match(/line \d+/g) ?? [];
  await until('its log is long', () => lines(log).length > 0);
  vi.advanceTimersByTime(10_000);
  expect(statSync(`${log}.1`).size).toBeGreaterThan(17 * 1024 ** 2);
  expect(statSync(log).size).toBeLessThan(1024 ** 2);
  writeFileSync(join(directory, 'go'), '');
  await until('it writes on', () => lines(log).length > 10);
  process.emit('SIGHUP');
  await ended;
  const all = [...lines(`${log}.1`), ...lines(log)];
  expect(all).toEqual(all.map((_, number) => `line ${number}`));
});

/** Notes its starts and stops. */
const punctual = `
import { appendFileSync } from 'node:fs';
const note = (event) => appendFileSync(new URL(process.argv[2] + '.events', import.meta.url), event + ' ');
note('start');
process.on('message', () => process.exit(note('stop')));
`;

test('another command pauses only the peer, even during the setup, and the peer starts again if that command fails', async () => {
  const directory = await tempDirectory();
  const mainFile = join(directory, 'main.mjs');
  writeFileSync(mainFile, punctual);
  const eventsOf = (id: string): string => {
    const file = join(directory, `${id}.events`);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  };
  const site = { directory, system: thisSystem, starts: true };
  const terminal = new Terminal({ directory, mainFile, say: () => {} });
  await terminal.start({ role: 'member', name: 'pi-2', cluster: 'home', peers: [] });
  const failing = withPeerPaused(site, () => Promise.reject(new Error(eventsOf('peer'))));
  await expect(failing).rejects.toThrow(/^start stop $/);
  await until('both run', () => eventsOf('peer') === 'start stop start ' && eventsOf('agent') === 'start ');
  expect(terminal.failure()).toBeUndefined();
  const ended = terminal.untilInterrupted();
  process.emit('SIGHUP');
  await ended;
  expect(await withPeerPaused(site, async () => 'done')).toEqual({ result: 'done', isSupervised: false });
});
