// Keeps the compiled code of the command line between runs, since compiling takes a third of a short command. Node's own cache needs
// version 22, and lacks the functions that V8 compiles on their first call.
//
// C1. Only a directory that no other user can change is used, because it holds code.
// C2. V8 does not check what it gets. So each file begins with a checksum of its data, its source and the version of Node.
// C3. A run that meets a new source saves all its scripts again. Those that commands share thus gain the functions of each command.

import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { Script } from 'node:vm';
import { crc32 } from 'node:zlib';

const checksumBytes = 4;
const nodeChecksum = crc32(`${process.version} ${process.arch}`);

interface Compiled {
  readonly script: Script;
  readonly file: string;
  readonly sourceChecksum: number;
}

export class CompileCache {
  readonly #directory: string;
  readonly #compiled: Compiled[] = [];
  #isIncomplete = false;

  /** `directory` has the files of one build. Its siblings, which have those of others, are removed. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  compile(source: string, filename: string): Script {
    const file = join(this.#directory, basename(filename));
    const sourceChecksum = crc32(source, nodeChecksum);
    const cachedData = readChecked(file, sourceChecksum);
    const script = new Script(source, { filename, ...(cachedData && { cachedData }) });
    this.#isIncomplete ||= script.cachedDataRejected !== false;
    this.#compiled.push({ script, file, sourceChecksum });
    return script;
  }

  /** C3. Never throws: without the cache, commands only take longer. */
  save(): void {
    if (!this.#isIncomplete) return;
    try {
      const parent = dirname(this.#directory);
      for (const name of readdirSync(parent))
        if (name !== basename(this.#directory)) rmSync(join(parent, name), { recursive: true });
      mkdirSync(this.#directory, { recursive: true });
      for (const { script, file, sourceChecksum } of this.#compiled) {
        const bytes = Buffer.concat([Buffer.alloc(checksumBytes), script.createCachedData()]);
        bytes.writeUInt32LE(crc32(bytes.subarray(checksumBytes), sourceChecksum));
        writeFileSync(file, bytes);
      }
    } catch {
      // The disk is full or read-only.
    }
  }
}

/** C2 */
function readChecked(file: string, sourceChecksum: number): Buffer | undefined {
  try {
    const bytes = readFileSync(file);
    const data = bytes.subarray(checksumBytes);
    return bytes.readUInt32LE() === crc32(data, sourceChecksum) ? data : undefined;
  } catch {
    return undefined;
  }
}

/** Creates the directory for the caches of all builds. Undefined for daemons, which would hold the cache in memory. */
export function prepareCacheDirectory(
  [command]: readonly string[],
  env: NodeJS.ProcessEnv,
): string | undefined {
  const home = env['XDG_CACHE_HOME'] || env['HOME'];
  if (!home || command === 'peer' || command === 'agent') return undefined;
  const directory = join(home, env['XDG_CACHE_HOME'] ? '' : '.cache', 'orion-compiled');
  try {
    // Under `sudo -E`, root must leave nothing in the home of the user.
    if (!isOwn(home, 0o002)) return undefined;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return isOwn(directory, 0o077) ? directory : undefined; // C1
  } catch {
    return undefined;
  }
}

function isOwn(directory: string, forbiddenMode: number): boolean {
  const { uid, mode } = statSync(directory);
  return uid === process.getuid?.() && (mode & forbiddenMode) === 0;
}
