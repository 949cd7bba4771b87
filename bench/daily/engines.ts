// The engines of the daily benchmark. They also listen on the benchmark's network, for Compose on other machines.

import { registryAddress } from '../homelab/apps.ts';
import { docker, type Engine } from '../homelab/machine.ts';

export const enginePort = 2_375;
const tcp = `tcp://0.0.0.0:${enginePort}`;
const podmanSocket = '/run/podman/podman.sock';

/** The first Podman after a boot creates the locks, and a second one that starts meanwhile fails. */
const podmanScript = `mount -t tmpfs none /etc/containers; cd /etc/containers
echo '{ "default": [{ "type": "insecureAcceptAnything" }] }' > policy.json
echo 'registry = [{ location = "${registryAddress}", insecure = true }]' > registries.conf
echo 'containers = { default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"], log_driver = "k8s-file" }
engine = { runtime = "runc", cgroup_manager = "cgroupfs", events_logger = "file" }
network = { network_backend = "netavark" }' > containers.conf
mkdir -p /run/podman; podman ps
podman system service --time=0 ${tcp} &
exec podman system service --time=0 unix://${podmanSocket}`;

/** `volumes`: their directory on a machine's disk. */
export const engines: Readonly<Record<'docker' | 'podman', Engine & { readonly volumes: string }>> = {
  docker: {
    command: [...docker.command, `--host=unix://${docker.socket}`, `--host=${tcp}`, '--tls=false'],
    socket: docker.socket,
    volumes: 'docker/volumes',
  },
  podman: {
    command: ['sh', '-ec', podmanScript],
    socket: podmanSocket,
    volumes: 'containers/storage/volumes',
  },
};
