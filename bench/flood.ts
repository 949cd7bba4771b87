// One service logs as fast as it can, up to 100 MB/s, while others log occasionally. Measures the delay of their lines,
// the size of the node's logs, and the memory and longest stall of the agent.

import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { OrionClient } from '../src/client/index.ts';
import { present } from '../src/lib/assert.ts';
import { Cluster } from '../test/e2e/cluster.ts';
import { request } from '../test/e2e/http.ts';
import { median } from './median.ts';

const MiB = 1024 * 1024;
const megabytesPerSecond = 100;
const lookMs = 50;

/** Tells, in a file, the longest time for which its event loop stood still in each second. */
const lagRecorder = (file: string): string => `
const { monitorEventLoopDelay } = require('node:perf_hooks');
if (process.argv.includes('agent')) {
  const delay = monitorEventLoopDelay({ resolution: 5 });
  delay.enable();
  setInterval(() => {
    require('node:fs').appendFileSync(${JSON.stringify(file)}, Math.round(delay.max / 1e6) + '\\n');
    delay.reset();
  }, 1_000).unref();
}`;

/** Tells, in a file, how many bytes it has written. */
const flood = (file: string): string => `
import { appendFileSync } from 'node:fs';
const lines = Buffer.from(('x'.repeat(99) + '\\n').repeat(${megabytesPerSecond * 100}));
let due = performance.now();
let written = 0;
setInterval(() => appendFileSync(${JSON.stringify(file)}, written + '\\n'), 100);
const write = () => {
  written += lines.length;
  due = Math.max(due + 10, performance.now() - 100);
  process.stdout.write(lines, () => setTimeout(write, Math.max(0, due - performance.now())));
};
write();
`;
const talker = `setInterval(() => console.log('at ' + Date.now()), 100);`;

export async function benchFlood(seconds: number): Promise<void> {
  const cluster = await Cluster.start({ peers: 1, agents: 0 });
  try {
    const lagFile = join(cluster.directory, 'lag');
    const recorder = join(cluster.directory, 'lag-recorder.cjs');
    writeFileSync(recorder, lagRecorder(lagFile));
    process.env['NODE_OPTIONS'] = `--require ${recorder}`;
    const agent = cluster.addAgent();
    agent.start();
    delete process.env['NODE_OPTIONS'];
    const peer = await cluster.leader();
    const apply = async (name: string, script: string): Promise<void> => {
      const body = cluster.manifest(name, [{ name, script }]);
      await request(`${peer.api}/api/apply`, { method: 'POST', body });
      await cluster.untilRuns(name, 1);
    };
    await apply('talker', talker);
    const before = await measure(peer.api, { agent, lagFile, seconds });
    const writtenFile = join(cluster.directory, 'written');
    await apply('flood', flood(writtenFile));
    const writtenBytes = (): number => Number(readFileSync(writtenFile, 'utf8').split('\n').at(-2));
    const [from, fromMs] = [writtenBytes(), performance.now()];
    const during = await measure(peer.api, { agent, lagFile, seconds });
    const megabytes = (writtenBytes() - from) / 1e6;
    const perSecond = Math.round((megabytes * 1_000) / (performance.now() - fromMs));
    process.stdout.write(`${JSON.stringify({ bench: 'flood', megabytesPerSecond: perSecond })}\n`);
    const followed = new AbortController();
    void followAll(peer.api, followed.signal);
    const whileFollowed = await measure(peer.api, { agent, lagFile, seconds });
    followed.abort();
    for (const [step, row] of Object.entries({ before, during, whileFollowed })) {
      process.stdout.write(`${JSON.stringify({ bench: 'flood', step, ...row })}\n`);
    }
  } finally {
    await cluster.stop();
  }
}

/** Somebody who reads the flood itself. */
async function followAll(api: string, signal: AbortSignal): Promise<void> {
  let [lines, skipped] = [0, 0];
  for await (const line of new OrionClient({ peers: [api] }).logs('flood', { follow: true, signal })) {
    if (line.skipped === undefined) lines += 1;
    else skipped += line.skipped;
  }
  process.stderr.write(`a reader of the flood got ${lines} lines, and ${skipped} were reported as skipped\n`);
}

async function measure(
  api: string,
  {
    agent,
    lagFile,
    seconds,
  }: { agent: { readonly pid: number; readonly dataDir: string }; lagFile: string; seconds: number },
): Promise<object> {
  const stop = new AbortController();
  const lateMs: number[] = [];
  const reading = (async () => {
    const lines = new OrionClient({ peers: [api] }).logs('talker', {
      follow: true,
      tail: 0,
      signal: stop.signal,
    });
    for await (const { line } of lines) lateMs.push(Date.now() - Number(line.slice(3)));
  })();
  await sleep(1_000);
  writeFileSync(lagFile, '');
  let diskBytes = 0;
  let memoryBytes = 0;
  for (const endMs = performance.now() + seconds * 1_000; performance.now() < endMs; await sleep(lookMs)) {
    diskBytes = Math.max(diskBytes, sizeOf(join(agent.dataDir, 'logs')));
    memoryBytes = Math.max(memoryBytes, memoryOf(agent.pid));
  }
  stop.abort();
  await reading;
  const stoodStillMs = readFileSync(lagFile, 'utf8').trim().split('\n').map(Number);
  return {
    lines: lateMs.length,
    lateMedianMs: median(lateMs),
    lateMostMs: Math.max(...lateMs),
    stoodStillMedianMs: median(stoodStillMs),
    stoodStillMostMs: Math.max(...stoodStillMs),
    diskMiB: Math.round(diskBytes / MiB),
    memoryMiB: Math.round(memoryBytes / MiB),
  };
}

function sizeOf(directory: string): number {
  return readdirSync(directory, { recursive: true }).reduce((sum, name) => {
    return sum + (statSync(join(directory, String(name)), { throwIfNoEntry: false })?.size ?? 0);
  }, 0);
}

function memoryOf(pid: number): number {
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? [];
  return Number(present(kilobytes, 'the agent runs')) * 1024;
}
