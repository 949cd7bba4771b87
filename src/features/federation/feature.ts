// Federation: a hub manages member clusters through links that they dial (docs/internals/architecture/federation.md).

import { messageOf } from '../../lib/errors.ts';
import type { Feature } from '../../server/feature.ts';
import { OnDemand } from './on-demand.ts';
import { federationRoutes } from './routes.ts';
import { federationSpec } from './spec.ts';

export const federationFeature = {
  spec: federationSpec,
  start: (host) => {
    const { peer, security, clock, log } = host;
    const onError = (error: unknown): void => log({ error: messageOf(error) }, 'failed to start federation');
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
