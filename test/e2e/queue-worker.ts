// A worker process for triggers.test.ts. Each of its consumers appends a line to the file OUT for each message that it has processed.

import { appendFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { OrionClient } from '../../src/client/index.ts';

const { PEERS = '', CA: ca, TOKEN: token, OUT = '', CONSUMERS } = process.env;
const queue = new OrionClient({ peers: PEERS.split(','), ca, token }).queue('work');

process.on('disconnect', () => process.exit()); // the test has ended

await Promise.all(
  Array.from({ length: Number(CONSUMERS) }, (_, consumer) =>
    queue.consume(
      async ({ data, attempts }) => {
        await sleep(Math.random() * 20); // the work, which a kill interrupts
        appendFileSync(OUT, `${String(data)} ${attempts} ${process.pid}-${consumer}\n`);
      },
      { hideSeconds: 2 },
    ),
  ),
);
