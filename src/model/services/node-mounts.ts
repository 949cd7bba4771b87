// Which sources of mounts an agent supplies or creates. A node must already have any other.

import type { ServiceSpec } from '../objects.ts';
import { dataMountsOf, normalPath } from './binding.ts';
import type { Mount } from './container-schema.ts';

const engineSockets = new Set(['/var/run/docker.sock', '/run/docker.sock', '/run/podman/podman.sock']);
const timeZoneFiles = new Set(['/etc/timezone', '/etc/localtime']);

/** A container gets the socket of its node's engine for it, wherever that is. */
export const isEngineSocket = ({ source }: Mount): boolean => engineSockets.has(normalPath(source));

/** Whether a container starts on any node with an engine, even if `mount` names a path that the node lacks. */
export const isSupplied = (mount: Mount): boolean =>
  mount.remote !== true && (isEngineSocket(mount) || timeZoneFiles.has(normalPath(mount.source)));

export const mountsTimeZone = ({ mounts = [] }: Pick<ServiceSpec, 'mounts'>): boolean =>
  mounts.some((mount) => isSupplied(mount) && !isEngineSocket(mount));

/** The device of VPNs. It creates interfaces only in the network of the container that opens it. */
export const tunDevice = '/dev/net/tun';

export const isTun = ({ source }: Pick<Mount, 'source'>): boolean => normalPath(source) === tunDevice;

/** Compose files name it as a device or as a mount. */
export const usesTun = ({ devices = [], mounts = [] }: Pick<ServiceSpec, 'devices' | 'mounts'>): boolean =>
  [...devices, ...mounts].some(isTun);

/** A missing socket or device belongs to a daemon or driver that is not up yet. A directory in its place would block it. */
const specialPath = /^\/(dev|proc|sys|run|var\/run)\/(?!media\/|shm\/)|\.sock(et)?$/;

/** A shared source is never created: it may be a network file system that the node has not mounted. */
export const isCreatable = ({ source, readOnly, shared, optional }: Mount): boolean =>
  readOnly !== true && shared !== true && optional !== true && !specialPath.test(normalPath(source));

/** The sources for which a replica may be bound before it has run. */
export const bindableMountsOf = ({ mounts = [] }: Pick<ServiceSpec, 'mounts'>): string[] =>
  dataMountsOf({ mounts: mounts.filter((mount) => isCreatable(mount) && !isSupplied(mount)) });
