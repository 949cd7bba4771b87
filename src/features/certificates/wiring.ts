// The keeper of certificates for routes, as a peer has it.

import { setTimeout as delay } from 'node:timers/promises';
import { systemClock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import type { Log } from '../../lib/log.ts';
import type { Peer } from '../../server/peer/peer.ts';
import type { ClusterSecurity } from '../../server/security/cluster-security.ts';
import { KeptTexts } from '../../server/security/kept-texts.ts';
import type { DnsZones } from '../dns-records/zones.ts';
import { CertificateController } from './controller.ts';
import { orderElsewhere } from './order.ts';

export function createCertificateController(options: {
  readonly peer: Peer;
  /** Of the cluster. */
  readonly name: string;
  readonly security: ClusterSecurity;
  readonly dnsZones: DnsZones;
  readonly log: Log;
}): CertificateController {
  const { peer, name, security, dnsZones, log } = options;
  return new CertificateController({
    view: peer.view,
    texts: new KeptTexts({ view: peer.view, security }),
    name,
    propose: (term, body) => peer.proposeAsLeader(term, body),
    wallMs: () => systemClock.wallMs(),
    placeOrder: orderElsewhere,
    recordsFor: (host, term, signal) =>
      dnsZones.challengeRecords(host, {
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
