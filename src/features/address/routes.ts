// The routes that set the shared address, keep the address of a node, and delete either.

import { isIPv4 } from 'node:net';
import { isLoopback } from '../../lib/address.ts';
import { OrionError } from '../../lib/errors.ts';
import type { AddressSpec } from '../../model/network/address-schema.ts';
import { isKeptAddress, keptAddressesMax, nameOfMain } from '../../model/network/kept-address.ts';
import { addressName, sharedAddressIn } from '../../model/network/shared-address.ts';
import { isWitness } from '../../model/scheduling/witness.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { invalid } from '../../server/api/request.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { action, deletion, replacement } from '../../server/api/spec/object-writes.ts';
import { idempotencyKey, ifMatch, nothing, type Spec } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import type { View } from '../../server/state/view.ts';
import { mainAddressOf } from './kept-plan.ts';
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
  delete: deletion('Address', {
    access: 'admin',
    summary: 'Remove an address from its holder',
    description: "A node's address is kept again if an app was adopted there, or a port names it.",
  }),
  keep: action('Address', 'keep', {
    access: 'admin',
    summary: 'Let another node answer at the address of a node while that is down',
    description: 'The name is that of the node.',
    body: { schema: 'KeepAddressBody', required: false },
    responses: { 204: nothing('the choice was recorded') },
  }),
} as const satisfies Spec;

export const addressRoutes = (agents: Pick<AddressReports, 'probe' | 'linksOf'>): readonly Handler[] => [
  handleDeletion(addressSpec.delete, 'address.delete'),

  handle(addressSpec.keep, async (call) => {
    const { off = false } = await call.readBody();
    if (!call.isLeader()) return call.forward();
    const node = call.params.name;
    const address = addressToKeep(node, { off, links: agents.linksOf(node), view: call.view });
    await call.commit({ kind: 'address.keep', node, address, off });
    return call.reply.code(204).send();
  }),

  handle(addressSpec.put, async (call) => {
    const { request, params, view } = call;
    const { ownMac, ...rest } = await call.readBody();
    const spec = { ...rest, ...(ownMac === true && { ownMac }) };
    if (params.name !== addressName)
      throw invalid([
        { path: 'metadata.name', message: `a cluster has one shared address, named "${addressName}"` },
      ]);
    const preconditions = call.readPreconditions();
    if (!call.isLeader()) return call.forward();
    // Apply responds to a repeated request.
    const isNew = view.operation(originOf(request).operation) === undefined;
    if (isNew) await assertUsable(agents, view, spec);
    return call.write({ kind: 'address.put', spec, ...preconditions });
  }),
];

/** Throws NOT_FOUND or CONFLICT. */
function addressToKeep(
  name: string,
  { off, links, view }: { off: boolean; links: ReturnType<AddressReports['linksOf']>; view: View },
): string {
  const kept = [...view.table('address').values()].filter(isKeptAddress);
  const node = view.nodes.get(name);
  if (isWitness(node) && !off) throw new OrionError('CONFLICT', `${name} is a witness, and serves no port.`);
  const own = kept.filter(({ spec }) => spec.node === name);
  const known = node === undefined ? own[0] : own.find(({ metadata }) => metadata.name === nameOfMain(name));
  if (known !== undefined) return known.spec.address;
  if (node === undefined) throw new OrionError('NOT_FOUND', `There is no node "${name}".`);
  const inCluster = node.status.address;
  const address = mainAddressOf({ address: inCluster, links }) ?? inCluster;
  if (!isIPv4(address) || isLoopback(inCluster))
    throw new OrionError('CONFLICT', `${name} has no IPv4 address in a local network.`);
  const other = kept.find(({ spec }) => spec.address === address && spec.node !== name)?.spec.node;
  if (other !== undefined) throw new OrionError('CONFLICT', `${address} is kept as the address of ${other}.`);
  if (kept.length >= keptAddressesMax)
    throw new OrionError('CONFLICT', `A cluster keeps at most ${keptAddressesMax} addresses.`);
  return address;
}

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
  const kept = [...view.table('address').values()].find((one) => one.spec.address === address);
  const user = owner?.metadata.name ?? kept?.spec.node;
  if (user !== undefined) throw inUse(`the node ${user}`);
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
