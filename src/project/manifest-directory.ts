// Selects the manifests in a directory, ignoring files of other tools and editor backups.
//
// F1. A file that is meant for orion is either read or reported: with --prune, silently skipping a manifest
//     would delete its services.

import { parse, type ParseError } from 'jsonc-parser';
import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { parseDocuments } from '../model/documents/document.ts';
import { isRaw } from '../model/documents/raw.ts';
import { manifestFile } from '../model/manifest/file-names.ts';
import { foreignKind } from '../model/manifest/foreign-files.ts';
import { textOfFile } from './input-text.ts';

export const jsonFile = /\.json$/i;
export const tomlFile = /\.toml$/i;
/** Locks, swap files and copies of editors, of macOS, and of programs that merge or synchronise. */
const leftover = /^(?:\._|\.#|#.*#$|~\$|\.~)|(?:~|\.(?:sw[a-p]|bak|old|orig|rej|tmp|save|part))$/i;
/** How much to read of a file with another extension, to detect a misnamed manifest. */
const glanceBytes = 4_096;

export interface DirectoryFiles {
  /** By name. */
  readonly manifests: readonly string[];
  /** Messages about skipped files that the user may have meant to include (F1). */
  readonly notes: readonly string[];
}

/**
 * Throws `USAGE` for a directory without manifests: applying it would do nothing, or delete services with
 * `--prune`.
 */
export function manifestsIn(directory: string): DirectoryFiles {
  const manifests: string[] = [];
  const notes: string[] = [];
  for (const name of readdirSync(directory).toSorted()) {
    const file = join(directory, name);
    if (leftover.test(name) || !isFile(file)) continue;
    if (!manifestFile.test(name)) {
      if (beginsAsManifest(file)) {
        const ending = tomlFile.test(name) ? '.orion.toml' : '.yaml, .yml or .json';
        notes.push(`${file} is skipped: rename it to end in ${ending} if it is to be applied`);
      }
      continue;
    }
    const other = tomlFile.test(name) ? undefined : otherKind(file);
    if (other === undefined) manifests.push(file);
    else if (other !== '') notes.push(`${file} is skipped: it is ${other}`);
  }
  if (manifests.length > 0) return { manifests, notes };
  const message = `${directory} holds no *.yaml or *.yml, no orion.toml or *.orion.toml, and no *.json with an apiVersion`;
  throw new OrionError('USAGE', [message, ...notes].join('\n'));
}

/**
 * Describes a file of another tool; empty if it needs no mention. Undefined if it must be read as a manifest,
 * even an invalid one.
 */
function otherKind(file: string): string | undefined {
  const text = textOfFile(file);
  const isJson = jsonFile.test(file);
  try {
    const documents = parseDocuments(isJson ? withoutComments(text) : text, isJson ? 'json' : 'yaml');
    const [kind] = documents.map(({ value }) => foreignKind(value));
    if (documents.every(({ value }) => foreignKind(value) !== undefined)) return kind;
    const keys = documents.flatMap(({ value }) => (isRaw(value) ? Object.keys(value) : ['apiVersion']));
    const isNearly = keys.some((key) => ['kind', 'metadata', 'spec', 'services'].includes(key));
    if (keys.includes('apiVersion') || (isNearly && !isJson)) return undefined;
    return isJson && !isNearly ? '' : 'not a manifest, as it has no apiVersion';
  } catch (error) {
    if (isOrionError(error) || error instanceof RangeError) return undefined;
    throw error;
  }
}

/** Accepts comments and trailing commas, as in tsconfig.json. Leaves invalid text as it is. Throws RangeError for deep nesting. */
function withoutComments(text: string): string {
  const errors: ParseError[] = [];
  const value: unknown = parse(text, errors, { allowTrailingComma: true });
  return errors.length > 0 ? text : JSON.stringify(value);
}

function isFile(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
}

/** F1. Reads only the start of the file. */
function beginsAsManifest(file: string): boolean {
  const bytes = Buffer.alloc(glanceBytes);
  try {
    const descriptor = openSync(file, 'r');
    try {
      // Only its ASCII, because a file in a wrong encoding must be reported, too.
      const text = bytes.toString('utf8', 0, readSync(descriptor, bytes)).replaceAll(/[^\n -~]/g, '');
      return /^[ {]*["']?apiVersion["']?\s*[:=]\s*["']?orion\//m.test(text);
    } finally {
      closeSync(descriptor);
    }
  } catch {
    return false; // what cannot be read is not ours
  }
}
