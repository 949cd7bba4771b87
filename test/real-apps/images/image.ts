// The recipe of an image: a Debian base, layers on top of it, and the configuration that a Dockerfile would give it.

import { join } from 'node:path';
import { projectRoot } from '../../e2e/program.ts';

export interface Layer {
  /** Of Debian, installed first. */
  readonly packages?: readonly string[];
  /** By path in the image: files below test/real-apps. */
  readonly files?: Readonly<Record<string, string>>;
  /** By path in the image: environments that `.ci/install real-apps` has created. */
  readonly conda?: Readonly<Record<string, string>>;
  /** Runs last, as root. */
  readonly script?: string;
}

export interface Image {
  /** `NAME:TAG`, without the registry. */
  readonly name: string;
  readonly debian: 'bullseye' | 'bookworm';
  /** Images share the layers with which they begin. */
  readonly layers: readonly Layer[];
  /** A script below test/real-apps. */
  readonly entrypoint: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  readonly volumes?: readonly string[];
  readonly ports?: readonly string[];
  readonly workingDirectory?: string;
  readonly stopSignal?: string;
  /** A shell command. */
  readonly healthcheck?: string;
}

export const sourceDirectory = join(projectRoot, 'test/real-apps');

export const defaultPath = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

/** Comes before the packages, which would otherwise choose the ids. */
export const userLayer = (name: string, id: number, home: string): Layer => ({
  script: `groupadd -g ${id} ${name}; useradd -u ${id} -g ${id} -d ${home} -s /bin/bash ${name}`,
});
