// One agent against a gateway that a test plays, with real processes. Everything it started is gone afterwards.

import { spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { startAgent, type Agent } from '../../agent/main.ts';
import type { AgentOptions } from '../../agent/options.ts';
import { Lease } from '../../agent/replicas/lease.ts';
import { EventLoops } from '../../agent/runtimes/process/event-loops.ts';
import { findStarted, identify, isAlive } from '../../agent/runtimes/process/process-table.ts';
import { secretDirectory } from '../../agent/secrets/secret-files.ts';
import { type AgentTiming, defaultTiming } from '../../agent/timing.ts';
import type { Workload } from '../../src/model/objects.ts';
import { readOr } from '../../src/platform/process/proc-files.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { killHard, killServicesBelow, removeTestDirectory } from '../e2e/leftovers.ts';
import { builtFile } from '../lib/built.ts';
import { FakeGateway } from './fake-gateway.ts';

/** Paces at which a test does not have to wait for long. */
export const quick: Partial<AgentTiming> = {
  aliveMs: 100,
  stableMs: 60_000,
  leaveMs: 0,
  restartBackoff: { baseMs: 20, maxMs: 200 },
  adoptedPollMs: 50,
  stoppingPollMs: 20,
  drainMs: 1_000,
  saveRetryMs: 20,
  logPollMs: 20,
};

/** With these, an agent reports a wait before a start almost at once. */
export const impatient: Partial<AgentTiming> = { ...quick, reportWaitMs: 20 };

/** Clean-ups run in reverse order: make a folder that replicas write to before their agent. */
export function temporaryDirectory(): string {
  const path = mkdtempSync(join(tmpdir(), 'orion-agent-'));
  onTestFinished(() => removeTestDirectory(path));
  return path;
}

export async function gateway(): Promise<FakeGateway> {
  const fake = await FakeGateway.open();
  onTestFinished(() => fake.close());
  return fake;
}

export async function agentFor(
  fake: FakeGateway,
  options: Partial<AgentOptions> = {},
): Promise<Agent & { readonly dataDir: string }> {
  const dataDir = options.dataDir ?? temporaryDirectory();
  const agent = await startAgent({
    peers: [fake.url],
    nodeId: 'node-1',
    dataDir,
    labels: {},
    timing: quick,
    log: () => {},
    ...options,
  });
  onTestFinished(async () => {
    await agent.stop();
    killServices(fake);
    killServicesBelow(dataDir);
  });
  return { ...agent, dataDir };
}

/** An agent in a process of its own; the answer kills it with SIGKILL and resolves when it is gone. */
export function agentProcess(
  leader: FakeGateway,
  dataDir: string,
  peers: readonly string[] = [],
): { kill(): Promise<void> } {
  const options = JSON.stringify({
    peers: [leader.url, ...peers],
    nodeId: 'node-1',
    dataDir,
    labels: {},
    timing: quick,
  });
  const program = builtFile(join(import.meta.dirname, 'agent-process.ts'));
  const child = spawn(process.execPath, [program, options], { stdio: 'ignore' });
  const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await gone;
  };
  onTestFinished(async () => {
    await kill();
    killServices(leader);
    killServicesBelow(dataDir);
  });
  return { kill };
}

/** The processes that belong to an agent die with the test, however it ended. */
export function killServices(fake: FakeGateway): void {
  for (const agentId of fake.agentIds) {
    for (const { pid } of findStarted(agentId).values()) killHard(pid);
    new EventLoops(agentId, '/nowhere').prune(() => false);
    rmSync(secretDirectory(agentId, '/nowhere'), { recursive: true, force: true });
    const lease = leaseFileOf(agentId);
    const withGuards = readdirSync(dirname(lease)).filter((name) => name.startsWith(basename(lease)));
    for (const name of withGuards) rmSync(join(dirname(lease), name), { force: true });
  }
}

export const leaseFileOf = (agentId: string): string =>
  new Lease(agentId, defaultTiming.lease, () => {}).file;

/** The processes of the guards that read this lease. */
export const guardsOf = (leaseFile: string): number[] =>
  readdirSync('/proc')
    .map(Number)
    .filter((pid) => readOr(`/proc/${pid}/cmdline`).includes(`\0orion-guard\0${leaseFile}\0`));

/** False for a zombie, too: nobody may be there to reap what outlived its parent. */
export function isPidAlive(pid: number): boolean {
  const identity = identify(pid);
  return identity !== undefined && isAlive(identity);
}

/** `source` runs in node, as a command without a shell. */
export function script(source: string, workload: Partial<Workload> = {}): Workload {
  return {
    path: tmpdir(),
    runtime: 'command',
    command: [process.execPath, '-e', source],
    args: [],
    ports: [],
    env: {},
    resources: { cpu: 0, memory: 0 },
    restart: 'always',
    stop: { signal: 'SIGTERM', graceSeconds: 5 },
    ...workload,
  };
}

export const forever = 'setInterval(() => {}, 1000)';

export function assigned(assignmentId: string, workload: Workload, index = 0): Assigned {
  return { assignmentId, service: 'web', index, revision: 1, desired: 'running', workload };
}
