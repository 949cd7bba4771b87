// Where the container engine listens: as CONTAINER_HOST or DOCKER_HOST say, or else where Docker and podman do by themselves.

import { existsSync } from 'node:fs';
import { join } from 'node:path';

type Environment = Readonly<Record<string, string | undefined>>;

const usual = ['/var/run/docker.sock', '/run/podman/podman.sock'];

/** Path of its socket; undefined if there is none, or if it is on another machine. */
export function engineSocket(environment: Environment = process.env): string | undefined {
  const named = environment['CONTAINER_HOST'] || environment['DOCKER_HOST'];
  if (named !== undefined && named !== '') return /^unix:\/\/(\/.+)$/.exec(named)?.[1];
  const own = environment['XDG_RUNTIME_DIR'];
  const places = own === undefined ? [] : [join(own, 'docker.sock'), join(own, 'podman/podman.sock')];
  return [...places, ...usual].find((path) => existsSync(path));
}
