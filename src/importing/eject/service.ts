// Writes a container of an app as a service of Compose, except for its image, variables, mounts and networks (project.ts).

import { fnv1a } from '../../lib/fnv.ts';
import { isRaw } from '../../model/documents/raw.ts';
import type { KeptPort } from '../../model/network/hosts.ts';
import { spanText } from '../../model/network/port-ranges.ts';
import type { ServiceSpec } from '../../model/objects.ts';
import { checkDefaults, startSecondsDefault } from '../../model/services/health.ts';

/** How the services of an app refer to each other in Compose. */
interface Neighbours {
  readonly titleOf: (service: string) => string;
  /** The name of its container, if it is a service of another app. */
  readonly containerOf?: (service: string) => string | undefined;
  /** The `condition` with which others depend on it. */
  readonly conditionOf: (service: string) => string;
}

/** The keys with which a service can reach into its machine, besides its mounts. */
export const privilegedKeys = [
  'privileged',
  'cap_add',
  'devices',
  'security_opt',
  'sysctls',
  'ulimits',
  'network_mode',
  'pid',
  'ipc',
  'runtime',
  'device_cgroup_rules',
  'userns_mode',
  'cgroup',
  'uts',
] as const;

const restartPolicies = { always: 'unless-stopped', 'on-failure': 'on-failure', never: 'no' } as const;

const nonEmpty = <Item>(items: readonly Item[]): readonly Item[] | undefined =>
  items.length > 0 ? items : undefined;

/** Values are not escaped for Compose's interpolation, and absent ones are undefined. */
export function composeServiceOf(spec: ServiceSpec, neighbours: Neighbours): object {
  const { container = {}, stop, resources, dependsOn, waitFor, restartWith } = spec;
  const { titleOf, containerOf, conditionOf } = neighbours;
  const joined = (mode: string | undefined): string | undefined =>
    mode?.replace(/^service:(.*)/, (_, service: string) => {
      const name = containerOf?.(service);
      return name === undefined ? `service:${titleOf(service)}` : `container:${name}`;
    });
  const gpus = gpusOf(spec);
  return {
    entrypoint: spec.command,
    command: nonEmpty(spec.args),
    working_dir: spec.path === '/' ? undefined : spec.path,
    user: container.user,
    restart: container.retry === false ? 'no' : restartPolicies[spec.restart],
    scale: scaleOf(spec) === 1 ? undefined : scaleOf(spec),
    depends_on:
      dependsOn &&
      Object.fromEntries(
        dependsOn.map((one) => [
          titleOf(one),
          {
            condition: waitFor?.[one] === 'started' ? 'service_started' : conditionOf(one),
            required: waitFor?.[one] === 'settled' ? false : undefined,
            restart: restartWith?.includes(one) || undefined,
          },
        ]),
      ),
    healthcheck: healthcheckOf(spec),
    stop_signal: stop.signal !== 'SIGTERM' || stop.overridesImage ? stop.signal : undefined,
    stop_grace_period: `${stop.graceSeconds}s`,
    ports: container.network === undefined ? nonEmpty(portsOf(spec)) : undefined,
    network_mode: container.lan === undefined ? joined(container.network) : undefined,
    hostname: container.hostname,
    extra_hosts: container.extraHosts,
    dns: container.dns,
    dns_search: container.dnsSearch,
    pid: joined(container.pid),
    ipc: joined(container.ipc),
    cpus: resources.limits?.cpu,
    mem_limit: resources.limits?.memory,
    deploy:
      gpus > 0
        ? { resources: { reservations: { devices: [{ capabilities: ['gpu'], count: gpus }] } } }
        : undefined,
    devices: spec.devices?.map(({ source, target = source }) => `${source}:${target}`),
    device_cgroup_rules: container.deviceRules,
    runtime: container.runtime,
    userns_mode: container.userns,
    cgroup: container.cgroup,
    uts: container.uts,
    cap_add: container.capAdd,
    cap_drop: container.capDrop,
    privileged: container.privileged,
    group_add: container.groups,
    sysctls: container.sysctls,
    security_opt: container.securityOptions,
    shm_size: container.shmSize,
    read_only: container.readOnly,
    init: container.init,
    ulimits: container.ulimits,
    labels: container.labels,
    tty: container.tty,
    stdin_open: container.stdin,
  };
}

/** Under Compose, only one container can have a port. */
export const scaleOf = (spec: ServiceSpec): number =>
  spec.everyNode === true ? 1 : portsOf(spec).length > 0 ? Math.min(spec.replicas, 1) : spec.replicas;

/** The cluster does not keep the order of labels and the like. */
const withSortedKeys = (_key: string, value: unknown): unknown =>
  isRaw(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;

/** Equal for two specs that give the same service. */
export function fingerprintOf(spec: ServiceSpec): string {
  const service = composeServiceOf(spec, { titleOf: String, conditionOf: String });
  return fnv1a(JSON.stringify(service, withSortedKeys)).toString(36);
}

export const gpusOf = ({ placement, resources }: ServiceSpec): number =>
  placement.gpus ?? (resources.gpuMemory === undefined ? 0 : 1);

/** `hasImageCheck`: the HEALTHCHECK of its image applies. */
export function conditionOfSpec(spec: ServiceSpec, hasImageCheck: boolean): string {
  if (spec.restart === 'never') return 'service_completed_successfully';
  return hasImageCheck || checkOf(spec) !== undefined ? 'service_healthy' : 'service_started';
}

/** Compose can only check with a command. */
const checkOf = ({ health }: ServiceSpec): NonNullable<ServiceSpec['health']>['ready'] =>
  [health?.ready, health?.live].find((check) => check?.command !== undefined);

function healthcheckOf(spec: ServiceSpec): object | undefined {
  const check = checkOf(spec);
  if (check?.command === undefined)
    return spec.container?.healthcheck === false ? { disable: true } : undefined;
  return {
    test: ['CMD', ...check.command],
    interval: `${check.everySeconds ?? checkDefaults.everySeconds}s`,
    timeout: `${check.timeoutSeconds ?? checkDefaults.timeoutSeconds}s`,
    retries: check.failures ?? checkDefaults.failures,
    start_period: `${spec.health?.startSeconds ?? startSecondsDefault}s`,
  };
}

/** `kept`: ports that get their number from before an adoption back. */
export const portsOf = ({ ports, publish }: ServiceSpec, kept: readonly KeptPort[] = []): readonly string[] =>
  ports.flatMap(({ name, port: fixed, target }) => {
    const { port = fixed, count, protocol = 'tcp', address } = publish?.[name] ?? {};
    if (port === undefined || target === undefined) return [];
    const host = address === undefined ? '' : `${address.includes(':') ? `[${address}]` : address}:`;
    const before = kept.find((one) => one.publish === port && (one.protocol ?? 'tcp') === protocol);
    return `${host}${spanText({ port: before?.port ?? port, count })}:${spanText({ port: target, count })}/${protocol}`;
  });
