// Connects the certificate controller to a peer.

import { setTimeout as delay } from 'node:timers/promises';
import { OrionError } from '../../lib/errors.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { KeptTexts } from '../../server/security/kept-texts.ts';
import type { DnsZones } from '../dns-records/zones.ts';
import { CertificateController } from './controller.ts';
import { orderElsewhere } from './order.ts';

export function certificateController(host: FeatureHost, dnsZones: DnsZones): CertificateController {
  const { peer, clusterName: name, security, clock, log } = host;
  return new CertificateController({
    view: peer.view,
    texts: new KeptTexts({ view: peer.view, security }),
    name,
    propose: (term, body) => peer.proposeAsLeader(term, body),
    wallMs: () => clock.wallMs(),
    placeOrder: orderElsewhere,
    recordsFor: (hostName, term, signal) =>
      dnsZones.challengeRecords(hostName, {
        signal,
        mayWrite: () => {
          if (signal.aborted || peer.controlTerm() !== term)
            throw new OrionError('STALE', 'another peer leads the cluster now');
        },
      }),
    wait: (ms, signal) => delay(ms, undefined, { signal }),
    log,
  });
}
