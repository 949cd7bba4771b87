// Warns of replicas to which the clients of a published port still look local.

import { isLoopback } from '../../lib/address.ts';
import { agentSupports } from '../../model/capabilities.ts';
import type { Condition } from '../../model/metadata.ts';
import { sharesLoopback } from '../../model/network/client-source.ts';
import { servicePorts } from '../../model/network/published-ports.ts';
import type { Assignment, Node, Service } from '../../model/objects.ts';
import { isLive } from '../../model/services/replica.ts';

export function sourceWarnings(
  { metadata, spec }: Service,
  own: readonly Assignment[],
  nodes: readonly Node[],
): readonly Condition[] {
  const isExposed = servicePorts(spec).some(
    ({ publish, address }) => publish !== undefined && (address === undefined || !isLoopback(address)),
  );
  if (!isExposed || spec.runtime === 'static') return [];
  const replicas = own.filter((one) => isLive(one) && sharesLoopback(one.spec.workload));
  const outdated = nodes.find(
    (node) => !agentSupports(node, 'level3') && replicas.some((one) => one.spec.node === node.metadata.name),
  );
  if (outdated === undefined && replicas.every((one) => one.spec.workload.level !== undefined)) return [];
  const hint =
    outdated === undefined ? `run \`orion restart ${metadata.name}\`` : `upgrade ${outdated.metadata.name}`;
  return [
    {
      type: 'ClientSource',
      status: 'False',
      reason: 'LooksLocal',
      message: `${hint}: clients of other machines come from 127.0.0.1, which may bypass a password`,
      lastTransitionTime: metadata.createdAt,
    },
  ];
}
