// Adapters that send equivalent requests to orion and etcd, for the read and watch benchmarks.

import { readdirSync, readFileSync } from 'node:fs';
import { Agent, type IncomingMessage, request as httpRequest } from 'node:http';
import { finished } from 'node:stream/promises';
import { etcdIsInstalled, startEtcd } from './etcd-target.ts';
import { startOrion } from './orion-target.ts';
import type { Target, WriteRequest } from './target.ts';

interface Requests {
  /** `value` has only characters of base64, and a multiple of four: both stores then return it as it is. */
  put(name: string, value: string): WriteRequest;
  /** The fewest requests that write these objects: at most 128, by name and value. */
  putAll(objects: readonly (readonly [string, string])[]): readonly WriteRequest[];
  /** Linearizable, as is `list`. */
  get(name: string): WriteRequest;
  readonly list: WriteRequest;
  /** The field of a list that holds its objects. */
  readonly items: string;
  /** The first bytes of its answer say that the watch has begun. */
  readonly watch: WriteRequest;
}

export type Store = Target & Requests;

const orion: Requests = {
  put: (name, data) => ({ method: 'PUT', path: `/api/settings/${name}`, body: JSON.stringify({ data }) }),
  putAll: (objects) => objects.map(([name, value]) => orion.put(name, value)),
  get: (name) => ({ method: 'GET', path: `/api/settings/${name}`, body: '' }),
  list: { method: 'GET', path: '/api/settings', body: '' },
  items: 'items',
  watch: { method: 'GET', path: '/api/watch?kind=Setting&stats=false', body: '' },
};

const post = (path: string, body: object): WriteRequest => ({
  method: 'POST',
  path,
  body: JSON.stringify(body),
});
const keyOf = (name: string): string => btoa(`settings/${name}`);
const allKeys = { key: btoa('settings/'), range_end: btoa('settings0') };

const etcd: Requests = {
  put: (name, value) => post('/v3/kv/put', { key: keyOf(name), value }),
  putAll: (objects) => [
    post('/v3/kv/txn', {
      success: objects.map(([name, value]) => ({ request_put: { key: keyOf(name), value } })),
    }),
  ],
  get: (name) => post('/v3/kv/range', { key: keyOf(name) }),
  list: post('/v3/kv/range', allKeys),
  items: 'kvs',
  watch: post('/v3/watch', { create_request: allKeys }),
};

/** Runs `measure` with three members of orion, and of etcd where it is installed. */
export async function withStores(measure: (stores: readonly Store[]) => Promise<void>): Promise<void> {
  const stores: Store[] = [];
  try {
    stores.push({ ...(await startOrion()), ...orion });
    if (etcdIsInstalled()) stores.push({ ...(await startEtcd()), ...etcd });
    else process.stderr.write('etcd is not installed: skipped\n');
    await measure(stores);
  } finally {
    agent.destroy();
    await Promise.all(stores.map((store) => store.stop()));
  }
}

const agent = new Agent({ keepAlive: true });

/** Resolves with the answer once its head has come. Throws unless that is a success. */
export function ask(port: number, { method, path, body }: WriteRequest): Promise<IncomingMessage> {
  const headers = body === '' ? {} : { 'content-type': 'application/json' };
  return new Promise((resolve, reject) => {
    httpRequest({ host: '127.0.0.1', port, method, path, headers, agent }, (answer) => {
      if ((answer.statusCode ?? 500) < 300) resolve(answer);
      else reject(new Error(`${method} ${path} returned ${answer.statusCode}`));
    })
      .on('error', reject)
      .end(body);
  });
}

/** Resolves when the whole answer has come, and drops it. */
export async function exchange(port: number, request: WriteRequest): Promise<void> {
  await finished((await ask(port, request)).resume());
}

/** Processor time that all threads of all members have used so far, in microseconds. */
export function cpuMicros(store: Store): number {
  let nanoseconds = 0;
  for (const pid of store.pids()) {
    for (const thread of readdirSync(`/proc/${pid}/task`)) {
      nanoseconds += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
    }
  }
  return nanoseconds / 1_000;
}
