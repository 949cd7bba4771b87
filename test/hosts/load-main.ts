// The load on ready replicas (e2e/ready-load.ts), and if asked for, writes and reads of settings, as a program of its own, for a box. It
// tells its parent what it has seen, and ends when it is told to.

import { setTimeout as sleep } from 'node:timers/promises';
import { OrionClient } from '../../src/client/index.ts';
import { ReadyLoad } from '../e2e/ready-load.ts';
import { steadyLoad } from '../e2e/steady-load.ts';

export interface LoadOrder {
  /** URLs. */
  readonly peers: readonly string[];
  /** For a locked cluster. */
  readonly access?: { readonly token: string; readonly ca: string | undefined };
  readonly service: string;
  /** By node. */
  readonly addresses: Readonly<Record<string, string>>;
  /** Writes the settings `NAME-0`, `NAME-1` and so on, each with its number, and reads each of them. */
  readonly settings?: string;
}

export interface LoadReport {
  readonly answered: number;
  readonly answers: readonly string[];
  /** Settings. */
  readonly written: number;
  readonly failures: readonly string[];
}

/** Between two reports, in milliseconds. */
const reportMs = 50;
/** Between two settings, in milliseconds. */
const pauseMs = 20;
/** For one request, in milliseconds: what is refused fails at once, and a busy machine may take its time. */
const deadlineMs = 60_000;

const order = JSON.parse(process.argv[2] ?? '') as LoadOrder;
const client = new OrionClient({ peers: order.peers, deadlineMs, ...order.access });
const load = new ReadyLoad(client, order.service, (node) => order.addresses[node] ?? node);
let written = 0;
const requests =
  order.settings === undefined
    ? undefined
    : steadyLoad(async (number) => {
        await sleep(pauseMs);
        const name = `${order.settings}-${number}`;
        await client.putSetting(name, String(number));
        written += 1;
        const { spec } = await client.get('settings', name);
        if (spec.data !== String(number)) throw new Error(`${name} is ${spec.data}`);
      });

function report(more: readonly string[] = []): void {
  const { answered, answers, failures } = load;
  const seen: LoadReport = { answered, answers: [...answers], written, failures: [...failures, ...more] };
  process.send?.(seen);
}

const reports = setInterval(() => report(), reportMs);
process.once('message', () => {
  clearInterval(reports);
  void Promise.all([requests?.stop(), load.stop()]).then(([ended]) => {
    report(ended?.failures);
    process.disconnect();
  });
});
