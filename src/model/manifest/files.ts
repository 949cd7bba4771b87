// `files` of a service or job. A manifest lists settings, secrets and named files together. Named files are stored apart, because
// clients expect a `setting` in each of `files`.

import { z } from 'zod';
import { present } from '../../lib/assert.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import { nameSchema } from '../name-schema.ts';
import type { ServiceSpec } from '../objects.ts';
import { namedFileSchema, sha256Schema } from '../services/named-file-schema.ts';
import { fileNamesIn, namedFileLimits } from '../services/named-files.ts';
import { type ListedFile, partsOf, partSuffix } from '../services/split-files.ts';
import type { RuleIssue } from './service-rules.ts';
import { describedAs, textSchema } from './values.ts';

/** Names between slashes, none of which is empty, `.` or `..`. */
const filePathPattern = /^\/?(?:(?!\.\.?(?:\/|$))[^/]+(?:\/(?=[^/])|$))+$/;

const filePathSchema = textSchema.refine((path) => filePathPattern.test(path), {
  message: 'the path of a file, absolute or below the path of the service, without . and .. in it',
});

const urlSchema = textSchema
  .max(namedFileLimits.urlCharsMax)
  .refine((url) => /^https?:\/\/[^\s/]\S*$/.test(url) && URL.canParse(url), {
    message: 'expected an http or https URL; for a local file, write from',
  })
  .refine((url) => !/^https?:\/\/[^/?#]*@/.test(url), {
    message: 'every role could read these credentials: download the file yourself, and write from',
  });

/** Also accepts the forms that registries and PowerShell print. */
export const normalDigest = (text: string): string => text.toLowerCase().replace(/^sha256:/, '');

export const manifestFileSchema = z.strictObject({
  setting: nameSchema.optional().describe('Name of the setting that the file holds.'),
  secret: nameSchema.optional().describe('Name of the secret that the file holds, instead of a setting.'),
  path: filePathSchema
    .optional()
    .describe('Of a setting or secret: absolute, or below `path`. Its directory must exist.'),
  name: describedAs(namedFileSchema.shape.name, nameSchema.optional()),
  url: urlSchema.optional().describe('Where one node downloads a named file. The others copy it.'),
  sha256: describedAs(
    namedFileSchema.shape.sha256,
    z.string().transform(normalDigest).pipe(sha256Schema).optional(),
  ),
  from: textSchema
    .optional()
    .describe('A local file that `orion apply` uploads, relative to the manifest; instead of `url`.'),
});

type WrittenFile = z.infer<typeof manifestFileSchema>;

/** The settings and secrets among `files`. */
export const filesWithPaths = (files: readonly WrittenFile[]): (WrittenFile & { readonly path: string })[] =>
  files.flatMap(({ path, ...file }) => (path === undefined ? [] : [{ ...file, path }]));

/** `files` have passed {@link fileIssues}. */
export function storedNamedFiles(files: readonly WrittenFile[]): Pick<ServiceSpec, 'namedFiles'> {
  const namedFiles = files.flatMap(({ name, sha256, url }) =>
    name === undefined
      ? []
      : [{ name, sha256: present(sha256, 'a named file has a digest'), ...(url !== undefined && { url }) }],
  );
  return namedFiles.length === 0 ? {} : { namedFiles };
}

/** The reverse: `fields` with one list. */
export const withWrittenFiles = ({
  namedFiles,
  ...fields
}: Pick<ServiceSpec, 'namedFiles'> & { readonly files?: readonly object[] }): object =>
  namedFiles === undefined ? fields : { ...fields, files: [...(fields.files ?? []), ...namedFiles] };

const namedKeys = ['name', 'url', 'sha256', 'from'];

const isNamed = (file: Raw): boolean =>
  (file['setting'] ?? file['secret']) === undefined && namedKeys.some((key) => file[key] !== undefined);

export function fileIssues(program: Raw, isJob: boolean): readonly RuleIssue[] {
  const files: readonly unknown[] = Array.isArray(program['files']) ? program['files'] : [];
  const named = files.filter(isRaw).filter(isNamed);
  if (named.length > 0 && (isJob || program['runtime'] === 'wasm' || program['runtime'] === 'static'))
    return [{ path: ['files'], message: 'only services that run a process or a container have named files' }];
  if (named.length > namedFileLimits.perServiceMax)
    return [{ path: ['files'], message: `at most ${namedFileLimits.perServiceMax} files may have a name` }];
  const issues = files.flatMap((file, at) => {
    if (!isRaw(file)) return [];
    const own = isNamed(file) ? [...namedIssues(file), ...splitIssues(file, named)] : valueIssues(file);
    return own.map(({ path, message }) => ({ path: ['files', at, ...path], message }));
  });
  const expands = named.length > 0 || program['model'] !== undefined;
  return expands ? [...issues, ...referenceIssues(program, named)] : issues;
}

function valueIssues(file: Raw): readonly RuleIssue[] {
  const issues: RuleIssue[] = namedKeys
    .filter((key) => file[key] !== undefined)
    .map((key) => ({ path: [key], message: 'the file of a setting or secret has only a path: remove it' }));
  if (file['path'] === undefined) issues.push({ path: ['path'], message: 'it is required' });
  if ((file['setting'] === undefined) === (file['secret'] === undefined))
    issues.push({ path: [], message: 'exactly one of setting and secret is needed' });
  return issues;
}

function namedIssues({ name, url, sha256, from, path }: Raw): readonly RuleIssue[] {
  const issues: RuleIssue[] = [];
  const add = (field: string, message: string): number => issues.push({ path: [field], message });
  if (name === undefined) return [{ path: ['name'], message: 'it is required' }];
  if (path !== undefined)
    add('path', 'orion chooses the path: remove it, and pass ${files.NAME} to the program');
  if (from !== undefined && url !== undefined) add('from', 'write either url or from');
  else if (from !== undefined) add('from', 'only `orion apply` uploads local files: write url and sha256');
  else if (sha256 === undefined)
    add('sha256', 'it is required: write url and sha256, or from for a local file');
  return issues;
}

const listed = ({ name, url }: Raw): ListedFile => ({
  name: String(name),
  url: typeof url === 'string' ? url : undefined,
});

function splitIssues(file: Raw, named: readonly Raw[]): readonly RuleIssue[] {
  const parts = partsOf(listed(file), named.map(listed));
  const at = parts.indexOf(undefined);
  if (at === -1) return [];
  const message = `it is the first part of a split model: add the part ${partSuffix(at, parts.length).slice(1)} to files, with a name, url and sha256 of its own`;
  return [{ path: [], message }];
}

function referenceIssues({ command, args, env }: Raw, named: readonly Raw[]): readonly RuleIssue[] {
  const fields = [
    { path: ['command'], value: command },
    { path: ['args'], value: args },
    ...Object.entries(isRaw(env) ? env : {}).map(([name, value]) => ({ path: ['env', name], value })),
  ];
  return fields.flatMap(({ path, value }) => {
    const unknown = [value]
      .flat()
      .flatMap((text) => (typeof text === 'string' ? fileNamesIn(text) : []))
      .find((name) => !named.some((file) => file['name'] === name));
    const message = `no file is named "${unknown}": add it to files, or write $\${files. for the text itself`;
    return unknown === undefined ? [] : [{ path, message }];
  });
}
