// Federation: a hub manages member clusters through links that they dial (docs/internals/architecture/federation.md).

import type { Feature } from '../../server/feature.ts';
import { OnDemand } from './on-demand.ts';
import { federationRoutes } from './routes.ts';
import { federationSpec } from './spec.ts';

export const federationFeature = {
  spec: federationSpec,
  start: (host) => {
    const { peer, security, clock, logError } = host;
    const onError = logError('failed to start federation');
    const members = new OnDemand({
      isNeeded: () => peer.view.table('cluster').size > 0,
      load: async () => new (await import('./member-links.ts')).MemberLinks(host),
      onError,
    });
    const hub = new OnDemand({
      isNeeded: () => peer.view.table('hub').size > 0,
      load: async () => new (await import('./hub-link.ts')).HubLink(host),
      onError,
    });
    const routes = federationRoutes({
      memberLinks: () => members.get(),
      secret: () => security.secrets.at(-1),
      clock,
    });
    return { controllers: [members, hub], routes };
  },
} satisfies Feature;
