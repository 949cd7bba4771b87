// Takeovers: former members give way to them, and rivals wait for a user.

import { CredentialFile } from '../../platform/pki/credentials.ts';
import { compareTakeovers } from '../../platform/pki/takeover-call.ts';
import type { Feature } from '../../server/feature.ts';
import { readMarker, writeMarker } from '../../server/storage/gave-way.ts';
import { ReturnController } from './controller.ts';
import { takeoverRoutes, takeoverSpec } from './routes.ts';
import { Sides } from './sides.ts';

export const takeoverFeature = {
  spec: takeoverSpec,
  start: ({ peer, dataDir, securityToPeers, lookup, clock, onStop, log, logError }) => {
    const onError = logError('failed to compare takeovers with another peer');
    const sides = new Sides({
      peer,
      credentials: () => new CredentialFile(dataDir).current,
      save: (signed) => writeMarker(dataDir, peer.epoch, signed),
      compare: (api, offered) => compareTakeovers(api, { security: securityToPeers(), offered, lookup }),
      clock,
      log,
    });
    onStop(sides.start(readMarker(dataDir, peer.epoch), onError));
    return {
      controllers: [new ReturnController({ peer, sides, clock, onError })],
      routes: takeoverRoutes(sides),
    };
  },
} satisfies Feature;
