// Why containers must stay as they are, whichever file describes them.

import { networksOf } from './facts.ts';
import { type Container, type Group, joinedIn, nameOf } from './inspected.ts';

const managers = [
  ['com.docker.swarm.task', 'Swarm'],
  ['io.kubernetes.pod.', 'Kubernetes'],
] as const;

export const obstaclesIn = (group: Group): readonly string[] =>
  group.containers.flatMap((container) =>
    reasonsOf(container, group).map((why) => `${nameOf(container)} ${why}`),
  );

function reasonsOf(container: Container, group: Group): readonly string[] {
  const { AutoRemove, NetworkMode, PidMode = '', IpcMode = '' } = container.HostConfig;
  const labels = Object.keys(container.Config.Labels ?? {});
  const manager = managers.find(([prefix]) => labels.some((label) => label.startsWith(prefix)));
  if (manager !== undefined) return [`belongs to ${manager[1]}`];
  const joined = Object.entries({
    network: NetworkMode,
    processes: PidMode,
    'IPC namespace': IpcMode,
  }).filter(([, mode]) => mode.startsWith('container:') && joinedIn(group, mode) === undefined);
  const lans = group.host.networks.filter(
    ({ Name, Driver }) => Driver.endsWith('vlan') && networksOf(container).includes(Name),
  );
  return [
    ...(AutoRemove === true ? ['was started with --rm, so stopping it would remove it'] : []),
    ...joined.map(([what]) => `shares the ${what} of a container outside its project`),
    ...lans.map(({ Name, Driver }) => `has its own address in the ${Driver} network ${Name}`),
  ];
}
