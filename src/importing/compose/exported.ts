// The file that `orion export --compose` prints. It takes its app over from any directory, also after the loss of the machine that had
// the project. Its last YAML document has what Compose would read next to it, and translate/running-app.ts supplies the rest.

import { stringify } from 'yaml';
import { z } from 'zod';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { dirname, resolve } from '../../lib/posix-path.ts';
import { parseDocuments } from '../../model/documents/document.ts';
import { errorIn } from '../validation.ts';
import type { Disk } from './load/disk.ts';
import { mainFileIn } from './load/file-names.ts';
import { secretsNamedIn, withSecretVariables } from './translate/coolify.ts';

const textsSchema = z.record(z.string(), z.string()).default({});

const appendixSchema = z.strictObject({
  /** Of the project in Compose. */
  name: z.string().min(1),
  variables: textsSchema,
  /** Those of `include` and `extends`, by their paths from the project's directory. */
  files: textsSchema,
});

const documentsSchema = z.tuple([z.strictObject({ 'x-exported': appendixSchema })]);

type Appendix = z.infer<typeof appendixSchema>;

const appendixStart = /^---\r?\nx-exported:/m;

export function appendixText({ name, variables, files }: Appendix): string {
  const filled = Object.entries({ variables, files }).filter(([, map]) => Object.keys(map).length > 0);
  const text = stringify({ name, ...Object.fromEntries(filled) }, { compat: 'yaml-1.1', lineWidth: 0 });
  const comment =
    '# With this part, `orion start` takes the app over from any directory. Make your edits above it.\n';
  return `---\nx-exported:\n${(comment + text).replaceAll(/(?<=^|\n)(?=[^\n])/g, '  ')}`;
}

/** Its texts have variables in place of the references to secrets. */
export interface Exported {
  readonly name: string;
  readonly variables: ReadonlyMap<string, string>;
  /** Has the file without its last document, and the files of that document which the directory lacks. */
  readonly disk: Disk;
  /** Those that it refers to. */
  readonly secrets: readonly string[];
  readonly secretsOfVariables: readonly string[];
}

/** Undefined unless the main file of `paths` is an exported one. Throws `USAGE`, MALFORMED or INVALID. */
export function exportedAt(disk: Disk, [first = '.']: readonly string[]): Exported | undefined {
  // A repository must not choose its app, or the secrets that it gets.
  if (disk.kind !== 'directory') return undefined;
  const file = disk.isFile(first) ? first : mainFileIn(disk, first);
  const text = file === undefined ? '' : disk.textOf(file);
  const start = text.search(appendixStart);
  if (file === undefined || start < 0) return undefined;
  const body = text.slice(0, start);
  const { name, variables, files } = parseAppendix(file, body.replaceAll(/[^\n]/g, '') + text.slice(start));
  const main = disk.absolute(file);
  const missing = Object.entries(files)
    .map(([path, part]) => [resolve(dirname(main), path), part] as const)
    .filter(([path]) => !disk.isFile(path));
  const texts = new Map([...missing, [main, body]]);
  return {
    name,
    variables: new Map(Object.entries(variables).map(([key, value]) => [key, withSecretVariables(value)])),
    disk: {
      ...disk,
      isFile: (path) => texts.has(disk.absolute(path)) || disk.isFile(path),
      textOf(path) {
        const own = texts.get(disk.absolute(path));
        return own === undefined ? disk.textOf(path) : withSecretVariables(own);
      },
    },
    secrets: [...texts.values(), ...Object.values(variables)].flatMap(secretsNamedIn),
    secretsOfVariables: Object.values(variables).flatMap(secretsNamedIn),
  };
}

function parseAppendix(file: string, text: string): Appendix {
  let documents: readonly unknown[];
  try {
    documents = parseDocuments(text, 'yaml').map(({ value }) => value);
  } catch (error) {
    throw isOrionError(error) ? errorIn(file, error) : error;
  }
  const parsed = documentsSchema.safeParse(documents);
  if (parsed.success) return parsed.data[0]['x-exported'];
  throw new OrionError(
    'INVALID',
    `${file}: x-exported must come last, and has only a name, variables and files: move your edits above it, and quote numbers`,
  );
}
