// Asks a proxy of another user for its listening sockets (src/proxy/courier-main.ts). That user may also run services, so this proxy gets
// neither keys nor secrets.

import type { Socket } from 'node:net';
import { unrefClock } from '../../src/lib/clock.ts';
import { randomHex } from '../../src/lib/hash.ts';
import { sleep } from '../../src/lib/until.ts';
import { helperPath } from '../../src/platform/helper-programs.ts';
import { soleSocketOf } from '../../src/platform/net/sole-socket.ts';
import type { ProxyProcess } from '../../src/platform/process/proxy-processes.ts';
import { courierSocketOf, type ToProxy } from '../../src/protocol/agent/proxy-link.ts';
import { connectTo } from './proxy-socket.ts';

/** For the courier, in milliseconds. The old proxy first serves its waiting requests. */
const courierMs = 30_000;
/** For the old proxy to close its copies of the sockets, in milliseconds. */
const releaseMs = 10_000;
const pollMs = 20;

/** `start` starts the new proxy with the courier's connection as its channel, and resolves when it listens. Throws on failure. */
export async function takeOver(
  { path, uid }: ProxyProcess,
  [attachment]: readonly ToProxy[],
  start: (channel: Socket) => Promise<unknown>,
): Promise<void> {
  const link = await connectTo(soleSocketOf(path), uid);
  if (link === undefined || attachment?.type !== 'attach') throw new Error('it does not respond');
  try {
    const released = new Promise((resolve) => link.resume().once('close', resolve));
    const { type, node, clusterId, isExposed, ports } = attachment;
    const request: ToProxy = {
      type,
      node,
      clusterId,
      isExposed,
      ports,
      directory: '/', // The proxy would exit at once if it could not see the agent's directory.
      version: `takeover-${randomHex(4)}`,
      program: helperPath('proxyCourier'),
    };
    link.write(`${JSON.stringify(request)}\n`);
    let channel: Socket | undefined;
    for (let waitedMs = 0; channel === undefined; waitedMs += pollMs) {
      if (link.destroyed || waitedMs > courierMs) throw new Error('it did not hand over its sockets');
      await sleep(pollMs, { clock: unrefClock });
      channel = await connectTo(courierSocketOf(path), uid);
    }
    await start(channel);
    await Promise.race([released, sleep(releaseMs, { clock: unrefClock })]);
  } finally {
    link.destroy();
  }
}
