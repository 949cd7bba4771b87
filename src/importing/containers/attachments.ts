// The mounts and networks of containers as keys of their Compose services, and the definitions that those refer to.

import { basename } from '../../lib/posix-path.ts';
import { isLanDriver } from '../../model/network/lan.ts';
import { validName } from '../compose/translate/names.ts';
import { isAnonymous, mountsOf, networksOf } from './facts.ts';
import {
  type Container,
  type Group,
  isUnset,
  joinedIn,
  type Mount,
  type MountRequest,
  nameOf,
  serviceOf,
} from './inspected.ts';
import type { Keys } from './settings.ts';

const given = <T>(value: T): T | undefined => (isUnset(value) ? undefined : value);

export class Attachments {
  /** The top-level `volumes`, `networks` and `configs` of the containers so far. */
  readonly volumes = new Map<string, Keys>();
  readonly networks = new Map<string, Keys>();
  readonly configs = new Map<string, Keys>();
  readonly #group: Group;

  constructor(group: Group) {
    this.#group = group;
  }

  /** `hasReplicas`: each container of the service has anonymous volumes of its own. */
  keysOf(container: Container, hasReplicas: boolean): Keys {
    const { NetworkMode, PidMode = '', IpcMode = '', Mounts, Tmpfs } = container.HostConfig;
    const requestFor = ({ Destination }: Mount): MountRequest | undefined =>
      Mounts?.find(({ Target }) => Target.replace(/(?<=.)\/$/, '') === Destination);
    const networks = networksOf(container);
    return {
      volumes: mountsOf(container)
        .filter(({ Destination }) => Tmpfs?.[Destination] === undefined)
        .map((mount) => this.#mountOf(mount, requestFor(mount), hasReplicas)),
      tmpfs: Object.entries(Tmpfs ?? {}).map(([path, options]) =>
        options === '' ? path : `${path}:${options}`,
      ),
      configs: Object.entries(container.givenFiles ?? {}).map(([target, content]) => {
        const source = validName(`${serviceOf(container)}${target}`);
        const key =
          (this.configs.get(source)?.['content'] ?? content) === content
            ? source
            : `${source}-${this.configs.size}`;
        this.configs.set(key, { content });
        return { source: key, target };
      }),
      network_mode: networks.length > 0 ? undefined : (this.#modeOf(NetworkMode) ?? 'bridge'),
      networks: Object.fromEntries(networks.map((name) => this.#endpointOf(container, name))),
      ...this.#linksOf(container),
      pid: this.#modeOf(PidMode),
      ipc: this.#modeOf(IpcMode) ?? (this.#isIpcShared(container) ? 'shareable' : undefined),
    };
  }

  #modeOf(mode: string): string | undefined {
    const owner = joinedIn(this.#group, mode);
    if (owner !== undefined) return `service:${serviceOf(owner)}`;
    return /^(?:host$|none$|container:)/.test(mode) ? mode : undefined;
  }

  #isIpcShared(container: Container): boolean {
    const group = this.#group;
    return group.containers.some(({ HostConfig }) => joinedIn(group, HostConfig.IpcMode ?? '') === container);
  }

  #mountOf(mount: Mount, request: MountRequest | undefined, hasReplicas: boolean): Keys {
    const { Type: type, Destination: target, Propagation = '' } = mount;
    const flags = mount.Mode?.split(',') ?? [];
    const common = { target, read_only: given(!mount.RW) };
    if (type === 'tmpfs') {
      const { SizeBytes: size, Mode: mode } = request?.TmpfsOptions ?? {};
      return { type, ...common, tmpfs: given({ size, mode }) };
    }
    if (type === 'volume') {
      const source = hasReplicas && isAnonymous(mount) ? undefined : this.#volumeOf(mount);
      const { NoCopy = flags.includes('nocopy'), Subpath: subpath } = request?.VolumeOptions ?? {};
      return { type, source, ...common, volume: given({ nocopy: given(NoCopy), subpath }) };
    }
    const bind = {
      propagation: ['', 'rprivate'].includes(Propagation) ? undefined : Propagation,
      selinux: flags.find((flag) => /^z$/i.test(flag)),
    };
    return { type, source: mount.Source, ...common, bind: given(bind) };
  }

  /** Returns its key. That of an anonymous volume says where it is mounted. */
  #volumeOf(mount: Mount): string {
    const { Name: name = '', Destination } = mount;
    const known = [...this.volumes].find(([, volume]) => volume['name'] === name);
    if (known !== undefined) return known[0];
    const { Driver = 'local', Options } = this.#group.host.volumes.find(({ Name }) => Name === name) ?? {};
    const short = isAnonymous(mount)
      ? validName(`${basename(Destination)}-${name.slice(0, 6)}`)
      : this.#shortOf(name);
    const key = this.#group.host.volumes.some(({ Name }) => Name === short) ? name : short;
    this.volumes.set(key, {
      name: name === `${this.#group.name}_${key}` ? undefined : name,
      driver: Driver === 'local' ? undefined : Driver,
      driver_opts: given(Options),
    });
    return key;
  }

  #endpointOf(container: Container, name: string): readonly [string, Keys] {
    const joined = container.NetworkSettings.Networks?.[name] ?? {};
    const { Aliases, IPAMConfig, DriverOpts, GwPriority } = joined;
    const driver = this.#group.host.networks.find(({ Name }) => Name === name)?.Driver ?? '';
    // The devices of the LAN know these, also if the engine has chosen them.
    const inLan = isLanDriver(driver) ? joined : {};
    const implied = new Set([
      container.Id.slice(0, 12),
      container.Config.Hostname,
      nameOf(container),
      serviceOf(container),
    ]);
    const endpoint = {
      aliases: given(Aliases?.filter((alias) => !implied.has(alias))),
      ipv4_address: given(IPAMConfig?.IPv4Address || inLan.IPAddress),
      ipv6_address: given(IPAMConfig?.IPv6Address || inLan.GlobalIPv6Address),
      mac_address: driver === 'macvlan' ? given(inLan.MacAddress) : undefined,
      gw_priority: given(GwPriority),
      link_local_ips: given(IPAMConfig?.LinkLocalIPs),
      driver_opts: given(DriverOpts),
    };
    return [this.#networkOf(name), endpoint];
  }

  /** Returns its key. Only a bridge that Compose has named after the project is private to it. */
  #networkOf(name: string): string {
    const { name: project, host, containers } = this.#group;
    const network = host.networks.find(({ Name }) => Name === name);
    const key = this.#shortOf(name);
    const isOwn = key !== name && network?.Labels?.['com.docker.compose.project'] === project;
    if (!isOwn || isLanDriver(network.Driver)) {
      const free = host.networks.some(({ Name }) => Name === `${project}_${name}`)
        ? `${name}.external`
        : name;
      this.networks.set(free, { name, external: true });
      return free;
    }
    const hasFixed = containers.some((one) => !isUnset(one.NetworkSettings.Networks?.[name]?.IPAMConfig));
    this.networks.set(key, {
      internal: given(network.Internal),
      enable_ipv6: given(network.EnableIPv6),
      driver_opts: given(network.Options),
      ipam: hasFixed
        ? {
            config: network.IPAM?.Config?.map(({ Subnet, Gateway }) => ({
              subnet: Subnet,
              gateway: given(Gateway),
            })),
          }
        : undefined,
    });
    return key;
  }

  #shortOf(name: string): string {
    const prefix = `${this.#group.name}_`;
    return (name.startsWith(prefix) && name.slice(prefix.length)) || name;
  }

  #linksOf({ NetworkSettings }: Container): Keys {
    const [links, external] = [new Set<string>(), new Set<string>()];
    for (const link of Object.values(NetworkSettings.Networks ?? {}).flatMap(({ Links }) => Links ?? [])) {
      const [name = '', alias = name] = link.split(':');
      const target = joinedIn(this.#group, `container:${name}`);
      if (target === undefined) external.add(link);
      else links.add(`${serviceOf(target)}:${alias}`);
    }
    return { links: [...links], external_links: [...external] };
  }
}
