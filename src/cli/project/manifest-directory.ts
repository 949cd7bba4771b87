// Selects the manifests in a directory, ignoring files of other tools and editor backups.
//
// F1. A file that is meant for orion is either read or reported: with --prune, silently skipping a manifest
//     would delete its services.

import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { parseDocuments } from '../../model/documents/document.ts';
import { foreignKind } from '../../model/manifest/foreign-files.ts';
import { textOfFile } from './input-text.ts';

export const jsonFile = /\.json$/i;
const manifestFile = /\.(?:ya?ml|json)$/i;
/** Locks, swap files and copies of editors, of macOS, and of programs that merge or synchronise. */
const leftover = /^(?:\._|\.#|#.*#$|~\$|\.~)|(?:~|\.(?:sw[a-p]|bak|old|orig|rej|tmp|save|part))$/i;
/** Read of a file with another name, to see whether it was meant as a manifest. */
const glanceBytes = 4_096;

export interface DirectoryFiles {
  /** By name. */
  readonly manifests: readonly string[];
  /** What was passed over although somebody may miss it (F1), in sentences. */
  readonly notes: readonly string[];
}

/** Throws `USAGE` for a folder without manifests: it would ask for nothing, or with `--prune` for worse. */
export function manifestsIn(directory: string): DirectoryFiles {
  const manifests: string[] = [];
  const notes: string[] = [];
  for (const name of readdirSync(directory).toSorted()) {
    const file = join(directory, name);
    if (leftover.test(name) || !isFile(file)) continue;
    if (!manifestFile.test(name)) {
      if (beginsAsManifest(file)) {
        notes.push(`${file} is skipped: rename it to end in .yaml, .yml or .json if it is to be applied`);
      }
      continue;
    }
    const other = otherKind(file);
    if (other === undefined) manifests.push(file);
    else if (other !== '') notes.push(`${file} is skipped: it is ${other}`);
  }
  if (manifests.length > 0) return { manifests, notes };
  const message = `${directory} holds no *.yaml or *.yml, and no *.json with an apiVersion`;
  throw new OrionError('USAGE', [message, ...notes].join('\n'));
}

/** What a file is if it is none of ours, empty where nobody takes it for one; undefined: it is read, also to tell what is wrong in it. */
function otherKind(file: string): string | undefined {
  const { text } = textOfFile(file);
  const isJson = jsonFile.test(file);
  try {
    const documents = parseDocuments(isJson ? withoutComments(text) : text, isJson ? 'json' : 'yaml');
    const [kind] = documents.map(({ value }) => foreignKind(value));
    if (documents.every(({ value }) => foreignKind(value) !== undefined)) return kind;
    const keys = documents.flatMap(({ value }) => (isMap(value) ? Object.keys(value) : ['apiVersion']));
    const isNearly = keys.some((key) => ['kind', 'metadata', 'spec', 'services'].includes(key));
    if (keys.includes('apiVersion') || (isNearly && !isJson)) return undefined;
    return isJson && !isNearly ? '' : 'not a manifest, as it has no apiVersion';
  } catch (error) {
    if (isOrionError(error)) return undefined;
    throw error;
  }
}

const isMap = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

/** JSON as tsconfig.json has it: with comments, and commas behind the last item. */
function withoutComments(text: string): string {
  const string = /"(?:\\.|[^"\\\n])*"/.source;
  const plain = text.replaceAll(new RegExp(`${string}|//[^\\n]*|/\\*[^]*?\\*/`, 'g'), (found) =>
    found.startsWith('"') ? found : ' ',
  );
  return plain.replaceAll(new RegExp(`${string}|,(?=\\s*[}\\]])`, 'g'), (found) =>
    found === ',' ? '' : found,
  );
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

/** F1. Looks at the beginning alone. */
function beginsAsManifest(file: string): boolean {
  const bytes = Buffer.alloc(glanceBytes);
  try {
    const descriptor = openSync(file, 'r');
    try {
      const text = bytes.toString('utf8', 0, readSync(descriptor, bytes)).replaceAll('\0', ''); // so that UTF-16 is seen, too
      return /^\s*[{\ufeff\ufffd]*["']?apiVersion["']?\s*:\s*["']?orion\//m.test(text);
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return false; // what cannot be read is not ours
  }
}
