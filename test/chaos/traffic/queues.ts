// A producer and a consumer in each client, on one queue.

import { setTimeout as sleep } from 'node:timers/promises';
import { queueLimits } from '../../../src/features/queues/limits.ts';
import type { Delivery } from '../../../src/features/queues/schema.ts';
import type { Client, Workload } from './client.ts';

const queuePath = '/api/queues/work';
const periodMs = 1_000;

/** The consumer goes on until the process ends: the harness waits until the queue is empty. */
export const queues: Workload = (client) => {
  void consume(client);
  return client.every(periodMs, async () => {
    const message = client.unique();
    const body = { data: message, retries: queueLimits.retriesMax };
    const { attempt } = await client.ask({ method: 'POST', path: `${queuePath}/messages`, body }, [201]);
    client.record({ kind: 'push', ...attempt, message });
  });
};

async function consume(client: Client): Promise<never> {
  for (;;) {
    const next = { path: `${queuePath}/next?hideSeconds=2&waitSeconds=1`, timeoutMs: 4_000 };
    const { attempt, status, text } = await client.ask(next, [200, 204]);
    const delivery = status === 200 ? (JSON.parse(text) as Delivery & { data: string }) : undefined;
    client.record({ kind: 'take', ...attempt, message: delivery?.data, attempts: delivery?.attempts });
    if (delivery === undefined) await sleep(100);
    if (delivery === undefined || client.prng.chance(0.1)) continue; // as a worker that dies with its message
    const ack = await client.ask(
      { method: 'DELETE', path: `${queuePath}/messages/${delivery.id}` },
      [204, 404],
    );
    client.record({ kind: 'ack', ...ack.attempt, message: delivery.data });
  }
}
