// The proxy process (proxy.ts). Its argument is the path of its socket (src/protocol/agent/proxy-link.ts).

import { json } from 'node:stream/consumers';
import { assert } from '../lib/assert.ts';
import { messageOf } from '../lib/errors.ts';
import { withWatchdog } from '../platform/process/watchdog.ts';
import { adopterWord, offerSchema, toProxySchema } from '../protocol/agent/proxy-link.ts';
import { Proxy } from './proxy.ts';
import { type Heir, inheritFrom, successorWord } from './replacement.ts';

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

/**
 * A proxy takes over from one that runs as another user (courier-main.ts). That user may also run services, so the new proxy
 * takes only its sockets. Its state comes from the agent's greeting. `greeting`: the messages that the agent sends first on a
 * link.
 */
function adopt(heir: Heir, greeting: Promise<unknown>): Heir {
  return {
    prepare: async (estate) => {
      const { relayPort, tcp, udp } = offerSchema.parse(estate);
      const messages = toProxySchema.array().parse(await greeting);
      const [attachment] = messages;
      assert(attachment?.type === 'attach', 'a greeting begins with the attachment');
      const told = messages.map((message) => ({ attachment, message }));
      await heir.prepare({ version: attachment.version, relayPort, tcp, udp, told });
    },
    inherit: (key, socket) => heir.inherit(key, socket),
    takeOver: () => heir.takeOver(),
  };
}
