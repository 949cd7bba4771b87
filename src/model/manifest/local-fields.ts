// `source`, `envFile`, `files[].from` and `mounts[].files` refer to local files. The CLI replaces them with what they refer to
// before the manifest is validated.

import { isOrionError, type Issue } from '../../lib/errors.ts';
import type { SourceDocument } from '../documents/document.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import { dockerfileSchema } from '../services/dockerfile-schema.ts';
import type { MountedArchive } from '../services/mounted-files-schema.ts';
import type { Source } from '../services/source-schema.ts';
import { partName, partPaths } from '../services/split-files.ts';
import { normalDigest } from './files.ts';
import { manifestMountSchema } from './mounts.ts';
import { issueAt, programsOf } from './rules.ts';
import { hasOwnFiles } from './workload-rules.ts';

/** Local file access, provided by the CLI. Each function throws an OrionError if it cannot read its input. */
export interface LocalReader {
  /** The archive of a directory or git repository. `dockerfile`: it is the context of this file. */
  readonly readSource?: ((source: string, dockerfile?: string) => Source) | undefined;
  /** The archive of a file or directory to mount. */
  readonly readMounted?: ((path: string, exclude: readonly string[]) => MountedArchive) | undefined;
  readonly readEnvFile?: ((path: string) => Readonly<Record<string, string>>) | undefined;
  /** The SHA-256 of a file that is to be uploaded. */
  readonly readDigest?: ((path: string) => string) | undefined;
  /** The fields that replace a relative `path` on the node. */
  readonly replacePath?: ((path: string) => Raw) | undefined;
}

/** Changes the services and jobs of `document`. */
export function resolveLocalFields(document: SourceDocument, reader: LocalReader): readonly Issue[] {
  const { readSource, readEnvFile, replacePath } = reader;
  const issues: Issue[] = [];
  for (const { path, fields: service } of programsOf(document.value)) {
    const replace = (field: string, fields: () => Raw): void => {
      try {
        Object.assign(service, fields());
      } catch (error) {
        if (!isOrionError(error)) throw error;
        issues.push(issueAt(document, [...path, field], error.message));
      }
    };
    const { path: directory = '.' } = service;
    const isRelative = typeof directory === 'string' && !directory.startsWith('/');
    if (replacePath !== undefined && isRelative && !hasOwnFiles(service))
      replace('path', () => replacePath(directory));
    const { source, envFile, env = {} } = service;
    if (typeof source === 'string' && readSource !== undefined) {
      replace('source', () => ({ source: readSource(source, dockerfileOf(service)) }));
    }
    const listed: unknown[] = Array.isArray(service['files']) ? service['files'] : [];
    for (const [at, file] of [...listed].entries()) {
      const problem = isRaw(file) ? resolveFrom(file, listed, reader) : undefined;
      if (problem !== undefined) issues.push(issueAt(document, [...path, 'files', at, 'from'], problem));
    }
    for (const [at, mount] of (Array.isArray(service['mounts']) ? service['mounts'] : []).entries()) {
      const problem = isRaw(mount) ? resolveMounted(mount, reader) : undefined;
      if (problem !== undefined) issues.push(issueAt(document, [...path, 'mounts', at, 'files'], problem));
    }
    const files = typeof envFile === 'string' ? [envFile] : envFile;
    if (readEnvFile === undefined || !isRaw(env) || !Array.isArray(files)) continue;
    if (!files.every((file) => typeof file === 'string')) continue;
    replace('envFile', () => {
      const filed = Object.assign({}, ...files.map(readEnvFile)) as Record<string, string>;
      // As with dotenv, the PORT that a process gets takes precedence over the one in its file.
      const { ports, image, dockerfile } = service;
      if ((image ?? dockerfile) === undefined && Array.isArray(ports) && ports.length > 0)
        delete filed['PORT'];
      return { env: { ...filed, ...env } };
    });
    delete (service as Record<string, unknown>)['envFile'];
  }
  return issues;
}

/** Replaces `from` with `sha256`, and adds the other parts of a split model to `files`. Otherwise returns why it cannot. */
function resolveFrom(
  file: Record<string, unknown>,
  files: unknown[],
  { readDigest }: LocalReader,
): string | undefined {
  const { name, from, url, sha256 } = file;
  if (readDigest === undefined || typeof name !== 'string' || typeof from !== 'string' || url !== undefined)
    return undefined;
  if (/^https?:\/\//.test(from)) return 'it is not a local file: write url and sha256';
  try {
    const actual = readDigest(from);
    if (typeof sha256 === 'string' && normalDigest(sha256) !== actual)
      return `its SHA-256 is ${actual}: correct or remove sha256`;
    const parts = partPaths(from);
    for (const [at, path] of parts.entries()) {
      const part = partName(name, at, parts.length);
      if (at > 0 && !files.some((other) => isRaw(other) && other['name'] === part))
        files.push({ name: part, sha256: readDigest(path) });
    }
    file['sha256'] = actual;
    delete file['from'];
    return undefined;
  } catch (error) {
    if (!isOrionError(error)) throw error;
    return error.message;
  }
}

/** Replaces the path in `files` and `exclude` with an archive, or returns why it cannot. */
function resolveMounted(mount: Record<string, unknown>, { readMounted }: LocalReader): string | undefined {
  const { files } = mount;
  if (readMounted === undefined || typeof files !== 'string') return undefined;
  if (files === '') return 'it is empty: write the path of a local file or directory';
  const exclude = manifestMountSchema.shape.exclude.safeParse(mount['exclude']);
  if (!exclude.success) return 'it was not read, because exclude is invalid';
  try {
    mount['files'] = readMounted(files, exclude.data ?? []);
    delete mount['exclude'];
    return undefined;
  } catch (error) {
    if (!isOrionError(error)) throw error;
    return error.message;
  }
}

const dockerfileOf = ({ dockerfile }: Raw): string | undefined =>
  dockerfileSchema.safeParse(dockerfile).data?.file;
