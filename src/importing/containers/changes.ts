// What an app lacks of its containers, as far as only the engine shows it. The importer names what a file shows.

import { stoppedIn } from './compose-file.ts';
import { isAnonymous, mountsOf } from './facts.ts';
import { type Container, type Group, isRunning, isUnset, nameOf, restarts, serviceOf } from './inspected.ts';

export const changesIn = (group: Group): readonly string[] => linesIn(group, changesOf);

/** The data that the app does not get. */
export const lossesIn = (group: Group): readonly string[] => linesIn(group, lossesOf);

const linesIn = (group: Group, linesOf: typeof changesOf): readonly string[] =>
  group.containers
    .filter((one) => !stoppedIn(group).includes(serviceOf(one)))
    .flatMap((one) => linesOf(one, group).map((line) => `${nameOf(one)} ${line}`));

function lossesOf(container: Container, { containers }: Group): readonly string[] {
  const hasReplicas = containers.some(
    (one) => one !== container && isRunning(one) && serviceOf(one) === serviceOf(container),
  );
  const anonymous = hasReplicas ? mountsOf(container).filter(isAnonymous) : [];
  return anonymous.map(({ Destination }) => `is one of several replicas, so its ${Destination} starts empty`);
}

function changesOf(container: Container, { host }: Group): readonly string[] {
  const { Memory = 0, MemorySwap, LogConfig: log, Devices, RestartPolicy } = container.HostConfig;
  const joined = Object.keys(container.NetworkSettings.Networks ?? {});
  const hasOwnLog = !isUnset(log?.Config) || (!host.isPodman && log?.Type !== 'json-file');
  return [
    joined.some((name) => ['bridge', 'podman'].includes(name)) &&
      'leaves the default bridge, so containers there no longer reach it by its address',
    isRunning(container) && !restarts(RestartPolicy) && 'has no restart policy, but orion restarts it',
    host.isPodman &&
      "may get the umask 0000 or lose the entries of this machine's /etc/hosts, as some versions of Podman do that through the Docker API",
    Memory > 0 && MemorySwap !== Memory && 'gets no swap beyond its memory limit',
    hasOwnLog && `loses its logging settings (${log?.Type}), since orion keeps its output`,
    Devices?.some(({ CgroupPermissions: given }) => !['', 'rwm'].includes(given)) === true &&
      'gets the permissions rwm for its devices',
  ].filter((change) => change !== false);
}
