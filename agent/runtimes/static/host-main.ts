// The process that serves many static sites (host.ts). It exits when the agent has disconnected and its last site has stopped.

import type { Socket } from 'node:net';
import type { FromHost } from './host.ts';
import { type ServedSite, serveSite } from './site-server.ts';

/** Unread log output of a site. Further lines are dropped. */
const backlogBytesMax = 64 * 1_024;

const channels = new Set<Socket>();

const ignore = (): void => {};

/** The agent may be gone. */
const report = (message: FromHost): void => void process.send?.(message, ignore);

function print(channel: Socket, text: string): void {
  if (!channel.writable || channel.writableLength > backlogBytesMax) return;
  for (const line of text.split('\n')) channel.write(`log ${line}\n`);
}

/** The protocol of `channel` is described in placeholder.ts. */
async function serve(site: ServedSite, channel: Socket): Promise<void> {
  channels.add(channel.on('error', ignore));
  const status = await serveSite(site, {
    print: (text) => print(channel, text),
    stopped: new Promise((resolve) => channel.on('data', resolve).once('close', resolve)),
    killed: new Promise((resolve) => channel.once('close', resolve)),
  });
  channels.delete(channel);
  channel.end(`exit ${status}\n`);
}

process.on('message', (site: ServedSite, handle) => {
  const channel = handle as Socket | undefined;
  report('received');
  // The replica may have exited before its channel was sent, or while this process was loading.
  if (channel === undefined || channel.destroyed) report('ended');
  else void serve(site, channel).then(() => report('ended'));
});

process.on('uncaughtExceptionMonitor', (error) => {
  for (const channel of channels) print(channel, error.stack ?? error.message);
});
