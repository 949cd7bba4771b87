// A client process on a host of its own. It runs workloads, and sends their history to the harness (client-process.ts).

import type { Entry } from '../history.ts';
import { applies, jobs, requests } from './application.ts';
import { Client, type ClientOptions, type Directory } from './client.ts';
import { queues } from './queues.ts';
import { registers, repeats, set } from './settings.ts';
import { watches } from './watches.ts';

const workloads = { registers, set, repeats, watches, queues, applies, requests, jobs };

export type WorkloadName = keyof typeof workloads;
export type ClientSetup = ClientOptions & { readonly workloads: readonly WorkloadName[] };
export type ToClient = Directory | 'stop' | 'exit';
export interface FromClient {
  readonly entries: readonly Entry[];
  /** All workloads have finished after `stop`. */
  readonly isIdle: boolean;
}

const setup = JSON.parse(process.env['CHAOS_CLIENT'] ?? '') as ClientSetup;
const entries: Entry[] = [];
const client = new Client(setup, (entry) => void entries.push(entry));
let isIdle = false;

const flush = (then: () => void = () => {}): void =>
  void process.send?.({ entries: entries.splice(0), isIdle } satisfies FromClient, then);

async function exit(): Promise<void> {
  await client.close();
  setImmediate(() => flush(() => process.exit())); // after the workloads have recorded their last answers
}

setInterval(flush, 200);
process.on('disconnect', () => process.exit());
process.on('message', (message: ToClient) => {
  if (message === 'stop') client.stop();
  else if (message === 'exit') void exit();
  else client.directory = message;
});

await Promise.all(setup.workloads.map((name) => workloads[name](client)));
isIdle = true;
