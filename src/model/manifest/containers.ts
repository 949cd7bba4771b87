// `container`, `devices` and `networks` in a manifest: their short forms, rules and defaults.

import { isRaw, type Raw } from '../documents/raw.ts';
import { joinedServiceOf, namespaceOptions } from '../services/container-options.ts';
import type { ContainerOptions, Device } from '../services/container-schema.ts';
import type { FormTools } from './hooks.ts';
import type { RuleIssue } from './service-rules.ts';

type Form = FormTools['text'];

export function containerForms(
  tools: FormTools,
): Readonly<Record<'container' | 'devices' | 'networks', Form>> {
  const { text, pairs, object, refuse } = tools;
  const listOf =
    (form: Form): Form =>
    (value, path) => {
      if (isRaw(value)) return value;
      return Array.isArray(value) ? value.map((one, at) => form(one, [...path, at])) : [form(value, path)];
    };
  const list = listOf(text);
  const device: Form = (value, path) => {
    if (typeof value !== 'string') return value;
    const [, source, target] = /^(.*?):(\/[^:]*)/.exec(value) ?? [];
    if (source !== undefined) refuse(path, `write { source: ${source}, target: ${target} }`);
    return { source: value };
  };
  const options: Readonly<Record<string, Form>> = {
    user: text,
    aliases: list,
    hostname: text,
    capAdd: list,
    capDrop: list,
    groups: list,
    sysctls: pairs,
    securityOptions: list,
    tmpfs: list,
    extraHosts: (hosts, path) =>
      isRaw(hosts) ? Object.entries(hosts).map((pair) => pair.join(':')) : list(hosts, path),
    dns: list,
    dnsSearch: list,
    labels: pairs,
    deviceRules: list,
  };
  const network: Form = (value, path) =>
    isRaw(value) ? object(value, path, { name: text, aliases: list }) : { name: text(value, path) };
  return {
    container: (container, path) => object(container, path, options),
    devices: listOf(device),
    networks: listOf(network),
  };
}

/** The manifest around a service or job. */
export interface Surroundings {
  readonly isTogether: boolean;
  readonly services: readonly Raw[];
}

export function containerIssues(service: Raw, around: Surroundings): readonly RuleIssue[] {
  const options = optionsOf(service);
  const issues = [
    ...networkIssues(service, around),
    ...lanIssues(service, around),
    ...deviceIssues(service),
    ...targetIssues(service),
  ];
  if (around.isTogether && service['runtime'] === 'container') issues.push(...appIssues(service, around));
  for (const option of namespaceOptions) {
    const message = joiningProblem(service, joinedServiceOf(options[option]), around);
    if (message !== undefined) issues.push({ path: ['container', option], message });
  }
  return issues;
}

const optionsOf = ({ container }: Raw): Raw => (isRaw(container) ? container : {});

const itemsOf = (list: unknown): readonly unknown[] => (Array.isArray(list) ? list : []);

/** False for what is the same as absent, such as `false` and `[]`. */
const isSet = (value: unknown): boolean =>
  typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value);

function networkIssues(service: Raw, { isTogether }: Surroundings): readonly RuleIssue[] {
  const options = optionsOf(service);
  const { network, aliases } = options;
  const owner = joinedServiceOf(network);
  const ports = itemsOf(service['ports']);
  const issues: RuleIssue[] = [];
  const add = (path: readonly PropertyKey[], message: string): void => void issues.push({ path, message });
  if (owner !== undefined) {
    const message = `it uses the network of ${owner}: move this to that service`;
    for (const option of ['aliases', 'hostname', 'extraHosts', 'dns', 'dnsSearch']) {
      if (isSet(options[option])) add(['container', option], message);
    }
    if (ports.length > 0) add(['ports'], message);
  } else if (isSet(aliases) && (!isTogether || network !== undefined)) {
    const hint = isTogether ? 'remove `network`' : 'set `spec.together: true`';
    add(['container', 'aliases'], `aliases exist only on the network of an app: ${hint}`);
  }
  if (!isTogether || network !== undefined || service['runtime'] !== 'container') {
    const needs = 'it needs `spec.together: true`, and no `container.network`';
    if (isSet(service['networks']))
      add(['networks'], `only a container on the network of an app joins others: ${needs}`);
    if (isSet(service['reachable']))
      add(['reachable'], `only a container on the network of an app is isolated: ${needs}`);
  }
  const names = itemsOf(service['networks']).map((one) => isRaw(one) && one['name']);
  for (const [at, name] of names.entries())
    if (names.indexOf(name) < at) add(['networks', at], 'this network is listed twice');
  if (network === 'none' && ports.length > 0) add(['ports'], 'a container without a network has no ports');
  for (const [at, port] of (network === 'host' ? ports : []).entries()) {
    // A `target` that repeats `port` says that the program has chosen the number, and so needs no variable.
    if (!isRaw(port) || port['target'] === undefined || port['target'] === port['port']) continue;
    add(
      ['ports', at, 'target'],
      'on the network of its node, a program listens on `port`: write that instead',
    );
  }
  return issues;
}

function lanIssues(service: Raw, { isTogether, services }: Surroundings): readonly RuleIssue[] {
  const { lan, network = 'none' } = optionsOf(service);
  if (!isSet(lan)) return [];
  const addresses = itemsOf(lan).map((one) => isRaw(one) && one['address']);
  const message = [
    !isTogether && 'only a container of an app has its own address: set `spec.together: true`',
    !services.includes(service) && 'the runs of a job can overlap, so it cannot have its own address',
    network !== 'none' && 'it has no network of its own: remove `network`',
    new Set(addresses).size < addresses.length && 'an address is listed twice',
  ].find((one) => one !== false);
  return message === undefined ? [] : [{ path: ['container', 'lan'], message }];
}

function appIssues(service: Raw, { services }: Surroundings): readonly RuleIssue[] {
  const { name, health } = service;
  const issues: RuleIssue[] = [];
  const isJob = !services.includes(service);
  if (isJob && services.some((one) => one['name'] === name && one['runtime'] === 'container')) {
    const message =
      "on the app's network, this job would get traffic for the service of the same name: rename it";
    issues.push({ path: ['name'], message });
  }
  if (optionsOf(service)['network'] === 'host' || !isRaw(health)) return issues;
  const declared = new Set(
    itemsOf(service['ports']).map((port) => isRaw(port) && (port['target'] ?? port['port'])),
  );
  for (const [kind, check] of Object.entries(health)) {
    const port = isRaw(check) ? check['port'] : undefined;
    if (typeof port !== 'number' || declared.has(port)) continue;
    const message = `agents reach only declared ports: add { name: check, target: ${port} } to ports`;
    issues.push({ path: ['health', kind, 'port'], message });
  }
  return issues;
}

function joiningProblem(service: Raw, name: string | undefined, around: Surroundings): string | undefined {
  if (name === undefined) return undefined;
  if (!around.isTogether) return 'both must run on one node: set `spec.together: true`';
  const find = (wanted: string): Raw | undefined => around.services.find((one) => one['name'] === wanted);
  const owner = find(name);
  if (owner === undefined) return undefined; // it may exist already, as in `orion edit`: apply checks that
  if (owner['runtime'] !== 'container') return `${name} is not a container`;
  const reached = new Set([owner]);
  for (const one of reached) {
    for (const option of namespaceOptions) {
      const next = find(joinedServiceOf(optionsOf(one)[option]) ?? '');
      if (next !== undefined) reached.add(next);
    }
  }
  return reached.has(service) ? `it leads back to this service, so ${name} could never start` : undefined;
}

function deviceIssues({ devices, runtime }: Raw): readonly RuleIssue[] {
  const targets = new Set<unknown>();
  return itemsOf(devices).flatMap((device, at): RuleIssue[] => {
    if (!isRaw(device)) return [];
    const { source, target = source } = device;
    if (target !== source && runtime !== 'container')
      return [
        { path: ['devices', at, 'target'], message: 'only a container can see a device at another path' },
      ];
    if (device['optional'] === true && runtime !== 'container')
      return [{ path: ['devices', at, 'optional'], message: 'only a container has optional devices' }];
    if (targets.has(target)) return [{ path: ['devices', at], message: 'another device has this path' }];
    targets.add(target);
    return [];
  });
}

function targetIssues(service: Raw): readonly RuleIssue[] {
  const targets = new Set(itemsOf(service['mounts']).map((mount) => isRaw(mount) && mount['target']));
  return ['tmpfs', 'shares'].flatMap((option) =>
    itemsOf(optionsOf(service)[option]).flatMap((entry, at): RuleIssue[] => {
      const path = isRaw(entry) ? entry['target'] : String(entry).split(':')[0];
      if (targets.has(path))
        return [{ path: ['container', option, at], message: 'another mount has this path' }];
      targets.add(path);
      return [];
    }),
  );
}

/** Without options that say the same as their absence, so that `privileged: false` needs no role. */
export const storedContainer = (options: ContainerOptions): ContainerOptions =>
  Object.fromEntries(
    Object.entries(options).filter(
      ([option, value]) => ['healthcheck', 'retry'].includes(option) || isSet(value),
    ),
  );

export const storedDevice = ({ source, target = source, optional }: Device): Device => ({
  source,
  ...(target !== source && { target }),
  ...(optional && { optional }),
});
