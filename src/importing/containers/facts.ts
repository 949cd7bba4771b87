// The parts of a container that are both compared with a file and written to one, in the same form for Docker and Podman.

import { bindingOption, restrictedTo } from '../../model/network/default-address.ts';
import { canonicalAddress } from '../../model/network/listening-address.ts';
import type { Config, Container, Host, Inspected, Mount } from './inspected.ts';

interface Binding {
  /** Empty for all addresses. */
  readonly address: string;
  /** Empty, or a range, if the engine chooses. */
  readonly published: string;
  /** Such as `80/tcp`. */
  readonly port: string;
}

const listed = (bindings: Inspected['HostConfig']['PortBindings']): readonly Binding[] =>
  Object.entries(bindings ?? {}).flatMap(([port, all]) =>
    (all ?? []).map(({ HostIp, HostPort }) => ({ address: HostIp, published: HostPort, port })),
  );

const requestedPortsOf = ({ HostConfig }: Inspected): readonly Binding[] => listed(HostConfig.PortBindings);

/** The bindings of a running container for which it has named no address. */
function impliedOf(container: Inspected): readonly Binding[] {
  const keyOf = ({ address, port }: Binding): string => `${canonicalAddress(address)} ${port}`;
  const named = new Set(
    requestedPortsOf(container)
      .filter(({ address }) => address !== '')
      .map(keyOf),
  );
  // Some engines add :: to a port that names 0.0.0.0.
  const isNamed = (one: Binding): boolean =>
    named.has(keyOf(one)) || (one.address === '::' && named.has(keyOf({ ...one, address: '0.0.0.0' })));
  return listed(container.NetworkSettings.Ports).filter((one) => !isNamed(one));
}

/**
 * The address of its ports that name none. Empty for all, which an engine reports as 0.0.0.0 and ::. Without such a binding, the
 * network that is its gateway decides.
 */
export function defaultAddressOf(container: Inspected, { networks }: Host): string {
  const bound = impliedOf(container).map(({ address }) => restrictedTo(address));
  if (bound.length > 0) return bound.includes(undefined) ? '' : (bound[0] ?? '');
  const joined = container.NetworkSettings.Networks ?? {};
  const [gateway] = networks
    .filter(({ Name, Internal }) => Object.hasOwn(joined, Name) && Internal !== true)
    .toSorted((a, b) => (a.Name < b.Name ? -1 : 1));
  return restrictedTo(gateway?.Options?.[bindingOption]) ?? '';
}

/** With the addresses and numbers that the engine has chosen, at which clients find it today. */
export function portsOf(container: Inspected, host: Host): readonly Binding[] {
  const usual = defaultAddressOf(container, host);
  const requested = requestedPortsOf(container).map(({ address, published, port }) => ({
    address: address || usual,
    published,
    port,
  }));
  const actual = listed(container.NetworkSettings.Ports);
  if (actual.length === 0) return requested;
  const fixed = requested.filter(({ published }) => /^[1-9]\d*$/.test(published));
  const keyOf = ({ port, published }: Binding): string => `${published}:${port}`;
  const known = new Set(fixed.map(keyOf));
  const implied = new Set(impliedOf(container).map(keyOf));
  const chosen = actual
    .filter((one) => !known.has(keyOf(one)))
    .map((one) => ({
      address: implied.has(keyOf(one)) ? usual : one.address,
      published: one.published,
      port: one.port,
    }));
  return [...fixed, ...new Map(chosen.map((one) => [JSON.stringify(one), one])).values()];
}

/** A name without a value unsets a variable of the image. */
export const variablesIn = (config: Config | null | undefined): Map<string, string | undefined> =>
  new Map(
    (config?.Env ?? []).map((pair) => {
      const [name = '', value] = pair.split(/=(.*)/s);
      return [name, value];
    }),
  );

/** Includes those of its image, but not those that Podman adds. */
export function variablesOf(
  { Config, image }: Container,
  { isPodman }: Host,
): Map<string, string | undefined> {
  const [variables, ofImage] = [variablesIn(Config), variablesIn(image?.Config)];
  // Podman 5 leaves HOME empty if the image does not list the user.
  const added = { container: ['podman'], TERM: ['xterm'], HOSTNAME: [Config.Hostname], HOME: ['/root', ''] };
  for (const [name, values] of isPodman ? Object.entries(added) : [])
    if (values.some((one) => one === variables.get(name)) && !ofImage.has(name)) variables.delete(name);
  return variables;
}

export function entrypointOf({ Config, Path, Args }: Inspected, { isPodman }: Host): readonly string[] {
  const words = Config.Entrypoint ?? [];
  if (words.join('') === '') return [];
  if (!isPodman || words.length === 1) return words;
  // Podman 4 reports the entrypoint split at each space.
  const all = [Path, ...(Args ?? [])];
  return all.slice(0, all.length - (Config.Cmd?.length ?? 0));
}

/** Sorted, because the engine's order is random. */
export const mountsOf = ({ Mounts }: Inspected): readonly Mount[] =>
  (Mounts ?? []).toSorted((a, b) => (a.Destination < b.Destination ? -1 : 1));

export const isAnonymous = ({ Name = '' }: Mount): boolean => /^[0-9a-f]{64}$/.test(Name);

/** The names of its networks, without the engine's default one. */
export const networksOf = ({ NetworkSettings }: Inspected): readonly string[] =>
  Object.keys(NetworkSettings.Networks ?? {})
    .filter((name) => !['bridge', 'podman', 'host', 'none', 'pasta', 'slirp4netns'].includes(name))
    .toSorted();

/** Such as `nginx:latest` for `docker.io/library/nginx`. */
export function canonicalImage(name: string): string {
  const short = name.replace(/^(?:index\.)?docker\.io\//, '').replace(/^library\//, '');
  return /[:@][^/]*$/.test(short) ? short : `${short}:latest`;
}
