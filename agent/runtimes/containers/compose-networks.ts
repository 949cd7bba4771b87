// Borrows the subnet of a network that Compose has left for the stopped containers of an app's project. An engine gives a subnet to only
// one network, so that one is removed. The app's network has its description as a label, and it is restored from that if the app's goes while those containers
// still exist, as when an adoption fails.

import { parseJson } from '../../../src/lib/json.ts';
import { networkKeyOf } from '../../../src/model/network/shared-networks.ts';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import type { NetworkState } from './subnets.ts';

export const borrowedLabel = 'orion.borrowed';

const projectLabel = 'com.docker.compose.project';

export interface ListedNetwork extends NetworkState {
  readonly Name: string;
  readonly Internal?: boolean;
  readonly EnableIPv6?: boolean;
  readonly Options?: object | null;
}

interface Endpoint {
  readonly Aliases?: readonly string[] | null;
  readonly IPAMConfig?: object | null;
}

export interface Attached {
  readonly Id: string;
  readonly State: string;
  readonly Labels?: Readonly<Record<string, string>> | null;
  readonly NetworkSettings?: { readonly Networks?: Readonly<Record<string, Endpoint>> | null } | null;
}

interface Borrowed {
  readonly network: ListedNetwork;
  /** By the id of the container. */
  readonly endpoints: Readonly<Record<string, Endpoint>>;
}

/** Also the stopped ones. */
export async function containersOn(engine: Engine, network: string): Promise<readonly Attached[]> {
  const all = await engine.ask<readonly Attached[]>({ path: '/containers/json?all=true' });
  return all.filter(({ NetworkSettings }) => Object.hasOwn(NetworkSettings?.Networks ?? {}, network));
}

export const disconnect = (engine: Engine, network: string, Container: string): Promise<void> =>
  engine.perform({
    method: 'POST',
    path: `/networks/${network}/disconnect`,
    body: { Container, Force: true },
  });

export const isOfProject = (app: string, { Labels }: Pick<NetworkState, 'Labels'>): boolean =>
  networkKeyOf(`${Labels?.[projectLabel] ?? ''}_default`) === `${app}_default`;

/** Removes `network`, and returns the value of the label. Undefined if a container runs on it, or one of another project needs it. */
export async function borrow(
  engine: Engine,
  app: string,
  network: ListedNetwork,
): Promise<string | undefined> {
  const { Name, Driver, Internal, EnableIPv6, Options, Labels, IPAM } = network;
  const containers = await containersOn(engine, Name);
  const isLeft = (one: Attached): boolean =>
    isOfProject(app, one) && ['exited', 'created', 'stopped'].includes(one.State);
  if (Driver !== 'bridge' || !containers.every(isLeft)) return undefined;
  const endpoints: Record<string, Endpoint> = {};
  for (const { Id } of containers) {
    const inspected = await engine.ask<Attached>({ path: `/containers/${Id}/json` });
    const { Aliases, IPAMConfig } = inspected.NetworkSettings?.Networks?.[Name] ?? {};
    endpoints[Id] = { Aliases: Aliases ?? null, IPAMConfig: IPAMConfig ?? null };
  }
  // Docker removes it anyway, and then refuses to start these containers, which is better than a start without a network.
  if (await engine.isPodman()) for (const { Id } of containers) await disconnect(engine, Name, Id);
  await engine.perform({ method: 'DELETE', path: `/networks/${Name}` });
  return JSON.stringify({
    network: { Name, Driver, Internal, EnableIPv6, Options, Labels, IPAM },
    endpoints,
  });
}

/** Call after the network with this label was removed. */
export async function giveBack(engine: Engine, label: string): Promise<void> {
  const { network, endpoints } = parseJson(label) as Borrowed;
  const present: string[] = [];
  for (const id of Object.keys(endpoints))
    if (await engine.ask<Attached>({ path: `/containers/${id}/json` }).catch(ignoreMissing)) present.push(id);
  const path = `/networks/${network.Name}`;
  if (present.length === 0 || (await engine.ask<ListedNetwork>({ path }).catch(ignoreMissing)) !== undefined)
    return;
  await engine.perform({ method: 'POST', path: '/networks/create', body: network });
  for (const Container of present) {
    if (!(await engine.isPodman())) await disconnect(engine, network.Name, Container);
    await engine.perform({
      method: 'POST',
      path: `${path}/connect`,
      body: { Container, EndpointConfig: endpoints[Container] },
    });
  }
}
