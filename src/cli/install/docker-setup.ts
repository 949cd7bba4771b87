// Finds the setups of Docker that respond as usual, but cannot run all containers of orion.

import { type Result, wrong } from './finding.ts';

/** Of the engine's `/info`. */
export interface DockerInfo {
  readonly DockerRootDir?: string;
  readonly OperatingSystem?: string;
  readonly SecurityOptions?: readonly string[] | null;
}

export function dockerSetupFault({
  DockerRootDir = '',
  OperatingSystem = '',
  SecurityOptions,
}: DockerInfo): Result | undefined {
  // A snap sees its base in place of the machine's system, also if its data was moved.
  if (DockerRootDir.startsWith('/var/snap/') || OperatingSystem.startsWith('Ubuntu Core')) {
    return wrong(
      'Docker is from snap, whose confinement keeps it from mounting the volumes and files of orion',
      'save its data, and replace it: `snap remove docker`, then `apt install docker.io`',
    );
  }
  if (SecurityOptions?.includes('name=userns') !== true) return undefined;
  return wrong(
    "Docker runs with userns-remap, so containers cannot write their volumes, be privileged or use the node's network",
    'remove userns-remap from /etc/docker/daemon.json or from its unit, and run `systemctl restart docker`; Docker then no longer sees its present images and volumes',
  );
}
