// The fields of a service that agents from before 0.5.0 do not support. This build refuses such agents, but a leader of 0.5.0 accepts
// them, and apply must then decide as it does (../capabilities.ts). Texts in rows depend on the names and their order.

import { agentSupports, type Capability } from '../capabilities.ts';
import { proxyProtocolPorts } from '../network/published-ports.ts';
import type { Node, ServiceSpec } from '../objects.ts';
import { appOptionsOf, hasMountOptions } from '../services/container-options.ts';
import { hasLayer } from '../services/layer.ts';
import { isComponent, isFirstRuntime } from '../services/runtime-names.ts';

type Field = readonly [name: string, needs: Capability, isUsed: (spec: ServiceSpec) => boolean];

const present = (needs: Capability, ...names: readonly string[]): readonly Field[] =>
  names.map((name) => [name, needs, (spec) => Object.hasOwn(spec, name)]);

const optionsOfLevel6 = ['lan', 'runtime', 'deviceRules', 'userns', 'cgroup', 'uts'] as const;

/** One of its container options that release 0.5.0 lacks. */
export const newOptionOf = ({ container }: Pick<ServiceSpec, 'container'>): string | undefined =>
  optionsOfLevel6.find((option) => container?.[option] !== undefined);

const fields: readonly Field[] = [
  ...present(
    'level2',
    'health',
    'onIsolation',
    'hooks',
    'secrets',
    'source',
    'build',
    'runtimeVersion',
    'image',
    'container',
    'mounts',
  ),
  ...present('level3', 'volumes'),
  ...present('level2', 'static'),
  ...present('level3', 'app', 'devices', 'renamed', 'dockerfile', 'namedFiles'),
  ...present('level4', 'mountedFiles'),
  ...present('level3', 'model'),
  ['resources.gpuMemory', 'level3', ({ resources }) => resources.gpuMemory !== undefined],
  ['runtime', 'level2', ({ runtime }) => !isFirstRuntime(runtime)],
  ['wasi:http', 'level3', isComponent],
  ['ports.proxyProtocol', 'level3', (spec) => proxyProtocolPorts(spec) !== undefined],
  ['mounts.remote', 'level4', ({ mounts = [] }) => mounts.some(({ remote }) => remote)],
  ['mount options', 'level5', ({ mounts = [] }) => mounts.some(hasMountOptions)],
  ['devices.optional', 'level5', ({ devices = [] }) => devices.some(({ optional }) => optional)],
  ['container.shares', 'level5', ({ container }) => container?.shares !== undefined],
  ['container.substitute', 'level4', ({ container }) => container?.substitute !== undefined],
  ['container.executable', 'level4', ({ container }) => container?.executable !== undefined],
  ['container.retry', 'level4', ({ container }) => container?.retry !== undefined],
  ['container options', 'level3', (spec) => appOptionsOf(spec).length > 0],
  ['resources.limits', 'level2', ({ resources }) => resources.limits !== undefined],
  ['networks', 'level4', ({ networks }) => networks !== undefined],
  ['an adopted layer', 'level6', hasLayer],
  ['container options of 0.6.0', 'level6', (spec) => newOptionOf(spec) !== undefined],
  ['placement.gpus', 'level2', ({ placement }) => placement.gpus !== undefined],
];

/** Cached per stored spec, because every node is evaluated. */
const used = new WeakMap<ServiceSpec, readonly Field[]>();

function usedFields(spec: ServiceSpec): readonly Field[] {
  const found = used.get(spec) ?? fields.filter(([, , isUsed]) => isUsed(spec));
  used.set(spec, found);
  return found;
}

/** The fields of `spec` that not every agent supports. */
export const demandingFields = (spec: ServiceSpec): readonly string[] =>
  usedFields(spec).map(([name]) => name);

export const unsupportedFields = (spec: ServiceSpec, node: Node): readonly string[] =>
  usedFields(spec)
    .filter(([, needs]) => !agentSupports(node, needs))
    .map(([name]) => name);
