// Gives machines a container engine, with the images of test/apps/guestbook.ts.

import { join } from 'node:path';
import { guestbookImageName, guestbookImages } from '../apps/guestbook.ts';
import { importOptions } from '../apps/images.ts';
import { projectRoot } from '../e2e/program.ts';
import { onAll } from './fleet.ts';
import { type Machine, run, share } from './machine.ts';

export type Engine = 'docker' | 'podman';

export const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');

/** Docker's packages need their own C library (test/apps/docker.ts). */
export const installDockerWith = (
  storageDriver: 'vfs' | 'overlay2',
): string => String.raw`cat > /usr/local/bin/in-docker-root <<'SCRIPT'
#!/bin/sh
exec unshare --mount --propagation=slave sh -ec 'mount -t overlay -o lowerdir=/share/docker/usr:/usr none /usr; exec "$@"' sh "$@"
SCRIPT
printf '#!/bin/sh\nexec /usr/local/bin/in-docker-root /usr/bin/docker "$@"\n' > /usr/local/bin/docker
chmod +x /usr/local/bin/docker /usr/local/bin/in-docker-root
cat > /etc/systemd/system/docker.service <<'UNIT'
[Service]
Type=notify
TimeoutStartSec=0
Delegate=yes
KillMode=process
Environment=container=machines
ExecStart=/usr/local/bin/in-docker-root /usr/sbin/dockerd --storage-driver=${storageDriver} --default-ulimit=nofile=4096
[Install]
WantedBy=multi-user.target
UNIT
systemctl disable -q --now podman.socket podman.service; mv /usr/bin/podman /usr/bin/podman.removed
groupadd docker; systemctl enable -q --now docker`;

/** A machine's root is an overlay, on which only vfs works. */
export const installDocker = installDockerWith('vfs');

export const supplyCompose = (): Promise<string> =>
  run('cp', [join(programs, 'compose/bin/docker-compose'), join(share, 'docker-compose')]);

export const supplyDocker = (): Promise<string> =>
  run('cp', ['-aT', join(programs, 'docker'), join(share, 'docker')]);

export async function installEngines(engine: Engine): Promise<void> {
  if (engine === 'docker') await supplyDocker();
  await onAll((machine) => install(machine, engine));
}

async function install(machine: Machine, engine: Engine): Promise<void> {
  if (engine === 'docker') await machine.root(installDocker);
  for (const [part, image] of Object.entries(guestbookImages)) {
    const options = importOptions(image).map((word) => `'${word}'`);
    await machine.root(
      `${engine} import ${options.join(' ')} /share/guestbook/${part}.tar ${guestbookImageName(part)}`,
    );
  }
}
