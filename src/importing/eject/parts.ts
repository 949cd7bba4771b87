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

function withReferences(text: string, newNameOf: (path: string) => string): string {
  const documents = parseAllDocuments(text, { logLevel: 'error' });
  let isChanged = false;
  const change = (node: unknown): void => {
    if (isSeq(node)) node.items.forEach(change);
    else if (isMap(node)) {
      // The variables of an included project are in `.env`.
      for (const key of ['env_file', 'project_directory']) node.delete(key);
      change(node.get('path', true));
    } else if (isScalar(node)) {
      node.value = newNameOf(String(node.value));
      isChanged = true;
    }
  };
  for (const document of documents) {
    change(document.get('include', true));
    visit(document, {
      Pair(_, { key, value }) {
        if (isScalar(key) && key.value === 'extends' && isMap(value)) change(value.get('file', true));
      },
    });
  }
  return isChanged ? documents.map((one) => one.toString({ lineWidth: 0 })).join('') : text;
}
