// A start of a service on other data, for a trial (../trials/trial.ts, `Runtime.isolate`).
//
// I1. It can change only the volumes that it is given. Of its node, it has only its read-only mounts and /dev/net/tun. Containers
//     share a network that leads nowhere else, not even to the node. A process has only its own loopback.
// I2. It ends with `stop`, and at the latest when the next agent starts. The supervisor, the proxy and the cluster never see it.
// I3. If the node cannot isolate it, it does not start.

import { joinedServiceOf, namespaceOptions } from '../../src/model/services/container-options.ts';
import type { ContainerOptions } from '../../src/model/services/container-schema.ts';
import { isEngineSocket, tunDevice, usesTun } from '../../src/model/services/node-mounts.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';

/** The app of isolated containers. The name is fixed, so the next agent can clean up. No real app or assignment has a dot in its name. */
export const isolatedApp = 'restore.test';

export const isIsolatedId = (assignmentId: string): boolean => assignmentId.startsWith(isolatedApp);

/** I3. The node cannot provide the network of isolated containers. */
export class NoIsolatedNetwork extends Error {}

/** The engine cannot start the program of an image, which no other attempt would change. */
export class ImageFault extends Error {}

/** I1. `position`: its place among the services of the trial. */
export function forIsolation(assigned: Assigned, position: number): Assigned {
  const {
    service,
    revision,
    workload,
    health,
    secrets,
    pin,
    needsExactImage,
    storedImage,
    urls,
    mountRules,
    user,
  } = assigned;
  const { app: _app, mounts: all = [], devices: _devices, container = {}, ...rest } = workload;
  const mounts = all
    .filter((one) => one.readOnly === true && !isEngineSocket(one))
    .map(({ propagation: _propagation, ...mount }) => mount);
  const placed = workload.runtime === 'container' && {
    app: isolatedApp,
    container: inApp(container),
    ...(usesTun(workload) && { devices: [{ source: tunDevice }] }),
  };
  return {
    assignmentId: `${isolatedApp}.${position}`,
    service,
    index: 0,
    revision,
    desired: 'running',
    workload: { ...rest, ...placed, ...(mounts.length > 0 && { mounts }) },
    ...(health !== undefined && { health }),
    ...(secrets !== undefined && { secrets }),
    ...(pin !== undefined && { pin }),
    ...(needsExactImage !== undefined && { needsExactImage }),
    ...(storedImage !== undefined && { storedImage }),
    ...(urls !== undefined && { urls }),
    ...(mountRules !== undefined && { mountRules }),
    ...(user !== undefined && { user }),
  };
}

/** An isolated container with only its own loopback, for one that starts alone on a node without that network. */
export function withoutNetwork({ workload: { app: _app, ...workload }, ...assigned }: Assigned): Assigned {
  const container = { ...pick(workload.container ?? {}, [...keptOptions, 'stdin']), network: 'none' };
  return { ...assigned, workload: { ...workload, container } };
}

/** It shares namespaces with other containers as before, but none with the node. */
function inApp(container: ContainerOptions): ContainerOptions {
  const shared = namespaceOptions.filter(
    (name) =>
      joinedServiceOf(container[name]) !== undefined ||
      // The others reach it in its LAN, for which the network of the trial stands in.
      (container[name] === 'none' && container.lan === undefined),
  );
  return {
    ...pick(container, [...keptOptions, 'aliases', 'extraHosts', 'sysctls', ...shared]),
    ...(container.lan !== undefined && {
      aliases: [...(container.aliases ?? []), ...container.lan.flatMap(({ aliases = [] }) => aliases)],
    }),
    // A shell as the main program would exit without an open input.
    ...((container.tty === true || container.stdin === true) && { stdin: true }),
  };
}

type Option = keyof ContainerOptions;

const pick = (container: ContainerOptions, names: readonly Option[]): ContainerOptions =>
  Object.fromEntries(Object.entries(container).filter(([name]) => names.includes(name as Option)));

/** A new option of containers is left out until it is listed here. */
const keptOptions: readonly Option[] = [
  'pull',
  'credentials',
  'user',
  'groups',
  'healthcheck',
  'hostname',
  'capAdd',
  'capDrop',
  'shmSize',
  'tmpfs',
  'readOnly',
  'init',
  'ulimits',
  'substitute',
  'executable',
  'runtime',
];
