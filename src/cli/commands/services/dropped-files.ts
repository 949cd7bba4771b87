// Finds the read-only files of an app that the cluster has, and that a start from another directory or machine would drop.
// In the project's own directory, a missing file was deleted on purpose.

import { lstatSync } from 'node:fs';
import { join, posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import type { OrionClient } from '../../../client/index.ts';
import { lineOf } from '../../../importing/command-line.ts';
import type { ComposeDraft } from '../../../importing/compose/compose.ts';
import type { Mount } from '../../../importing/compose/translate/host-paths.ts';
import { programsOf } from '../../../importing/draft.ts';
import type { Loss } from '../../../importing/losses.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { normalPath } from '../../../model/services/binding.ts';
import type { MountedArchive } from '../../../model/services/mounted-files-schema.ts';
import { originsOf, withCurrentFiles } from '../../../model/services/mounted-files.ts';
import { decryptArchive } from '../../../platform/pki/file-keys.ts';
import { filesInMounted } from '../../../platform/tar/mounted-archive.ts';
import { isImportedFrom } from '../../../project/detect/origin.ts';
import type { Ejection } from '../../../protocol/api/ejection.ts';
import { ownerOf, programsIn } from './start-owner.ts';

export interface DroppedFiles extends Loss {
  /** Copies the files into the project, once their path there is free. A job has no container to copy from. */
  readonly command: string | undefined;
}

const namesMax = 10;

/** `mayGuess`: also names a mount whose stored files cannot be read. A script could not tell that from a loss, and an undo brings them back. */
export async function readDroppedFiles(
  client: OrionClient,
  draft: ComposeDraft,
  { localNode, mayGuess }: { readonly localNode: string | undefined; readonly mayGuess: boolean },
): Promise<readonly DroppedFiles[]> {
  const copies = new StoredCopies(client, draft.name);
  const dropped: DroppedFiles[] = [];
  for (const one of (await programsIn(client)).filter((program) => ownerOf(program) === draft.name)) {
    const { name } = one.metadata;
    const isService = one.kind === 'Service';
    const isFromHere =
      draft.exported === undefined &&
      isImportedFrom(one, draft.directory) &&
      (!isService || originsOf(one, one.spec).every(({ node }) => node === localNode));
    if (isFromHere) continue;
    const wanted = programsOf(draft).find((program) => program.name === name);
    const mounts = (wanted?.get('mounts') ?? []) as readonly Mount[];
    const { mountedFiles = [] } = isService ? withCurrentFiles(one, one.spec) : one.spec;
    for (const { target, files } of mountedFiles) {
      const mount = mounts.find((other) => normalPath(other.target) === target);
      const root = mount?.files ?? mount?.source;
      if (typeof root !== 'string') continue;
      const missing = (await copies.filesIn(name, files))?.filter((path) => !exists(join(root, path)));
      if (missing === undefined ? !mayGuess : missing.length === 0) continue;
      const words = ['orion', 'cp', `${name}:${target}`, root];
      dropped.push({
        text:
          missing === undefined
            ? `${name}: ${root} would replace the cluster's copy of ${target}, which may have other files`
            : `${name}: ${root} lacks ${listOf(missing.map((path) => posix.join(target, path)))}`,
        variables: [],
        command: isService ? lineOf({ kind: 'words', words }) : undefined,
      });
    }
  }
  return dropped;
}

function exists(path: string): boolean {
  try {
    lstatSync(path);
    return true;
  } catch {
    return false;
  }
}

const listOf = (paths: readonly string[]): string =>
  paths.slice(0, namesMax).join(', ') +
  (paths.length > namesMax ? ` and ${paths.length - namesMax} more` : '');

class StoredCopies {
  readonly #client: OrionClient;
  readonly #app: string;
  #ejection: Promise<Ejection> | undefined;

  constructor(client: OrionClient, app: string) {
    this.#client = client;
    this.#app = app;
  }

  /** Undefined if they cannot be read. Only an admin gets the key of an encrypted archive, and only that of a service. */
  async filesIn(
    program: string,
    { digest, bytes, key }: MountedArchive,
  ): Promise<readonly string[] | undefined> {
    try {
      const secret = key && (await this.#secretOf(program, digest));
      if (key !== undefined && secret === undefined) return undefined;
      const content = await buffer(this.#client.readArchive({ digest, bytes }));
      return await filesInMounted(secret === undefined ? content : decryptArchive(content, secret));
    } catch (error) {
      if (isOrionError(error)) return undefined;
      throw error;
    }
  }

  async #secretOf(program: string, digest: string): Promise<string | undefined> {
    const { services } = await (this.#ejection ??= this.#client.ejection(this.#app));
    const { mountedFiles = [] } = services.find(({ name }) => name === program) ?? {};
    return mountedFiles.find(({ files }) => files.digest === digest)?.secret;
  }
}
