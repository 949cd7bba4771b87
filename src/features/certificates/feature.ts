// Certificates for the hosts of routes: uploaded, from an ACME CA, or from a local CA.

import { OrionError } from '../../lib/errors.ts';
import { sleep } from '../../lib/until.ts';
import type { Feature, FeatureHost } from '../../server/feature.ts';
import { KeptTexts } from '../../server/security/kept-texts.ts';
import { dnsZonesOf } from '../dns-records/feature.ts';
import { CertificateController } from './controller.ts';
import { readLocalCas } from './local-cas.ts';
import { orderElsewhere } from './order.ts';
import { renewalInfoReader } from './renewal-info.ts';
import { certificateRoutes, certificateSpec } from './routes.ts';

export const certificateFeature = {
  spec: certificateSpec,
  start: (host) => {
    const texts = new KeptTexts({ view: host.peer.view, security: host.security });
    const localCas = (): readonly string[] => readLocalCas(texts).map(({ certificate }) => certificate);
    return {
      controllers: [certificateController(host, texts)],
      routes: certificateRoutes(host.clock),
      ports: { localCas },
    };
  },
} satisfies Feature;

function certificateController(host: FeatureHost, texts: KeptTexts): CertificateController {
  const { peer, propose, config, clock, random, log } = host;
  return new CertificateController({
    view: peer.view,
    texts,
    name: config.name,
    propose,
    wallMs: () => clock.wallMs(),
    placeOrder: orderElsewhere,
    renewalInfoReader: (options) => renewalInfoReader(options, host.lookup),
    random,
    recordsFor: (hostName, term, signal) =>
      dnsZonesOf(host).challengeRecords(hostName, {
        signal,
        mayWrite: () => {
          if (signal.aborted || peer.controlTerm() !== term)
            throw new OrionError('STALE', 'another peer leads the cluster now');
        },
      }),
    wait: (ms, signal) => sleep(ms, { signal }),
    log,
  });
}
