// Real plugin processes over a real state, with a clock that the test advances.

import { existsSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { expect, onTestFinished, test } from 'vitest';
import { pluginLimits } from '../../src/features/plugins/limits.ts';
import { Plugins } from '../../src/features/plugins/plugins.ts';
import type { CommandBody } from '../../src/model/command.ts';
import type { Plugin } from '../../src/model/objects.ts';
import { pluginsSchema } from '../../src/platform/config/plugins.ts';
import { until } from '../e2e/until.ts';
import { Lab, seen } from '../state/lab.ts';
import { ManualClock } from '../transport/manual-clock.ts';

/** A leader with the plugin `p`, or without plugins. */
class Leader {
  readonly lab: Lab;
  readonly clock = new ManualClock();
  readonly plugins: Plugins;
  /** Standard error of the plugin. */
  readonly lines: string[] = [];
  readonly failures: { readonly reason: string; readonly waitMs: number | undefined }[] = [];

  constructor(config: object | undefined, lab = new Lab()) {
    this.lab = lab;
    this.plugins = new Plugins({
      configs: pluginsSchema.parse(config && [{ name: 'p', ...config }]),
      cluster: 'home',
      peer: 'pi-1',
      directory: tmpdir(),
      view: lab.state,
      lookUp: (_kind, name) => lab.state.settings.get(name)?.spec.data,
      propose: async (_term, body) => this.run(body),
      serve: async () => ({ status: 200, body: 'x'.repeat(1_000_000) }),
      clock: this.clock,
      log: ({ line, reason, waitMs }: { line?: string; reason?: string; waitMs?: number }) => {
        if (line !== undefined) this.lines.push(line);
        if (reason !== undefined) this.failures.push({ reason, waitMs });
      },
    });
    this.plugins.start(lab.term);
    onTestFinished(() => this.plugins.close());
  }

  get status(): Plugin['status'] | undefined {
    return this.lab.state.table('plugin').get('p')?.status;
  }

  run(body: CommandBody): void {
    this.plugins.onChanges(this.lab.entry(body).changes);
  }

  record(...reasons: readonly string[]): void {
    for (const reason of reasons)
      this.run({ kind: 'event.record', fence: this.lab.fence, events: [seen({ reason })] });
  }

  /** Ticks until `holds`; each tick takes `stepMs`. */
  async until(holds: () => boolean, stepMs = 0): Promise<void> {
    await until(holds.toString(), () => {
      if (holds()) return true;
      this.clock.advance(stepMs);
      this.plugins.tick();
      return false;
    });
  }
}

const shell = (script: string): object => ({ command: ['sh', '-c', script] });

/** Logs the reason of each event, and then runs `script`. */
const reader = (script = 'ack()'): object => ({
  acknowledges: true,
  command: [
    process.execPath,
    '-e',
    `readline.createInterface({ input: process.stdin }).on('line', (line) => {
      const { id, event: { reason } } = JSON.parse(line);
      const ack = () => console.log(JSON.stringify({ type: 'ack', id }));
      console.error(reason);
      ${script}
    })`,
  ],
});

const isAlive = (pid = ''): boolean =>
  existsSync(`/proc/${pid}`) && !readFileSync(`/proc/${pid}/stat`, 'utf8').includes(') Z');

test('a plugin gets the selected events since its first start, in order, and a recurring one again', async () => {
  const earlier = new Leader(undefined);
  earlier.record('Old');
  const events = ['Old', 'A', 'B'].map((reason) => ({ reason }));
  const leader = new Leader({ ...reader(), events }, earlier.lab);
  leader.record('B', 'Other', 'A');
  await leader.until(() => leader.lines.length >= 2);
  leader.record('B');
  await leader.until(() => leader.lines.length >= 3);
  expect(leader.lines).toEqual(['B', 'A', 'B']);
});

test.each([true, false])(
  'a backlog above the window arrives whole (acknowledges: %s)',
  async (acknowledges) => {
    const leader = new Leader({ ...reader(acknowledges ? 'ack()' : ''), acknowledges });
    const reasons = Array.from({ length: 90 }, (_, at) => `R${at}`);
    leader.run({
      kind: 'event.record',
      fence: leader.lab.fence,
      events: reasons.map((reason) => seen({ reason })),
    });
    await leader.until(() => leader.lines.length >= reasons.length);
    expect(leader.lines.toSorted()).toEqual(reasons.toSorted());
  },
);

test('unacknowledged events come again: after a crash, and after a leader that lacks the plugin', async () => {
  const first = new Leader(reader("reason === 'B' ? process.exit(3) : ack()"));
  first.record('A', 'B');
  await first.until(() => first.failures.length === 1);
  first.clock.advance(pluginLimits.restartMs);
  await first.until(() => first.failures.length === 2);
  expect(first.lines).toEqual(['A', 'B', 'B']);
  expect(first.failures.map(({ waitMs }) => waitMs)).toEqual([1_000, 2_000]);
  expect(first.status).toMatchObject({ state: 'failing', message: 'it exited with code 3' });

  const second = new Leader(undefined, first.lab);
  expect(second.status?.state).toBe('missing');
  second.record('C');
  const third = new Leader(reader(), first.lab);
  await third.until(() => third.lines.includes('C'));
  expect(third.lines).toEqual(['B', 'C']);
  expect([...first.lab.state.events.values()].map(({ spec }) => spec.reason)).toEqual(
    expect.arrayContaining(['PluginFailing', 'PluginMissing', 'PluginRecovered']),
  );
});

test('a plugin that never acknowledges gets one window and is restarted; a deletion skips its backlog', async () => {
  const leader = new Leader(reader(''));
  leader.record(...Array.from({ length: 90 }, (_, at) => `R${at}`));
  await leader.until(() => leader.lines.length >= pluginLimits.unacknowledgedMax);
  leader.clock.advance(pluginLimits.stallMs);
  await leader.until(() => leader.failures.length > 0);
  expect(leader.lines.splice(0)).toHaveLength(pluginLimits.unacknowledgedMax);
  leader.run({ kind: 'plugin.delete', name: 'p' });
  await leader.until(() => leader.status !== undefined, 1_000);
  leader.record('New');
  await leader.until(() => leader.lines.length > 0);
  expect(leader.lines).toEqual(['New']);
});

test.each([
  [{ command: ['./no-such-plugin'] }, /cannot be started.*ENOENT/],
  [{ command: [''] }, /cannot be empty/],
  [shell('yes'), /not JSON/],
  [shell('cat /dev/zero'), /a line of more than/],
  [shell(`yes '{"type":"request","method":"GET","path":"/ws"}'`), /invalid message: path:/],
  [shell(`echo '{"type":"error","message":"no disk"}'`), /^no disk$/],
  [shell('kill -KILL $$'), /killed by SIGKILL/],
  [shell(`yes '{"type":"request","id":"1","method":"GET","path":"/api/nodes"}'`), /did not read or answer/],
])('%j fails with its reason', async (config, reason) => {
  const leader = new Leader(config);
  await leader.until(() => leader.failures.length > 0, 10_000);
  expect(leader.failures[0]?.reason).toMatch(reason);
});

test('a new leader alone does not count as a recovery', async () => {
  const first = new Leader(shell('exit 1'));
  await first.until(() => first.status?.state === 'failing', 1_000);
  expect(new Leader(shell('exit 1'), first.lab).status?.state).toBe('failing');
});

test('the log keeps a bounded part of standard error', async () => {
  const leader = new Leader(shell('seq 20000 >&2'));
  await leader.until(() => leader.failures.length > 0);
  expect(leader.lines).toHaveLength(pluginLimits.logLinesPerMinute);
});

test('a leader that steps down ends the plugin and its children, even if they ignore SIGTERM', async () => {
  const leader = new Leader(shell('trap "" TERM; sleep 600 & echo $! >&2; wait'));
  await leader.until(() => leader.lines.length > 0);
  expect(isAlive(leader.lines[0])).toBe(true);
  leader.plugins.stop();
  await leader.until(() => !isAlive(leader.lines[0]));
  expect(leader.failures).toEqual([]);
});

test("a plugin waits for its settings, restarts when they change, and lacks the peer's variables", async () => {
  const leader = new Leader({
    ...shell('echo "$A $ORION_PLUGIN$VITEST" >&2; cat'),
    env: { A: '${settings.a}' },
  });
  await leader.until(() => leader.failures.length > 0);
  for (const data of ['one', 'two']) {
    leader.run({ kind: 'setting.put', name: 'a', data });
    await leader.until(() => leader.lines.includes(`${data} p`));
  }
  expect(leader.failures).toMatchObject([{ reason: 'there is no setting "a": orion setting set a' }]);
  await leader.until(() => leader.status?.state === 'failing', 1_000);
  await leader.until(() => leader.status?.state === 'running', 5_000);
});

test('an idle plugin writes nothing', async () => {
  const leader = new Leader(shell('cat'));
  const { appliedIndex } = leader.lab.state;
  await leader.until(() => leader.clock.monotonicMs() > 200_000, 50_000);
  expect(leader.lab.state.appliedIndex).toBe(appliedIndex);
  expect(leader.status?.state).toBe('running');
});

test('the scheduler waits for a silent plugin once, and not again', async () => {
  const { plugins, clock } = new Leader({ ...shell('sleep 600'), scheduling: true });
  const question = {
    workload: {
      kind: 'Service' as const,
      name: 'web',
      labels: {},
      replicas: 1,
      resources: { cpu: 0, memory: 0 },
    },
    nodes: [],
  };
  plugins.tick();
  const first = plugins.score('p', question);
  clock.advance(pluginLimits.scoreSeconds * 1_000);
  plugins.tick();
  await expect(first).rejects.toThrow('did not answer in time');
  await expect(plugins.score('p', question)).rejects.toThrow('did not answer in time');
  await expect(plugins.score('other', question)).rejects.toThrow('no such plugin runs on pi-1');
});
