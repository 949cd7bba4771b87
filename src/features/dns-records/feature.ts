// DNS records: points the hosts of routes at the nodes that serve them.

import type { Feature, FeatureHost } from '../../server/feature.ts';
import { DnsRecordController } from './controller.ts';
import { DnsZones } from './zones.ts';

export const dnsRecordFeature = {
  start: (host) => ({ controllers: [dnsRecordController(host, dnsZonesOf(host))] }),
} satisfies Feature;

const zonesByHost = new WeakMap<FeatureHost, DnsZones>();

/** Certificates share the zones of a peer, and so the rate limits of their providers. */
export function dnsZonesOf(host: FeatureHost): DnsZones {
  const zones =
    zonesByHost.get(host) ??
    new DnsZones({ view: host.peer.view, secret: host.openSecret, clock: host.clock });
  zonesByHost.set(host, zones);
  return zones;
}

function dnsRecordController(host: FeatureHost, zones: DnsZones): DnsRecordController {
  const { peer, onEvent, clock, random, log } = host;
  return new DnsRecordController({
    view: peer.view,
    zones,
    leads: (term) => peer.controlTerm() === term,
    onEvent,
    log,
    nowMs: () => clock.monotonicMs(),
    random,
  });
}
