// A mock alert channel: an HTTP server on a machine of a test network. It ends with that machine.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { until } from '../e2e/until.ts';
import type { Box } from '../hosts/box.ts';

interface Message {
  readonly id: string;
  readonly alert: string;
  readonly subject: string;
  readonly state: string;
}

export interface Webhook {
  readonly url: string;
  /** All that it has received. */
  readonly messages: readonly Message[];
}

/** Prints its port, and then each body as a line. */
const receiver = `const server = require('node:http').createServer(async (request, response) => {
  console.log(await require('node:stream/consumers').text(request));
  response.end();
}).listen(0, () => console.log(String(server.address().port)));`;

export async function serveWebhook({ prefix, address }: Box): Promise<Webhook> {
  const [program, ...args] = [...prefix, process.execPath, '-e', receiver];
  const { stdout } = spawn(program, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const messages: Message[] = [];
  let port: string | undefined;
  createInterface(stdout).on('line', (line) => {
    if (port === undefined) port = line;
    else messages.push(JSON.parse(line) as Message);
  });
  return { url: `http://${address}:${await until('the webhook listens', () => port)}/`, messages };
}
