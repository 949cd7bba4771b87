// Watchers of all settings, over server-sent events and WebSockets. When a stream ends or falls silent, its watcher resumes at the next peer.

import { setTimeout as sleep } from 'node:timers/promises';
import { present } from '../../../src/lib/assert.ts';
import { hash128 } from '../../../src/lib/hash.ts';
import type { Setting } from '../../../src/model/objects.ts';
import type { Problem } from '../../../src/protocol/api/api.ts';
import { type Entry, nowMs } from '../history.ts';
import type { Connections } from '../http.ts';
import type { Client, Workload } from './client.ts';
import { type Message, type Open, openEvents, openSocket } from './streams.ts';

/** Longer than most faults last, so that watchers also stay with a peer through a pause or a snapshot. */
const silenceMs = 10_000;
const reconnectMs = 200;

/** Watchers go on until the process ends: the harness waits until they have heard the last write. */
export const watches: Workload = async (client) => {
  for (let i = 0; i < client.options.watchers; i += 1) void keepWatching(client, i);
};

async function keepWatching(client: Client, number: number): Promise<never> {
  const { connections, record, options } = client;
  const watcher = `${options.name}/${number}`;
  const open = number % 3 === 1 ? openSocket : openEvents;
  let from: number | undefined;
  for (let turn = client.prng.int({ from: 0, to: 60 }); ; turn += 1) {
    const { peers } = client.directory;
    const api = present(peers[turn % peers.length], 'there are peers');
    from = await watchOnce({ watcher, open, connections, api, from, to: Infinity, record });
    await sleep(reconnectMs);
  }
}

/** Records one stream, up to version `to`. Resolves with the position that it has reached. */
export function watchOnce(options: {
  readonly watcher: string;
  readonly open: Open;
  readonly connections: Connections;
  readonly api: string;
  readonly from: number | undefined;
  readonly to: number;
  readonly record: (entry: Entry) => void;
}): Promise<number | undefined> {
  const { watcher, open, connections, api, from, to, record } = options;
  const surprise = (text: string): void =>
    record({ kind: 'surprise', atMs: nowMs(), text: `watcher ${watcher} at ${api}: ${text}` });
  let position = from;
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(silence);
      close();
      resolve(position);
    };
    const silence = setTimeout(end, silenceMs);
    const onMessage = ({ event, id: version, data }: Message): void => {
      silence.refresh();
      if (event === 'error' && (JSON.parse(data) as Problem).status === 503) return;
      if (version === undefined || (event !== 'bookmark' && event !== 'change'))
        return surprise(`${event} ${data}`);
      record(
        event === 'bookmark'
          ? { kind: event, watcher, version }
          : { kind: event, watcher, version, ...summaryOf(data) },
      );
      position = version;
      if (version >= to) end();
    };
    const close = open({
      api,
      target: '/api/watch?kind=Setting&stats=false',
      agent: connections,
      headers: { ...connections.headers, ...(from !== undefined && { 'last-event-id': String(from) }) },
      onMessage,
      onEnd: (why) => {
        if (/^(Unexpected server response: )?4\d\d\b/.test(why)) surprise(why);
        end();
      },
    });
  });
}

function summaryOf(data: string): { readonly writes: string; readonly digest: string } {
  const event = JSON.parse(data, withSortedKeys) as { changes: { type: string; object: Setting }[] };
  const writes = event.changes.map(
    ({ type, object }) => `${object.metadata.name}=${type === 'DELETED' ? '' : object.spec.data}`,
  );
  return { writes: writes.join(), digest: hash128(JSON.stringify(event)).slice(0, 8) };
}

/** The order of keys depends on whether a peer has read the object from its disk. */
function withSortedKeys(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
