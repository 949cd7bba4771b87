// Marks the containers on the host's network that listen on port 53, so that fences spare them (src/model/volumes/spared.ts).
//
// A node reports only what listens now. The mark outlasts that report, because a DNS server that has just stopped, such as for a
// shutdown, must start again without a leader.

import { dnsPort } from '../../model/network/dns-servers.ts';
import type { Node, Service } from '../../model/objects.ts';
import { sparingLevel } from '../../model/volumes/spared.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { withField } from '../../server/state/with-field.ts';

const listenersOn = ({ status }: Node): readonly string[] =>
  (status.proxy?.listening ?? []).flatMap(({ service, port }) => (port === dnsPort ? service : []));

const isOnHost = ({ spec }: Service): boolean => spec.container?.network === 'host';

export function markDnsServers(overlay: Overlay): void {
  const isChanged =
    overlay.changes('node', (node) => listenersOn(node).join() || undefined) ||
    overlay.changes('service', (service) => isOnHost(service) || undefined);
  if (overlay.levelAfter < sparingLevel || !isChanged) return;
  const listeners = new Set(overlay.nodes().flatMap(listenersOn));
  for (const service of overlay.services()) {
    const { metadata, status } = service;
    const listens =
      (isOnHost(service) && (status.listensForDns ?? listeners.has(metadata.name))) || undefined;
    if (listens !== status.listensForDns)
      overlay.put('service', { ...service, status: withField(status, 'listensForDns', listens) });
  }
}
