// The final observations of a run: what the healed cluster stores and runs, and the traces that programs left in files.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { asPeerId } from '../../raft/types.ts';
import { present } from '../../src/lib/assert.ts';
import { limits, recordLimits } from '../../src/lib/limits.ts';
import type { Service } from '../../src/model/objects.ts';
import type { AuditResponse } from '../../src/protocol/api/operations.ts';
import { openStorage } from '../../src/server/storage/open.ts';
import { pidsWritingBelow } from '../e2e/leftovers.ts';
import { environmentOf } from '../hosts/replicas.ts';
import { headerIn } from '../upgrade/states.ts';
import { bugPattern, spec } from './checks/programs.ts';
import { acknowledgedWrites } from './checks/watches.ts';
import type { Daemon } from './daemon.ts';
import type { Fleet } from './fleet.ts';
import { type Entry, type EntryOf, groupBy, only } from './history.ts';
import { Connections } from './http.ts';
import type { Application } from './traffic/application.ts';
import { openEvents } from './traffic/streams.ts';
import { watchOnce } from './traffic/watches.ts';

/** Waits until all `watchers` have heard the last write. Then each peer replays its recent changes, as one more watcher. */
export async function collectWatches(fleet: Fleet, history: Entry[], watchers: number): Promise<void> {
  const versions = [...acknowledgedWrites(history).keys()].sort((a, b) => a - b);
  const to = present(versions.at(-1), 'a write was acknowledged');
  await fleet.until(`all watchers have received version ${to}`, () => {
    const current = only(history, 'bookmark', 'change').filter(({ version }) => version >= to);
    return new Set(current.map(({ watcher }) => watcher)).size === watchers;
  });
  for (const peer of fleet.peers) {
    const replay = {
      watcher: peer.id,
      open: openEvents,
      connections: fleet.connections,
      api: await fleet.reach(peer),
      to,
    };
    let from = versions.find((version) => version > to - recordLimits.windowChangesMax / 2);
    await fleet.until(`${peer.id} has replayed its changes`, async () => {
      from = await watchOnce({ ...replay, from, record: (entry) => void history.push(entry) });
      return from !== undefined && from >= to;
    });
  }
}

export async function collectSettings(fleet: Fleet, history: Entry[]): Promise<void> {
  for (const peer of fleet.peers) {
    const items: EntryOf<'settings'>['items'] = {};
    for (const { metadata, spec } of await fleet.list('settings', peer)) {
      items[metadata.name] = {
        value: spec.data,
        version: Number(metadata.resourceVersion),
        generation: metadata.generation,
      };
    }
    history.push({ kind: 'settings', peer: peer.id, items });
  }
  const writes: Record<string, number> = {};
  let count = 0;
  for (let query: string | undefined = ''; query !== undefined;) {
    const page: AuditResponse = await fleet.insist({ path: `/api/audit?limit=500${query}` });
    for (const key of page.items.flatMap(({ path }) => /repeat-.*/.exec(path) ?? []))
      writes[key] = (writes[key] ?? 0) + 1;
    count += page.items.length;
    query = page.continue === undefined ? undefined : `&continue=${page.continue}`;
  }
  history.push({ kind: 'audit', writes, isComplete: count < limits.operationsMax * 0.9 });
}

/** Waits for the spec of the last apply. Returns the last observation, which the check `spec` judges. */
export async function settledServices(
  fleet: Fleet,
  history: readonly Entry[],
  application: Application,
): Promise<Entry> {
  const applies = only(history, 'apply');
  let seen = await observeServices(fleet, application);
  const isSettled = async (): Promise<boolean> => {
    seen = await observeServices(fleet, application);
    return [...spec([...applies, seen])].length === 0;
  };
  await fleet.until('the spec runs', isSettled).catch(() => {});
  return seen;
}

async function observeServices(fleet: Fleet, { port }: Application): Promise<Entry> {
  const web = await fleet.insist<Service>({ path: '/api/services/web' });
  const connections = new Connections();
  const ask = async ({ host }: Daemon): Promise<string> =>
    (await connections.send(await host.reach(`http://${host.address}:${port}`), { path: '/' })).text;
  const answers = await Promise.all(fleet.agents.map(ask));
  connections.destroy();
  const processes = fleet.agents
    .flatMap(({ program }) => pidsWritingBelow(program.dataDir))
    .flatMap(replicaOf);
  const stored = { version: web.spec.env['VERSION'] as string, replicas: web.spec.replicas };
  return { kind: 'services', stored, processes, answers };
}

function replicaOf(pid: number): string[] {
  const environment = environmentOf(pid);
  if (environment.includes('ORION_SERVICE_NAME=singleton')) return ['singleton'];
  if (!environment.includes('ORION_SERVICE_NAME=web')) return [];
  return environment
    .filter((entry) => entry.startsWith('VERSION='))
    .map((entry) => entry.replace('VERSION=', 'web '));
}

/** Waits until the runs that exist now have ended. */
export async function collectRuns(fleet: Fleet, history: Entry[]): Promise<void> {
  const names = new Set((await fleet.list('runs')).map(({ metadata }) => metadata.name));
  const runs = await fleet.until('all runs have ended', async () => {
    const all = (await fleet.list('runs')).filter(({ metadata }) => names.has(metadata.name));
    const active = all.find(({ status }) => status.state === 'pending' || status.state === 'running');
    if (active !== undefined) throw new Error(`${active.metadata.name} is ${JSON.stringify(active.status)}`);
    return all;
  });
  for (const { spec, status } of runs)
    history.push({ kind: 'result', token: spec.tick ?? spec.env?.['TOKEN'] ?? '', state: status.state });
}

/** Reads the hashes of all peers at one index, then stops the peers and reads their disks. */
export async function collectStates(fleet: Fleet, history: Entry[]): Promise<void> {
  const leader = await fleet.untilHealthy();
  const states = await fleet.until('all peers are at one index', async () => {
    const all = await Promise.all(fleet.peers.map((peer) => stateInMemory(fleet, peer)));
    return new Set(all.map(({ index }) => index)).size === 1 && all;
  });
  history.push(...states);
  await Promise.all(fleet.peers.filter((peer) => peer !== leader).map((peer) => peer.stop()));
  await leader.stop(); // last, so that no election adds an entry
  for (const { id, program } of fleet.peers) {
    const storage = await openStorage({ directory: program.dataDir, peerId: asPeerId(id) });
    const { snapshot } = await storage.state.load();
    await storage.close();
    const { index, hash } = present(snapshot, `${id} has a state on its disk`);
    history.push({ kind: 'state', peer: id, source: 'disk', index, hash });
  }
}

async function stateInMemory(fleet: Fleet, peer: Daemon): Promise<EntryOf<'state'>> {
  const backup = await fleet.connections.open(await fleet.reach(peer), {
    path: '/api/backup?consistency=stale',
    timeoutMs: 15_000,
  });
  const { index, hash } = await headerIn(backup).finally(() => backup.destroy());
  return { kind: 'state', peer: peer.id, source: 'memory', index, hash };
}

const linesOf = (file: string): string[] =>
  existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];

/** Paths of the logs of peers, agents, proxies and replicas, relative to the folder of the run. */
export const logsIn = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).filter((path) =>
    /^(logs|node-\d+)\/.*\.log$/.test(path),
  );

/** Needs no running cluster. */
export function* traces(directory: string, { executions, pulses }: Application): Iterable<Entry> {
  for (const token of linesOf(executions)) yield { kind: 'execution', token };
  const beats = linesOf(pulses).map((line) => line.split(' '));
  for (const [process, own] of groupBy(beats, ([name = '']) => name)) {
    yield { kind: 'singleton', process, beginMs: Number(own[0][1]), endMs: Number(own.at(-1)?.[1]) };
  }
  for (const file of logsIn(directory)) {
    for (const line of linesOf(join(directory, file)))
      if (bugPattern.test(line)) yield { kind: 'log', file, line };
  }
}
