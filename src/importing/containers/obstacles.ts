// Why containers must stay as they are, whichever file describes them.

import { isLanDriver } from '../../model/network/lan.ts';
import { aioMasterName } from '../compose/translate/known-failures.ts';
import { stoppedIn } from './compose-file.ts';
import { networksOf } from './facts.ts';
import {
  composeLabelOf,
  type Container,
  type Group,
  hasImage,
  isRunning,
  nameOf,
  restarts,
  serviceOf,
} from './inspected.ts';
import { unknownSettingsOf } from './settings.ts';

const managers = [
  ['com.docker.swarm.task', 'Swarm'],
  ['io.kubernetes.pod.', 'Kubernetes'],
] as const;

export function obstaclesIn(group: Group): readonly string[] {
  if (group.containers.some(isOfAio))
    return [
      "it belongs to Nextcloud AIO, whose master container needs its own name, and creates the others itself: orion can run AIO's manual installation",
    ];
  return group.containers.flatMap((container) =>
    reasonsOf(container, group).map((why) => `${nameOf(container)} ${why}`),
  );
}

/** The master may be stopped, or in another project. Compose has created the containers of the manual installation, which have such names, too. */
const isOfAio = (container: Container): boolean =>
  nameOf(container) === aioMasterName ||
  (nameOf(container).startsWith('nextcloud-aio-') && composeLabelOf(container, 'service') === undefined);

function reasonsOf(container: Container, group: Group): readonly string[] {
  const { AutoRemove, RestartPolicy } = container.HostConfig;
  const labels = Object.keys(container.Config.Labels ?? {});
  const manager = managers.find(([prefix]) => labels.some((label) => label.startsWith(prefix)));
  if (manager !== undefined) return [`belongs to ${manager[1]}`];
  if (container.failure !== undefined) return [`cannot be read from the engine: ${container.failure}`];
  if (!hasImage(container)) return ['has no image'];
  const lans = group.host.networks.filter(
    ({ Name, Driver }) =>
      isLanDriver(Driver) &&
      networksOf(container).includes(Name) &&
      group.host.subnets.every(({ name }) => name !== Name),
  );
  const { Config, State, image } = container;
  const state = State.Status === 'running' ? State.Health?.Status : State.Status;
  const losesDirectory = Config.WorkingDir === '/' && (image?.Config?.WorkingDir || '/') !== '/';
  const unknown = stoppedIn(group).includes(serviceOf(container))
    ? []
    : [...unknownSettingsOf(container).map((name) => `the setting ${name}`), ...(container.hidden ?? [])];
  return [
    ...unknown.map((setting) => `has ${setting}, which orion cannot carry over`),
    // Its app would not become ready, and would be stopped as a whole.
    ...(['restarting', 'paused', 'unhealthy'].includes(state ?? '')
      ? [`is ${state}: fix or stop it first`]
      : []),
    ...(restarts(RestartPolicy) && !group.host.canChangeRestart
      ? ['could return at a reboot: Podman can turn off its restart policy only since version 5.1']
      : []),
    ...(losesDirectory && isRunning(container)
      ? ['has the working directory / instead of that of its image, which orion cannot carry over']
      : []),
    ...(AutoRemove === true ? ['was started with --rm, so stopping it would remove it'] : []),
    ...lans.map(
      ({ Name, Driver }) =>
        `has no fixed IPv4 subnet in the ${Driver} network ${Name}, and orion cannot ask a DHCP server`,
    ),
  ];
}
