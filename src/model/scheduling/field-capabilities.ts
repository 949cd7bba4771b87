// The capabilities that a service needs from an agent, since agents of different builds run side by side.
//
// F1. An agent is sent only fields that it supports. It would run the replica and silently ignore the others.
// F2. The scheduler therefore places a service only where the agent supports every field that it uses (fit.ts).

import { type Capability, listsCapability } from '../capabilities.ts';
import { proxyProtocolPorts } from '../network/published-ports.ts';
import type { ServiceSpec, Workload } from '../objects.ts';
import { appOptionsOf, hasMountOptions } from '../services/container-options.ts';
import { isComponent, isFirstRuntime } from '../services/runtime-names.ts';

/** The capability for each field that agents of the first release do not know. */
const fieldCapabilities = {
  health: 'level2',
  onIsolation: 'level2',
  fence: 'level2',
  gpus: 'level2',
  hooks: 'level2',
  secrets: 'level2',
  knownData: 'level3',
  keep: 'level3',
  mountRules: 'level3',
  pin: 'level3',
  pullsImage: 'level3',
  fallbackImage: 'level5',
  needsExactImage: 'level5',
  knownTag: 'level5',
  mustNotRestart: 'level5',
} as const satisfies Record<string, Capability>;

/**
 * Workload fields without which a replica would be a different program. Agents that do not support them are
 * not sent the replica.
 */
const essentialCapabilities = {
  source: 'level2',
  build: 'level2',
  runtimeVersion: 'level2',
  image: 'level2',
  container: 'level2',
  mounts: 'level2',
  volumes: 'level3',
  static: 'level2',
  run: 'level2',
  app: 'level3',
  devices: 'level3',
  renamed: 'level3',
  dockerfile: 'level3',
  namedFiles: 'level3',
  mountedFiles: 'level4',
} as const satisfies Partial<Record<keyof Workload, Capability>>;

type OuterField = keyof typeof fieldCapabilities;
type EssentialField = keyof typeof essentialCapabilities;
type Field =
  | OuterField
  | EssentialField
  | 'resources.limits'
  | 'placement.gpus'
  | 'resources.gpuMemory'
  | 'model'
  | 'networks'
  | 'runtime'
  | 'wasi:http'
  | 'ports.proxyProtocol'
  | 'mounts.remote'
  | 'mount options'
  | 'devices.optional'
  | 'container.shares'
  | 'container.substitute'
  | 'container.executable'
  | 'container.retry'
  | 'container options';

export const outerFields = Object.keys(fieldCapabilities) as OuterField[];

const essentialFields = Object.keys(essentialCapabilities) as EssentialField[];

export const capabilities: Readonly<Record<Field, Capability>> = {
  ...fieldCapabilities,
  ...essentialCapabilities,
  'resources.limits': 'level2',
  'placement.gpus': 'level2',
  'resources.gpuMemory': 'level3',
  model: 'level3',
  networks: 'level4',
  runtime: 'level2',
  'wasi:http': 'level3',
  'ports.proxyProtocol': 'level3',
  'mounts.remote': 'level4',
  'mount options': 'level5',
  'devices.optional': 'level5',
  'container.shares': 'level5',
  'container.substitute': 'level4',
  'container.executable': 'level4',
  'container.retry': 'level4',
  'container options': 'level3',
};

export const essentialIn = (workload: ServiceSpec | Workload): readonly Field[] => [
  ...essentialFields.filter((field) => Object.hasOwn(workload, field)),
  ...('model' in workload || 'servesModel' in workload ? (['model'] as const) : []),
  ...(workload.resources.gpuMemory === undefined ? [] : (['resources.gpuMemory'] as const)),
  ...(isFirstRuntime(workload.runtime) ? [] : (['runtime'] as const)),
  ...(isComponent(workload) ? (['wasi:http'] as const) : []),
  ...(proxyProtocolPorts(workload) === undefined ? [] : (['ports.proxyProtocol'] as const)),
  ...(workload.mounts?.some(({ remote }) => remote) === true ? (['mounts.remote'] as const) : []),
  ...(workload.mounts?.some(hasMountOptions) === true ? (['mount options'] as const) : []),
  ...(workload.devices?.some(({ optional }) => optional) === true ? (['devices.optional'] as const) : []),
  ...(workload.container?.shares === undefined ? [] : (['container.shares'] as const)),
  ...(workload.container?.substitute === undefined ? [] : (['container.substitute'] as const)),
  ...(workload.container?.executable === undefined ? [] : (['container.executable'] as const)),
  ...(workload.container?.retry === undefined ? [] : (['container.retry'] as const)),
  ...(appOptionsOf(workload).length === 0 ? [] : (['container options'] as const)),
];

/** Cached per stored spec, because every node is evaluated. */
const demanding = new WeakMap<ServiceSpec, readonly Field[]>();

/** Fields of a service that not every agent supports. */
export function demandingFields(spec: ServiceSpec): readonly Field[] {
  const known = demanding.get(spec);
  if (known !== undefined) return known;
  const fields = [
    ...outerFields.filter((field) => Object.hasOwn(spec, field)),
    ...essentialIn(spec),
    ...(spec.resources.limits === undefined ? [] : (['resources.limits'] as const)),
    ...(spec.networks === undefined ? [] : (['networks'] as const)),
    ...(spec.placement.gpus === undefined ? [] : (['placement.gpus'] as const)),
  ];
  demanding.set(spec, fields);
  return fields;
}

/** The fields of a service that an agent does not support (F2). `names` are from the row of its node. */
export const unsupportedFields = (spec: ServiceSpec, names: readonly string[] = []): readonly Field[] =>
  demandingFields(spec).filter((field) => !listsCapability(names, capabilities[field]));
