// DNS records: points the hosts of routes at the nodes that serve them.

import { OrionError } from '../../lib/errors.ts';
import { renderReason } from '../../model/refusals/reason.ts';
import { zoneUse } from '../../model/security/secret-uses.ts';
import { type Feature, type FeatureHost, sharedPart } from '../../server/feature.ts';
import { rowsOf } from '../../server/state/rows.ts';
import { reservationsIn } from '../../server/state/secret-users.ts';
import { DnsRecordController } from './controller.ts';
import { DnsZones } from './zones.ts';

export const dnsRecordFeature = {
  start: (host) => {
    const controller = dnsRecordController(host, dnsZonesOf(host));
    return { controllers: [controller], ports: { dnsProblems: () => controller.problems() } };
  },
} satisfies Feature;

/** Certificates share the zones of a peer, and so the rate limits of their providers. */
export const dnsZonesOf = sharedPart((host) => {
  const { peer, lookup, clock } = host;
  return new DnsZones({ view: peer.view, secret: (name) => tokenOf(host, name), lookup, clock });
});

/** Throws FORBIDDEN for a reserved secret, whoever wrote the zone: the secret may have been reserved since, and developers choose the URL. */
function tokenOf({ peer, openSecret }: FeatureHost, name: string): string | undefined {
  const user = reservationsIn(rowsOf(peer.view))(name);
  if (user === undefined) return openSecret(zoneUse(name));
  const message = `the secret ${name} belongs to ${renderReason(user)}, and is not sent to DNS providers: give the zone a secret of its own`;
  throw new OrionError('FORBIDDEN', message);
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
