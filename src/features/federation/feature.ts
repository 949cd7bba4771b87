// Federation: a hub manages member clusters through links that they dial (docs/internals/architecture/federation.md).

import { messageOf } from '../../lib/errors.ts';
import type { Federation } from '../../server/api/context.ts';
import type { Feature } from '../../server/feature.ts';
import { OnDemand } from './on-demand.ts';
import { federationRoutes, federationUpgrades } from './routes.ts';
import { federationSpec } from './spec.ts';

export const federationFeature = {
  routes: { spec: federationSpec, serve: federationRoutes, upgrades: federationUpgrades },
  start: (host) => {
    const { peer, security, log } = host;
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
    const federation: Federation = {
      memberLinks: () => members.get(),
      secret: () => security.secrets.at(-1),
    };
    return { controllers: [members, hub], ports: { federation } };
  },
} satisfies Feature;
