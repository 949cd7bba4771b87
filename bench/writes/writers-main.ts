// The client process of the `writes` benchmark. It stays up between runs, so that its code and connections are warm.
// It gets a `Store` as its argument, and replies to each `Run` message with its `Figures`.

import type * as library from '../../src/client/index.ts';
import { present } from '../../src/lib/assert.ts';
import { type Figures, percentiles } from '../comparison.ts';
import { sum } from '../cost/counters.ts';
import { processorUse } from '../process-use.ts';
import { keyCount, valueOf } from '../target.ts';
import { connectEtcd, type Put } from './etcd-client.ts';

export type Store = { readonly url: string; readonly ca: string; readonly pids: readonly number[] } & (
  | { readonly kind: 'orion'; readonly clientPath: string; readonly token: string }
  | { readonly kind: 'etcd'; readonly isMultiplexed: boolean }
);

export interface Run {
  readonly writers: number;
  readonly ms: number;
}

export interface WriteFigures extends Figures {
  readonly clientMicros: number;
}

/** Returns the client of each writer. */
async function connect(store: Store): Promise<(writer: number) => Put> {
  const { url, ca } = store;
  if (store.kind === 'etcd') {
    const clients: Put[] = [];
    return (writer) => (clients[store.isMultiplexed ? 0 : writer] ??= connectEtcd(url, ca));
  }
  const { OrionClient } = (await import(store.clientPath)) as typeof library;
  const client = new OrionClient({
    peers: [url],
    ca,
    token: store.token,
    timeoutMs: 30_000,
    deadlineMs: 30_000,
  });
  return () => (key, value) => client.putSetting(key, value);
}

const store = JSON.parse(present(process.argv[2], 'the store is given')) as Store;
const clientOf = await connect(store);
/** Three for each key, so that every write is a change. */
const values = Array.from({ length: 3 * keyCount }, (_, i) => valueOf(i));
let written = 0;

async function write(put: Put, untilMs: number, delaysMs: number[]): Promise<void> {
  for (let startMs = performance.now(); startMs < untilMs; startMs = performance.now()) {
    written += 1;
    await put(`bench-${written % keyCount}`, values[written % values.length] ?? '');
    delaysMs.push(performance.now() - startMs);
  }
}

const cpuMicrosOf = (pids: readonly number[]): number => sum(pids.map((pid) => processorUse(pid).ms * 1_000));

async function measure({ writers, ms }: Run): Promise<WriteFigures> {
  const delaysMs: number[] = [];
  const before = { store: cpuMicrosOf(store.pids), client: cpuMicrosOf([process.pid]) };
  const startMs = performance.now();
  await Promise.all(Array.from({ length: writers }, (_, at) => write(clientOf(at), startMs + ms, delaysMs)));
  return {
    perSecond: (delaysMs.length * 1_000) / (performance.now() - startMs),
    cpuMicros: (cpuMicrosOf(store.pids) - before.store) / delaysMs.length,
    clientMicros: (cpuMicrosOf([process.pid]) - before.client) / delaysMs.length,
    ...percentiles(delaysMs),
  };
}

process.on('message', (run: Run) => void measure(run).then((figures) => process.send?.(figures)));
process.on('disconnect', () => process.exit());
