// `PUT` and `DELETE /api/addresses/shared`.

import type { FastifyInstance } from 'fastify';
import { OrionError } from '../../lib/errors.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { type AddressSpec, addressSpecSchema } from '../../model/network/address-schema.ts';
import { addressName, sharedAddressIn } from '../../model/network/shared-address.ts';
import { type ApiContext, sendWritten } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { bodyTextOf, invalid, preconditionsOf, queryOf } from '../../server/api/request.ts';
import { deleteRoute } from '../../server/api/resources/deleting.ts';
import { deletion } from '../../server/api/spec/object-writes.ts';
import {
  idempotencyKey,
  ifMatch,
  objectResponse,
  type Route,
  submitting,
} from '../../server/api/spec/route.ts';
import { originOf, submit } from '../../server/api/submit.ts';
import type { View } from '../../server/state/view.ts';
import { addressLimits } from './limits.ts';
import { addressModel } from './schema.ts';

export const addressSpec: readonly Route[] = [
  {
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
  deletion('Address', { summary: 'Remove the shared address from its holder' }, { access: 'admin' }),
];

export function addressRoutes(app: FastifyInstance, context: ApiContext): void {
  const { controlPlane, bodies } = context;
  deleteRoute(app, context, 'Address', 'address.delete');

  app.put<{ Params: { name: string } }>('/api/addresses/:name', async (request, reply) => {
    queryOf(request, []);
    const shape = { required: ['address'], optional: ['interface', 'ownMac'] };
    const { ownMac, ...rest } = parseFields(
      addressSpecSchema,
      await bodies.fields(bodyTextOf(request), shape),
    );
    const spec = { ...rest, ...(ownMac === true && { ownMac }) };
    if (request.params.name !== addressName)
      throw invalid([
        { path: 'metadata.name', message: `a cluster has one address, named "${addressName}"` },
      ]);
    const preconditions = preconditionsOf(request, { match: true, create: false });
    if (controlPlane.controlTerm() === undefined) return passOn(context, request, reply, addressLimits.setMs);
    const view = context.viewOf(request.raw);
    // `submit` responds to a repeated request, and reports a level that is too low.
    const isNew = view.operation(originOf(request).operation) === undefined;
    if (isNew && view.level >= addressModel.commands['address.put']) await assertUsable(context, view, spec);
    return sendWritten(
      reply,
      await submit(context, request, { kind: 'address.put', spec, ...preconditions }),
    );
  });
}

/** Throws CONFLICT. */
async function assertUsable({ probeAddress }: ApiContext, view: View, spec: AddressSpec): Promise<void> {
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
      result: await probeAddress?.(name, spec, addressLimits.inUseMs),
    })),
  );
  const [mac] = results.flatMap(({ result }) => result?.mac ?? []);
  if (mac !== undefined && sharedAddressIn(view)?.spec.address !== address) throw inUse(`the device ${mac}`);
  if (results.some(({ result }) => result?.problem === undefined)) return;
  const reasons = results
    .slice(0, addressLimits.listedMax)
    .map(({ name, result }) => `${name}: ${result?.problem}`);
  throw new OrionError(
    'CONFLICT',
    `No node can hold ${address}. ${reasons.join('; ') || 'Start an agent first'}.`,
  );
}
