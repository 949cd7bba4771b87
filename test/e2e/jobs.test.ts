// Jobs in a cluster of real processes. `TICKS=200` makes the test of failures longer. Clocks jump only where libfaketime is installed.

import { existsSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { OrionClient, type Run } from '../../src/client/index.ts';
import { orion } from '../cli/terminal.ts';
import { TickLedger } from '../control/tick-ledger.ts';
import { journey } from '../journey.ts';
import { type Jobs, jobsText } from '../protocol/job-manifests.ts';
import { Cluster } from './cluster.ts';
import { killHard } from './leftovers.ts';
import { type Program, projectRoot } from './program.ts';

const ticks = Number(process.env['TICKS'] ?? 1);
const faketime = `/usr/lib/${machine()}-linux-gnu/faketime/libfaketimeMT.so.1`;

let cluster: Cluster;
let client: OrionClient;

beforeAll(async () => {
  cluster = await Cluster.create({ peers: 3, agents: 2 });
  for (const peer of existsSync(faketime) ? cluster.peers : []) {
    setClock(peer, '+0');
    peer.env = {
      LD_PRELOAD: faketime,
      FAKETIME_TIMESTAMP_FILE: clockOf(peer),
      FAKETIME_CACHE_DURATION: '1',
      FAKETIME_DONT_FAKE_MONOTONIC: '1',
    };
  }
  await cluster.startAll();
  await cluster.atHighestLevel();
  client = new OrionClient({ peers: cluster.peerUrls() });
});

afterAll(() => cluster.stop());

const clockOf = ({ id }: Program): string => join(cluster.directory, `${id}.clock`);

function setClock(peer: Program, offset: string): void {
  writeFileSync(`${clockOf(peer)}.new`, offset);
  renameSync(`${clockOf(peer)}.new`, clockOf(peer));
}

const apply = (jobs: Jobs) => client.apply(jobsText(jobs), { format: 'json', prune: true });

const reaches = (name: string, state: Run['status']['state']): Promise<Run> =>
  cluster.until(`${name} is ${state}`, async () => {
    const run = await client.get('runs', name);
    if (run.status.state !== state) throw new Error(JSON.stringify(run.status));
    return run;
  });

async function output(subject: string, follow = false): Promise<string[]> {
  const lines: string[] = [];
  for await (const { line } of client.logs(subject, { follow }))
    if (!line.startsWith('[orion]')) lines.push(line);
  return lines;
}

journey('jobs run on demand, and then on a schedule through faults', (step) => {
  step('examples/jobs runs from its source, and starts the job that follows it', async () => {
    const applied = await orion([
      'apply',
      '-f',
      join(projectRoot, 'examples/jobs/orion.yaml'),
      '--peers',
      cluster.peerUrls().join(','),
    ]);
    expect(applied.stdout).toContain('job/disk-report created');
    const { metadata } = await client.runJob('disk-report', { args: [cluster.directory] });
    expect((await output(`run/${metadata.name}`, true)).at(-1)).toContain(`MiB free in ${cluster.directory}`);
    expect((await reaches('announce-1', 'succeeded')).status.lastLines).toEqual(['The disk report is ready']);
    for (const job of ['announce', 'disk-report']) await client.delete('jobs', job);
  });

  step('runs fail and are cancelled, and their logs live as long as they do', async () => {
    await apply({ shell: { command: 'sh -c', keep: 2 } });
    await client.runJob('shell', { args: ['echo "$WORD"; exit 3'], env: { WORD: 'one' } });
    expect((await reaches('shell-1', 'failed')).status).toMatchObject({
      exitCode: 3,
      attempts: 1,
      lastLines: ['one'],
    });
    await client.runJob('shell', { args: ['echo two; sleep 600'] });
    await cluster.until('both have written', async () => (await output('job/shell')).join() === 'one,two');
    const printed = await orion(['logs', 'job/shell', '--peers', cluster.peerUrls().join(',')]);
    expect(printed.stdout).toMatch(/^shell-1\/0 \S+ one\nshell-2\/0 \S+ two\n$/);
    await client.cancelRun('shell-2');
    await reaches('shell-2', 'cancelled');
    await client.runJob('shell', { args: ['echo three'] });
    await reaches('shell-3', 'succeeded');
    await cluster.until(
      'the log of the cancelled run is gone, and that of the last failure stays',
      async () => (await output('job/shell')).join() === 'one,three',
    );
    await client.delete('jobs', 'shell');
    const directories = cluster.agents.map(({ dataDir }) => join(dataDir, 'logs/runs')).filter(existsSync);
    await cluster.until(
      'no log is left',
      () => directories.flatMap((directory) => readdirSync(directory)).length === 0,
    );
  });

  step(
    'every tick fires once or is reported as missed, through leader failures, pauses, clock jumps and power losses',
    async () => {
      const starts = join(cluster.directory, 'starts');
      const ledger = new TickLedger('tick');
      const { resourceVersion } = await apply({
        tick: {
          command: ['sh', '-c', `echo "$ORION_TICK" >> ${starts}`],
          schedule: '* * * * * *',
          overlap: 'allow',
        },
      });
      const end = new AbortController();
      const watching = (async () => {
        for await (const update of client.watch({
          kinds: ['Job', 'Run'],
          from: resourceVersion,
          signal: end.signal,
        })) {
          if (update.type === 'CHANGE')
            for (const { object } of update.changes) ledger.observe(object, Date.now());
        }
      })();
      onTestFinished(() => {
        end.abort();
        return watching;
      });
      const fromMs = await cluster.until('a tick fires', () => ledger.firstTick);
      const started = (): string[] => readFileSync(starts, 'utf8').trim().split('\n');
      /** A command starts for a tick after now, by a clock that is `aheadMs` ahead. */
      const goesOn = async (aheadMs = 0): Promise<void> => {
        const sinceMs = Date.now() + aheadMs;
        await cluster.until('the schedule goes on', () =>
          started()
            .map(Date.parse)
            .some((tick) => sinceMs < tick && tick <= Date.now() + aheadMs),
        );
      };
      const faults: readonly ((leader: Program) => Promise<void>)[] = [
        async (leader) => {
          await leader.kill();
          leader.start();
        },
        async (leader) => {
          leader.pause();
          await goesOn();
          leader.resume();
        },
        async () => {
          if (!existsSync(faketime)) return;
          for (const peer of cluster.peers) setClock(peer, '+1d');
          await goesOn(86_400_000);
          for (const peer of cluster.peers) setClock(peer, '+0');
        },
        async () => {
          await Promise.all([...cluster.peers, ...cluster.agents].map((program) => program.kill()));
          for (const pid of cluster.servicePids()) killHard(pid);
          await cluster.startAll();
        },
      ];
      let rounds = 0;
      for (; rounds === 0 || Date.now() < fromMs + ticks * 1_000; rounds += 1) {
        for (const fault of faults) {
          await fault(await cluster.leader());
          await goesOn();
        }
      }
      const toMs = Date.now();
      await cluster.until('the watch is current', () => ledger.hasFiredWithin(toMs, Date.now()));
      const { fired, missed, violations } = ledger.count(fromMs, toMs);
      process.stdout.write(`${rounds} round(s) of faults: ${fired} ticks fired, ${missed} missed\n`);
      expect(violations).toEqual([]);
      expect(started().filter((tick, at, all) => all.indexOf(tick) !== at)).toEqual([]);
    },
  );
});
