// A container's settings, secret files and output. They are stored in the agent's directories, and mounted at the paths that the
// program expects.

import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { hash128 } from '../../../src/lib/hash.ts';
import { isLayerPath } from '../../../src/model/services/layer.ts';
import { substituted } from '../../../src/model/services/substitution.ts';
import { removeTreeSync } from '../../../src/platform/fs/remove-tree.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { createOutput, hasOutput } from '../../replicas/output.ts';
import { takeDirectory } from '../../users/ownership.ts';
import type { SystemUser } from '../../users/users.ts';
import type { Mounted } from './body-part.ts';
import { placeInContainer } from './container-body.ts';

export const outputInContainer = '/orion/output';

export interface ContainerFiles {
  readonly mounted: readonly Mounted[];
  /** They are unpacked instead (layer.ts). */
  readonly layer: readonly Mounted[];
  /** Of both, those that are written when the secrets are opened. */
  readonly secrets: readonly { readonly secret: string; readonly file: string; readonly mode: number }[];
}

/**
 * Writes the settings to the agent's directory for this replica. `secretDirectory` is its counterpart in memory, and
 * `workingDirectory` is where the program starts.
 */
export function writeContainerFiles(
  { workload }: Assigned,
  places: {
    readonly directory: string;
    readonly secretDirectory: string;
    readonly workingDirectory: string;
    readonly runFile: string;
  },
  variables: Readonly<Record<string, string>>,
): ContainerFiles {
  const { directory: folder, secretDirectory, workingDirectory } = places;
  const { files = [], usedSecrets, container } = workload;
  const executeBits = (path: string): number => (container?.executable?.includes(path) === true ? 0o111 : 0);
  removeTreeSync(folder);
  if (files.length > 0) fs.mkdirSync(folder, { mode: 0o700 });
  const mounted: Mounted[] = [];
  const layer: Mounted[] = [];
  const mount = (from: string, path: string): string => {
    const target = placeInContainer(workingDirectory, path);
    const source = join(from, hash128(target));
    (isLayerPath(target) ? layer : mounted).push({ source, target, readOnly: true, isOwn: true });
    return source;
  };
  for (const { path, data } of files) {
    const file = mount(folder, path);
    fs.writeFileSync(file, substituted(data, container?.substitute, variables));
    // The program may run as any user. On the node, the directory keeps others out.
    fs.chmodSync(file, 0o444 | executeBits(path));
  }
  if (hasOutput(workload)) {
    const source = createOutput(places.runFile);
    fs.chmodSync(source, 0o666);
    mounted.push({ source, target: outputInContainer, isOwn: true });
  }
  const secretFiles = usedSecrets?.files ?? [];
  const secrets = secretFiles.map(({ secret, path }) => ({
    secret,
    file: mount(secretDirectory, path),
    mode: 0o644 | executeBits(path),
  }));
  return { mounted, layer, secrets };
}

/** A rootless engine of the user of `--run-as` must reach the files to mount them. Their directories stay root's. */
export function shareWithEngine(
  { mounted }: ContainerFiles,
  socket: string,
  user: SystemUser | undefined,
): void {
  if (user === undefined || fs.statSync(socket, { throwIfNoEntry: false })?.uid !== user.uid) return;
  for (const directory of new Set(mounted.map(({ source }) => dirname(source)))) {
    takeDirectory(directory, { mode: 0o710, gid: user.gid });
  }
}
