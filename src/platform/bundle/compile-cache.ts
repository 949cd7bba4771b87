// Keeps the compiled code of the command line between runs, since compiling takes a third of a short command. Node's own cache needs
// version 22, and lacks the functions that V8 compiles on their first call.
//
// C1. Only a directory that no other user can change is used, because it holds code.
// C2. V8 does not check what it gets. So each file begins with a checksum of its data, its source and the version of Node.
// C3. The first run with a new set of scripts saves them all again, and notes that in an empty file. So the scripts that commands share
//     gain the functions of each command.

import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  type Stats,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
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
  readonly #prefix: string;
  readonly #compiled: Compiled[] = [];
  #isIncomplete = false;

  /** `build`: its stamp. The files of other builds are removed. */
  constructor(directory: string, build: string) {
    this.#directory = directory;
    this.#prefix = `${build}-`;
  }

  compile(source: string, filename: string): Script {
    const file = join(this.#directory, this.#prefix + basename(filename));
    const sourceChecksum = crc32(source, nodeChecksum);
    const cachedData = readChecked(file, sourceChecksum);
    const script = new Script(source, { filename, ...(cachedData && { cachedData }) });
    this.#isIncomplete ||= script.cachedDataRejected !== false;
    this.#compiled.push({ script, file, sourceChecksum });
    return script;
  }

  /** Saves all scripts if their set is new, or if one was missing (C3). Never throws: without the cache, commands only take longer. */
  save(): void {
    const set = crc32(
      this.#compiled
        .map(({ file }) => file)
        .toSorted()
        .join(),
    );
    const note = join(this.#directory, `${this.#prefix}${set}.cjs`);
    if (!this.#isIncomplete && existsSync(note)) return;
    try {
      for (const name of readdirSync(this.#directory))
        if (name.endsWith('.cjs') && !name.startsWith(this.#prefix)) unlinkSync(join(this.#directory, name));
      for (const { script, file, sourceChecksum } of this.#compiled) {
        const bytes = Buffer.concat([Buffer.alloc(checksumBytes), script.createCachedData()]);
        bytes.writeUInt32LE(crc32(bytes.subarray(checksumBytes), sourceChecksum));
        writeFileSync(file, bytes, { mode: 0o600 });
      }
      writeFileSync(note, '');
    } catch {
      // The disk is full or read-only.
    }
  }
}

/** Undefined unless its checksum is right (C2). */
function readChecked(file: string, sourceChecksum: number): Buffer | undefined {
  try {
    const bytes = readFileSync(file);
    const data = bytes.subarray(checksumBytes);
    return bytes.readUInt32LE() === crc32(data, sourceChecksum) ? data : undefined;
  } catch {
    return undefined;
  }
}

/** Creates the directory of the cache. Undefined for daemons, which would hold it in memory, and unless it is private (C1). */
export function prepareCacheDirectory(
  [command]: readonly string[],
  { XDG_CACHE_HOME, HOME }: NodeJS.ProcessEnv,
): string | undefined {
  const parent = XDG_CACHE_HOME || (HOME && join(HOME, '.cache'));
  if (!parent || command === 'peer' || command === 'agent') return undefined;
  const directory = join(parent, 'orion-compiled');
  try {
    // Under `sudo -E`, root must also leave nothing in the home of the user.
    for (const path of [...(XDG_CACHE_HOME ? [] : [dirname(parent)]), parent, directory]) {
      if (!existsSync(path) && path !== dirname(parent)) mkdirSync(path, 0o700);
      if (!isOwnDirectory(path === directory ? lstatSync(path) : statSync(path))) return undefined;
    }
    return directory;
  } catch {
    return undefined;
  }
}

const isOwnDirectory = (stats: Stats): boolean =>
  stats.isDirectory() && stats.uid === process.getuid?.() && (stats.mode & 0o022) === 0;
