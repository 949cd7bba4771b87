// The program of both services (application.ts): it answers requests with its version, or leaves a pulse in a file.

import { appendFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { nowMs } from '../history.ts';

const { PORT, VERSION, PULSES, ORION_NODE_ID } = process.env;

if (PULSES === undefined) {
  const server = createServer((_request, response) => response.end(VERSION)).listen(
    Number(PORT),
    '127.0.0.1',
  );
  process.on('SIGTERM', () => server.close());
} else {
  const name = `${ORION_NODE_ID}/${process.pid}/${Math.round(nowMs())}`; // pids repeat in a long run
  setInterval(() => appendFileSync(PULSES, `${name} ${nowMs()}\n`), 250);
}
