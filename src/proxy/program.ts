// The proxy process (proxy.ts). Its argument is the path of its socket (src/protocol/agent/proxy-link.ts).

import { json } from 'node:stream/consumers';
import { messageOf } from '../lib/errors.ts';
import { withWatchdog } from '../platform/process/watchdog.ts';
import { adopterWord } from '../protocol/agent/proxy-link.ts';
import { adopt } from './adoption.ts';
import { Proxy } from './proxy.ts';
import { inheritFrom, successorWord } from './replacement.ts';

const [path, word] = process.argv.slice(2);
if (path === undefined) process.exit(0); // The agent checks that this program loads.

/** JSON, as the logs of peers and agents. */
const log = (fields: object, message: string): void =>
  void process.stdout.write(
    `${JSON.stringify({ time: new Date().toISOString(), msg: message, ...fields })}\n`,
  );

process.stdout.on('error', () => undefined); // a full disk must not stop the proxy
for (const signal of ['SIGINT', 'SIGHUP'] as const) process.on(signal, () => undefined); // a Ctrl-C is for the agent

try {
  const proxy = new Proxy({ path, log, onEnd: () => process.exit(0) });
  await withWatchdog('proxy', async () => {
    if (word === successorWord) inheritFrom(process, proxy);
    else if (word === adopterWord) inheritFrom(process, adopt(proxy, json(process.stdin)));
    else await proxy.start();
  });
} catch (error) {
  log({ error: messageOf(error) }, 'the proxy cannot start');
  process.exitCode = 1;
}
