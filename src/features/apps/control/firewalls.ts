// An adopted app whose port only its first machine's firewall can restrict is not served elsewhere (W3 of
// src/model/network/restrictions.ts).

import type { PortFacts } from '../../../model/network/port-facts-schema.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import {
  reportedFacts,
  restrictionOn,
  restrictionsOf,
  unmetAmong,
} from '../../../model/network/restrictions.ts';
import type { Service } from '../../../model/objects.ts';
import { adoptedLabel } from '../../../model/volumes/conversion.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';

/** `nodes`: those on which the app would continue. */
export function firewallObstacles(
  services: readonly Service[],
  nodes: readonly string[],
  view: Pick<View, 'nodes'>,
): readonly Obstacle[] {
  const facts = reportedFacts(view.nodes.values(), services);
  const factsOf = (node: string): PortFacts | undefined => facts.get(node);
  return services.flatMap(({ metadata: { name: service, labels }, spec }) =>
    servicePorts(spec).flatMap(({ protocol, publish: port, target, count }) => {
      if (port === undefined) return [];
      const destination = { protocol, port, target: target ?? port, count };
      const required = restrictionsOf(
        factsOf,
        { service, home: labels[adoptedLabel], nodes: [] },
        destination,
      );
      return nodes.flatMap((node): Obstacle | readonly [] => {
        const unmet = unmetAmong(required, restrictionOn(factsOf(node), service, destination));
        if (unmet === undefined) return [];
        return {
          kind: 'firewall',
          message: `${node} would not serve its port ${port}, because it lacks a firewall rule of ${unmet.node}`,
          hint: `add it there: ${unmet.rules}`,
        };
      });
    }),
  );
}
