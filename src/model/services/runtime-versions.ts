// Versions of runtimes: which one a service asks for, what nodes have, and how a missing one is installed.

import type { Node, Runtime } from '../objects.ts';
import type { RuntimeVersion } from '../scheduling/machine-facts.ts';

const partsOf = (version: string): readonly number[] =>
  version.split('.', 3).map((part) => Number.parseInt(part, 10));

/** Whether `version`, such as 22.11.0, matches `wanted`, such as 22 or 22.11. */
export function isVersion(version: string, wanted: string): boolean {
  const parts = partsOf(version);
  return partsOf(wanted).every((part, at) => part === parts[at]);
}

/** Above 0 if `a` is the newer one. */
export function compareVersions(a: string, b: string): number {
  const others = partsOf(b);
  return partsOf(a).reduce((order, part, at) => order || part - (others[at] ?? 0), 0);
}

interface Asked {
  readonly runtime: Runtime;
  readonly runtimeVersion?: string | undefined;
}

/** Whether a node with `versions` of runtimes has the one that a service asks for. */
export const hasVersion = (
  versions: readonly RuntimeVersion[],
  { runtime, runtimeVersion }: Asked,
): boolean =>
  runtimeVersion === undefined ||
  versions.some(({ name, version }) => name === runtime && isVersion(version, runtimeVersion));

/** `node 22`. */
export const runtimeText = ({ runtime, runtimeVersion }: Asked): string =>
  runtimeVersion === undefined ? runtime : `${runtime} ${runtimeVersion}`;

/** `node 20.19.2 22.11.0, bun 1.2.0, command`. */
export const runtimesText = ({ runtimes, runtimeVersions = [] }: Node['status']): string =>
  runtimes
    .map((runtime) =>
      [runtime, ...runtimeVersions.filter(({ name }) => name === runtime).map(({ version }) => version)].join(
        ' ',
      ),
    )
    .join(', ');

/** How to install a runtime on a node that lacks it. The agent detects it within a minute. */
export function installText({ runtime, runtimeVersion }: Asked): string {
  switch (runtime) {
    case 'node':
      return `run \`nvm install ${runtimeVersion ?? '--lts'}\` as the user of its agent`;
    case 'bun':
    case 'deno':
      return `run \`npm install --global ${runtime}${runtimeVersion === undefined ? '' : `@${runtimeVersion}`}\``;
    case 'container':
      return 'install Docker or Podman';
    default: // This runtime is built into agents, possibly only newer ones.
      return 'upgrade its agent';
  }
}
