// `PUT` and `DELETE /api/addresses/shared`.

import { OrionError } from '../../lib/errors.ts';
import type { AddressSpec } from '../../model/network/address-schema.ts';
import { addressName, sharedAddressIn } from '../../model/network/shared-address.ts';
import { sendWritten } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { invalid, preconditionsOf, queryOf } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import {
  idempotencyKey,
  ifMatch,
  objectResponse,
  type Spec,
  submitting,
} from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import type { AddressReports } from '../../server/dispatcher/address-reports.ts';
import type { View } from '../../server/state/view.ts';
import { addressLimits } from './limits.ts';
import { addressModel } from './schema.ts';

export const addressSpec = {
  put: {
    method: 'put',
    path: '/api/addresses/{name}',
    access: 'admin',
    tag: 'addresses',
    summary: 'Set the shared address',
    description:
      'The name is `shared`. Refused if the address is in use, or if no connected node can hold it.',
    headers: [ifMatch, idempotencyKey],
    body: { schema: 'AddressBody', required: true },
    responses: {
      200: objectResponse('Address', 'the object was updated'),
      201: objectResponse('Address', 'the object was created'),
    },
    errors: ['INVALID', 'PRECONDITION_FAILED', ...submitting],
  },
  delete: deletion('Address', { summary: 'Remove the shared address from its holder' }, { access: 'admin' }),
} as const satisfies Spec;

export const addressRoutes = (agents: Pick<AddressReports, 'probe'>): readonly Handler[] => [
  handleDeletion(addressSpec.delete, 'address.delete'),

  handle(addressSpec.put, async ({ context, request, reply, params, readBody }) => {
    queryOf(request, []);
    const { ownMac, ...rest } = await readBody();
    const spec = { ...rest, ...(ownMac === true && { ownMac }) };
    if (params.name !== addressName)
      throw invalid([
        { path: 'metadata.name', message: `a cluster has one address, named "${addressName}"` },
      ]);
    const preconditions = preconditionsOf(request, { match: true, create: false });
    if (context.controlPlane.controlTerm() === undefined)
      return passOn(context, request, reply, addressLimits.setMs);
    const view = context.viewOf(request.raw);
    // `submit` responds to a repeated request, and reports a level that is too low.
    const isNew = view.operation(originOf(request).operation) === undefined;
    if (isNew && view.level >= addressModel.commands['address.put']) await assertUsable(agents, view, spec);
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'address.put', spec, ...preconditions }),
    );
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
    nodes.map(async ({ metadata: { name } }) => ({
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
