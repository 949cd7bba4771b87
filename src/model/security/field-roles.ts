// The role that each field of a service or job, and each container option, needs. A new one does not compile until it is listed.
// Reasons are stored in the audit, so the order of the fields that need `admin` never changes.

import { MiB } from '../../lib/limits.ts';
import type { JobSpec, ServiceSpec } from '../objects.ts';
import type { ContainerOptions } from '../services/container-schema.ts';

/** A word names the check in privileges.ts that decides by the value. */
export const fieldRoles: Readonly<
  Record<
    keyof ServiceSpec | keyof JobSpec,
    'developer' | 'devices' | 'options' | 'mounts' | 'networks' | 'files'
  >
> = {
  devices: 'devices',
  container: 'options',
  mounts: 'mounts',
  networks: 'networks',
  // These can connect it to a privileged program, or give it a reserved secret (src/server/state/privileged.ts).
  volumes: 'developer',
  imageVolumes: 'developer',
  app: 'developer',
  after: 'developer',
  secrets: 'developer',
  dockerfile: 'developer',
  model: 'developer',
  triggers: 'developer',
  // It can also name the files of a privileged program (src/server/state/file-protection.ts).
  mountedFiles: 'files',
  // It preempts no privileged service.
  priority: 'developer',
  // These run in the container, or as the user of services.
  path: 'developer',
  runtime: 'developer',
  runtimeVersion: 'developer',
  entry: 'developer',
  command: 'developer',
  args: 'developer',
  env: 'developer',
  files: 'developer',
  namedFiles: 'developer',
  source: 'developer',
  build: 'developer',
  image: 'developer',
  static: 'developer',
  wasm: 'developer',
  health: 'developer',
  hooks: 'developer',
  // These decide where, when and how often it runs, and how it is reached.
  ports: 'developer',
  publish: 'developer',
  reachable: 'developer',
  metrics: 'developer',
  renamed: 'developer',
  resources: 'developer',
  restart: 'developer',
  stop: 'developer',
  stopped: 'developer',
  replicas: 'developer',
  everyNode: 'developer',
  placement: 'developer',
  dependsOn: 'developer',
  waitFor: 'developer',
  restartWith: 'developer',
  update: 'developer',
  onIsolation: 'developer',
  rollout: 'developer',
  scale: 'developer',
  schedule: 'developer',
  timeZone: 'developer',
  overlap: 'developer',
  startWithinSeconds: 'developer',
  retries: 'developer',
  timeoutSeconds: 'developer',
  parallel: 'developer',
  keep: 'developer',
};

export const optionRoles: Readonly<Record<keyof ContainerOptions, 'developer' | 'admin' | 'ulimits'>> = {
  privileged: 'admin',
  capAdd: 'admin',
  sysctls: 'admin',
  securityOptions: 'admin',
  pid: 'admin',
  // `host` would show the node's /dev/shm to root in the container.
  ipc: 'admin',
  // The kernel mounts it, with any options.
  shares: 'admin',
  // It can answer for any device of the LAN.
  lan: 'admin',
  // The default of an engine may be a sandbox.
  runtime: 'admin',
  deviceRules: 'admin',
  userns: 'admin',
  cgroup: 'admin',
  uts: 'admin',
  ulimits: 'ulimits',
  // A port without `target` puts a container on the node's network anyway.
  network: 'developer',
  // `user` can name any group anyway.
  groups: 'developer',
  user: 'developer',
  pull: 'developer',
  credentials: 'developer',
  healthcheck: 'developer',
  aliases: 'developer',
  hostname: 'developer',
  capDrop: 'developer',
  shmSize: 'developer',
  substitute: 'developer',
  executable: 'developer',
  retry: 'developer',
  tmpfs: 'developer',
  readOnly: 'developer',
  init: 'developer',
  extraHosts: 'developer',
  dns: 'developer',
  dnsSearch: 'developer',
  labels: 'developer',
  tty: 'developer',
  stdin: 'developer',
};

/**
 * The highest value of these ulimits that a developer may set. Above it, a container could starve the agent and the peer of CPU time or
 * memory. A `nice` of 20 allows no negative niceness.
 */
export const developerUlimits: Readonly<Record<string, number>> = { rtprio: 0, nice: 20, memlock: 64 * MiB };
