// Puts the files of `include` and `extends` next to compose.yaml, wherever they were, and changes the references to them.

import { isMap, isScalar, isSeq, parseAllDocuments, visit } from 'yaml';
import { basename, dirname, join } from '../../lib/posix-path.ts';
import type { KeptProject } from '../kept-project.ts';

const nameOf = (path: string, at: number): string =>
  `compose.${at + 1}.${basename(path).replaceAll(/[^\w.-]/g, '_')}`;

/** By their new names. compose.yaml has a YAML document for each merged file, which Compose merges in the same way. */
export function flatFilesOf({ files, parts }: KeptProject): Readonly<Record<string, string>> {
  const names = new Map(parts.map(({ name }, at) => [name, nameOf(name, at)]));
  const moved = (text: string, directory: string): string =>
    withReferences(text, (path) => names.get(join(directory, path)) ?? path);
  const documents = files.map(({ text }) => moved(text, '.').replace(/\n?$/, '\n'));
  return {
    'compose.yaml': documents.reduce((all, text) => all + (/^---/m.test(text) ? '...\n' : '---\n') + text),
    ...Object.fromEntries(parts.map(({ name, text }, at) => [nameOf(name, at), moved(text, dirname(name))])),
  };
}

/** It edits the text in place, since a YAML writer would change values such as `0022`. */
function withReferences(text: string, newNameOf: (path: string) => string): string {
  const edits: { readonly start: number; readonly end: number; readonly value: string }[] = [];
  const change = (node: unknown, valueFor: typeof newNameOf): void => {
    if (isSeq(node)) for (const item of node.items) change(item, valueFor);
    else if (isMap(node)) {
      change(node.get('path', true), valueFor);
      // The variables of an included project are in `.env`.
      change(node.get('env_file', true), () => '.env');
      change(node.get('project_directory', true), () => '.');
    } else if (isScalar(node) && node.range && typeof node.value === 'string') {
      const [start, end] = node.range;
      const lineBreak = text[end - 1] === '\n' ? '\n' : ''; // A block ends with one.
      edits.push({ start, end, value: JSON.stringify(valueFor(node.value)) + lineBreak });
    }
  };
  for (const document of parseAllDocuments(text, { logLevel: 'error' })) {
    change(document.get('include', true), newNameOf);
    visit(document, {
      Pair(_, { key, value }) {
        if (isScalar(key) && key.value === 'extends' && isMap(value))
          change(value.get('file', true), newNameOf);
      },
    });
  }
  return edits
    .toSorted((a, b) => b.start - a.start)
    .reduce((rest, { start, end, value }) => rest.slice(0, start) + value + rest.slice(end), text);
}
