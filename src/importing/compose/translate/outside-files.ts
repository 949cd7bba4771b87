// Decides which read-only paths outside a project travel with its app, as those in the project do (host-paths.ts).
//
// F1. Files travel, and so do directories of configuration and keys. Another directory may be a library, which becomes a volume (../../sharing.ts).
// F2. An absolute path is one of a node. So it travels only from a node, and the service needs the role admin as before.
// F3. An insecure cluster would show a private file to everyone.

import { isWithin } from '../../../lib/posix-path.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { siteLevel } from '../../../model/services/site-schema.ts';
import { isOfMachine, isWideDirectory } from '../../../model/services/system-paths.ts';
import { isLibraryPath } from '../../sharing.ts';
import type { App } from './app.ts';

/** Undefined if it stays a path of the node. `isRelative`: as the file writes it. */
export function outsideFilesOf(
  { hostPath: path, isInProject: isRelative }: { readonly hostPath: string; readonly isInProject: boolean },
  { project: { disk, directory }, cluster, storage }: App,
): { readonly privileged?: true } | undefined {
  if (cluster === undefined || disk.kind !== 'directory' || levelIn(cluster.stacks) < siteLevel)
    return undefined;
  const isOfNode = storage.protection?.localNode !== undefined && cluster.stacks?.isAdmin !== false;
  if (!isOfNode && !isRelative) return undefined; // F2
  if (disk.contentAt(path) !== 'files' || storage.fateOf(path)?.kind === 'remote') return undefined;
  if (isOfMachine(path) || isOfMachine(disk.realPathOf(path))) return undefined;
  if (isWideDirectory(path) || isWithin(directory, [path])) return undefined;
  const isFile = disk.isFile(path);
  if (!isFile && isLibraryPath(path)) return undefined; // F1
  if (!cluster.isSecure && (!isFile || disk.isPrivate(path))) return undefined; // F3
  return isOfNode ? { privileged: true } : {};
}
