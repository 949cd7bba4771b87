// Connects the DNS record controller to a peer.

import type { FeatureHost } from '../../server/feature.ts';
import { DnsRecordController } from './controller.ts';
import { DnsZones } from './zones.ts';

export function dnsZonesOf({ peer, openSecret, clock }: FeatureHost): DnsZones {
  return new DnsZones({ view: peer.view, secret: openSecret, clock });
}

export function dnsRecordController(host: FeatureHost, zones: DnsZones): DnsRecordController {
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
