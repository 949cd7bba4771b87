// `PUT` and `DELETE /api/addresses/shared`.

import { OrionError } from '../../lib/errors.ts';
import type { AddressSpec } from '../../model/network/address-schema.ts';
import { addressName, sharedAddressIn } from '../../model/network/shared-address.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { invalid } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion, replacement } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, ifMatch, type Spec } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import type { View } from '../../server/state/view.ts';
import { addressLimits } from './limits.ts';
import type { AddressReports } from './reports.ts';

export const addressSpec = {
  put: replacement('Address', 'AddressBody', {
    access: 'admin',
    summary: 'Set the shared address',
    description:
      'The name is `shared`. Refused if the address is in use, or if no connected node can hold it.',
    headers: [ifMatch, idempotencyKey],
  }),
  delete: deletion('Address', { access: 'admin', summary: 'Remove the shared address from its holder' }),
} as const satisfies Spec;

export const addressRoutes = (agents: Pick<AddressReports, 'probe'>): readonly Handler[] => [
  handleDeletion(addressSpec.delete, 'address.delete'),

  handle(addressSpec.put, async (call) => {
    const { request, params, view } = call;
    const { ownMac, ...rest } = await call.readBody();
    const spec = { ...rest, ...(ownMac === true && { ownMac }) };
    if (params.name !== addressName)
      throw invalid([
        { path: 'metadata.name', message: `a cluster has one address, named "${addressName}"` },
      ]);
    const preconditions = call.readPreconditions();
    if (!call.isLeader()) return call.forward();
    // Apply responds to a repeated request.
    const isNew = view.operation(originOf(request).operation) === undefined;
    if (isNew) await assertUsable(agents, view, spec);
    return call.write({ kind: 'address.put', spec, ...preconditions });
  }),
];

/** Throws CONFLICT. */
async function assertUsable(
  agents: Pick<AddressReports, 'probe'>,
  view: View,
  spec: AddressSpec,
): Promise<void> {
  const { address } = spec;
  const inUse = (user: string): OrionError =>
    new OrionError(
      'CONFLICT',
      `${address} is already in use by ${user}. Choose a free address outside the router's DHCP range.`,
    );
  const nodes = [...view.nodes.values()];
  const owner = nodes.find(({ status }) => status.address === address);
  if (owner !== undefined) throw inUse(`the node ${owner.metadata.name}`);
  const results = await Promise.all(
    nodes
      .filter((node) => !isWitness(node))
      .map(async ({ metadata: { name } }) => ({
        name,
        result: await agents.probe(name, spec, addressLimits.inUseMs),
      })),
  );
  const [mac] = results.flatMap(({ result }) => result.mac ?? []);
  if (mac !== undefined && sharedAddressIn(view)?.spec.address !== address) throw inUse(`the device ${mac}`);
  if (results.some(({ result }) => result.problem === undefined)) return;
  const reasons = results
    .slice(0, addressLimits.listedMax)
    .map(({ name, result }) => `${name}: ${result.problem}`);
  throw new OrionError(
    'CONFLICT',
    `No node can hold ${address}. ${reasons.join('; ') || 'Start an agent first'}.`,
  );
}
