// Channels. The leader delivers alerts to them, and every peer can report a lost quorum.

import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import type { Feature, PeerHost } from '../../server/feature.ts';
import { deliveryController } from './controller.ts';
import type { DeliveryOptions } from './delivery.ts';
import { incidentFile } from './incident-file.ts';
import { quorumLimits } from './limits.ts';
import { QuorumWatch } from './no-quorum.ts';
import { channelRoutes, channelSpec } from './routes.ts';

export const channelFeature = {
  spec: channelSpec,
  start: (host) => {
    const { peer, id, dataDir, log } = host;
    const options = deliveryOptions(host);
    const store = incidentFile(join(dataDir, 'no-quorum.json'), log);
    tickWhileChannelsExist(host, new QuorumWatch({ ...options, id, peer, store, log }));
    const controller = deliveryController(peer, options);
    return { controllers: [controller], routes: channelRoutes(controller.test) };
  },
} satisfies Feature;

function deliveryOptions({
  peer,
  config,
  openSecret,
  lookup,
  onStop,
  clock,
  random,
  logError,
}: PeerHost): DeliveryOptions {
  const stopping = new AbortController();
  const { signal } = stopping;
  setMaxListeners(0, signal);
  onStop(async () => stopping.abort());
  const sender = { cluster: config.name, openSecret, lookup, wallMs: () => clock.wallMs(), signal };
  return {
    cluster: config.name,
    view: peer.view,
    clock,
    random,
    send: async ({ spec }, messages) => (await import('./sender.ts')).send(sender, spec, messages),
    onError: logError('failed to deliver an alert'),
  };
}

function tickWhileChannelsExist({ peer, clock, onStop }: PeerHost, watch: QuorumWatch): void {
  let cancel: (() => void) | undefined;
  const schedule = (): void => {
    if (peer.view.table('channel').size > 0) cancel ??= clock.after(quorumLimits.tickMs, tick, 'periodic');
  };
  const tick = (): void => {
    cancel = undefined;
    watch.tick();
    schedule();
  };
  const subscriptions = [peer.onChanges(schedule), peer.onReset(schedule)];
  schedule();
  onStop(async () => {
    for (const unsubscribe of subscriptions) unsubscribe();
    cancel?.();
  });
}
