// The address of a service's published ports that name none (src/model/network/default-address.ts).

import {
  bindingOption,
  defaultAddressLabel,
  labelOfAddress,
  restrictedTo,
} from '../../../model/network/default-address.ts';
import { canonicalAddress } from '../../../model/network/listening-address.ts';
import type { Field } from '../load/field.ts';
import type { App, Member } from './app.ts';
import { isBridge, type JoinedNetwork, joinedNetworksOf } from './shared-networks.ts';

/** Returns it, or undefined for all addresses. Throws INVALID. */
export function setDefaultAddress(member: Member, app: App): string | undefined {
  const { title, service, draft } = member;
  const bridges = joinedNetworksOf(member, app).filter(isBridge);
  const network = service.get('network_mode')?.text() === 'bridge' ? 'bridge' : gatewayOf(bridges);
  const written = typeof network === 'object' ? writtenFor(network, app) : undefined;
  const adopted = Object.hasOwn(app.defaultAddresses, title) ? app.defaultAddresses[title] : undefined;
  const known = app.storage.serviceNamed(draft.name);
  const ofEngine =
    adopted ??
    (known === undefined && written === undefined ? forNewService(network, app) : known?.defaultAddress);
  if (ofEngine !== undefined) draft.label(defaultAddressLabel, labelOfAddress(ofEngine)); // B1
  return adopted ?? restrictedTo(written) ?? ofEngine;
}

/** A service that is added from another machine gets the address of the others. */
function forNewService(network: JoinedNetwork | string | undefined, app: App): string | undefined {
  const { cluster, storage } = app;
  const name = typeof network === 'object' ? network.name : (network ?? '');
  const { networks = [], ofNewNetworks } = cluster?.engineAddresses ?? {};
  const { address: ofEngine } = networks.find((one) => one.name === name) ?? { address: ofNewNetworks };
  return ofEngine ?? storage.services.map(({ defaultAddress }) => defaultAddress).find(Boolean);
}

/** Reads a key without marking the others as read. */
const peek = ({ content }: Field, key: string): Field | undefined =>
  content instanceof Map ? content.get(key) : undefined;

const priorityOf = ({ options }: JoinedNetwork): number => Number(peek(options, 'gw_priority')?.content ?? 0);

/** Docker publishes on the network that is the container's gateway: by priority, and then by name. */
export function gatewayOf(networks: readonly JoinedNetwork[]): JoinedNetwork | undefined {
  return networks
    .filter((one) => !one.isInternal)
    .toSorted((a, b) => priorityOf(b) - priorityOf(a) || (a.name < b.name ? -1 : 1))[0];
}

function writtenFor({ key }: JoinedNetwork, { project }: App): string | undefined {
  const options = project.model.get('networks')?.get(key)?.get('driver_opts');
  const field = options && peek(options, bindingOption) && options.get(bindingOption);
  const text = field?.text();
  if (field === undefined || text === undefined || canonicalAddress(text) !== undefined) return text;
  throw field.error(`"${text}" is not an IP address`);
}
