// An adopted app whose port only its first machine's firewall can restrict is not served elsewhere (W3 of
// src/model/network/restrictions.ts).

import type { PortFacts } from '../../../model/network/port-facts-schema.ts';
import { servicePorts } from '../../../model/network/published-ports.ts';
import {
  inputRestrictionsOf,
  reportedFacts,
  restrictionOn,
  restrictionsOf,
  unmetAmong,
} from '../../../model/network/restrictions.ts';
import type { Service } from '../../../model/objects.ts';
import { adoptedLabel } from '../../../model/volumes/conversion.ts';
import type { Obstacle } from '../../../protocol/api/apps.ts';
import type { View } from '../../../server/state/view.ts';

const obstacleOf = (
  node: string,
  port: number,
  unmet: ReturnType<typeof unmetAmong>,
): Obstacle | readonly [] =>
  unmet === undefined
    ? []
    : {
        kind: 'firewall',
        message: `${node} would not serve its port ${port}, because it lacks a firewall rule of ${unmet.node}`,
        hint: `add it there: ${unmet.rules}`,
      };

/** `nodes`: those on which the app would continue. */
export function firewallObstacles(
  services: readonly Service[],
  nodes: readonly string[],
  view: Pick<View, 'nodes'>,
): readonly Obstacle[] {
  const facts = reportedFacts(view.nodes.values(), services);
  const factsOf = (node: string): PortFacts | undefined => facts.get(node);
  const listeners = [...facts.values()].flatMap(({ listening = [] }) => listening);
  const ofPrograms = services.flatMap(({ metadata: { name, labels } }) =>
    listeners
      .filter(({ service }) => service === name)
      .flatMap((listener) => {
        const required = inputRestrictionsOf(factsOf, [labels[adoptedLabel] ?? []].flat(), listener);
        return nodes.flatMap((node) =>
          obstacleOf(
            node,
            listener.port,
            unmetAmong(required, inputRestrictionsOf(factsOf, [node], listener)[0]),
          ),
        );
      }),
  );
  const published = services.flatMap(({ metadata: { name: service, labels }, spec }) =>
    servicePorts(spec).flatMap(({ protocol, publish: port, target, count }) => {
      if (port === undefined) return [];
      const destination = { protocol, port, target: target ?? port, count };
      const required = restrictionsOf(
        factsOf,
        { service, home: labels[adoptedLabel], nodes: [] },
        destination,
      );
      return nodes.flatMap((node) =>
        obstacleOf(node, port, unmetAmong(required, restrictionOn(factsOf(node), service, destination))),
      );
    }),
  );
  return [...published, ...ofPrograms];
}
