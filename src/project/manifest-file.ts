// Reads manifest files and resolves their paths so that they mean the same on every node. They are validated
// locally so that errors and warnings can name file and line.

import { readdirSync, statSync } from 'node:fs';
import { basename, dirname, extname, isAbsolute, join, resolve } from 'node:path';
import { Readable, type Writable } from 'node:stream';
import { isOrionError, type Issue, messageOf, OrionError } from '../lib/errors.ts';
import type { Manifest, ManifestJob, ManifestService } from '../model/command.ts';
import { parseDocument } from '../model/documents/document.ts';
import { partsOf } from '../model/documents/value-path.ts';
import { programsIn } from '../model/jobs/jobs.ts';
import { type ParseOptions, readManifests, type SourceManifest } from '../model/manifest/manifest.ts';
import { type Mistake, mistakesIn, mistakeText } from '../model/manifest/mistakes.ts';
import { issueAt } from '../model/manifest/rules.ts';
import type { PackedSource } from '../platform/tar/packed-source.ts';
import type { FileUpload } from '../protocol/agent/named-files.ts';
import { describeIssue } from '../views/issue-text.ts';
import { printable } from '../views/text.ts';
import { checkoutRoot } from './checkout.ts';
import { parseEnvFile } from './env-file.ts';
import { textOfFile, textOfInput, unreadable } from './input-text.ts';
import { jsonFile, manifestsIn, tomlFile } from './manifest-directory.ts';
import type { Outgoing } from './mounted-archives.ts';
import { SourceFiles } from './source-files.ts';

/** What `-f` takes for standard input; paths in it are resolved against the working directory. */
const standardInput = '-';

interface ReadContext {
  readonly stdin: Readable;
  /** Skipped files are reported here. */
  readonly stderr: Writable;
  readonly env: Readonly<Record<string, string | undefined>>;
}

interface FileManifest extends SourceManifest {
  /** As the user named it. */
  readonly file: string;
}

/** The manifests of all files that a command was given, in their order. */
export class ManifestFiles {
  /** Reads and packs all of it again, as it is now. Throws as {@link read}. */
  readonly again: () => Promise<ManifestFiles>;
  readonly #sources: readonly FileManifest[];
  readonly #files: SourceFiles;

  private constructor(
    sources: readonly FileManifest[],
    files: SourceFiles,
    again: () => Promise<ManifestFiles>,
  ) {
    this.#sources = sources;
    this.#files = files;
    this.again = again;
  }

  /**
   * Reads and validates `paths`: files, directories (see manifest-directory.ts) and `-`. A service's `path`
   * is resolved against its file's directory, which is also its default.
   * Throws `USAGE` for unreadable input, and `INVALID` or `MALFORMED` with every problem of
   * every file as `FILE:LINE: PATH: MESSAGE`.
   */
  static async read(paths: readonly string[], context: ReadContext): Promise<ManifestFiles> {
    const { stdin, stderr, env } = context;
    let input = '';
    const sources: FileManifest[] = [];
    const archives = new SourceFiles();
    const errors: OrionError[] = [];
    const { files, notes } = filesAt(paths);
    for (const note of notes) stderr.write(`note: ${printable(note)}\n`);
    for (const path of files) {
      const isInput = path === standardInput;
      const text = isInput ? await textOfInput(stdin) : textOfFile(path);
      const directory = isInput ? '.' : dirname(path);
      const file = isInput ? 'standard input' : path;
      if (isInput) input = text;
      else archives.addManifest(path);
      const resolvePath = (given = '.'): string =>
        given.startsWith('/') ? resolve(given) : absolutePath(join(directory, given), env);
      try {
        const readPage = (page: string): string => archives.textOf(resolve(directory, page));
        const read = manifestsOf(file, text, {
          resolvePath,
          readPage,
          replacePath: checkoutRoot() === undefined ? undefined : (given) => sentPath(given, path),
          readSource: (source, dockerfile) => archives.stand(source, directory, dockerfile),
          readMounted: (name, exclude) => archives.mounted.pack(resolve(directory, name), exclude),
          readDigest: (name) => archives.digestOf(resolve(directory, name)),
          readEnvFile: (name) =>
            parseEnvFile(archives.variablesOf(resolve(directory, name)), join(directory, name)),
        });
        sources.push(...read.map(({ manifest, document }) => ({ manifest, document, file })));
      } catch (error) {
        if (!isOrionError(error)) throw error;
        const told = error.issues.map((issue) => describeIssue(issue, file));
        errors.push(withIssues(error, [`${file}: ${error.message}`, ...told], error.issues));
      }
    }
    const [first] = errors;
    if (first === undefined) {
      const again = (): Promise<ManifestFiles> =>
        ManifestFiles.read(paths, { ...context, stdin: Readable.from([Buffer.from(input)]) });
      return new ManifestFiles(await packed(sources, archives), archives, again);
    }
    const lines = errors.map(({ message }) => message);
    throw withIssues(
      first,
      lines,
      errors.flatMap(({ issues }) => issues),
    );
  }

  /** As {@link read}, for a generated manifest. */
  static of(document: object, context: Omit<ReadContext, 'stdin'>): Promise<ManifestFiles> {
    return ManifestFiles.read([standardInput], {
      ...context,
      stdin: Readable.from([JSON.stringify(document)]),
    });
  }

  /** The same archives with changed manifests. Their lists must keep their order, by which errors find their lines. */
  map(change: (source: FileManifest) => Omit<FileManifest, 'document'>): ManifestFiles {
    const sources = this.#sources.map((source) => ({ document: source.document, ...change(source) }));
    return new ManifestFiles(sources, this.#files, async () => (await this.again()).map(change));
  }

  /** The archives of sources. `outgoing` has those of mounted files. */
  get archives(): readonly PackedSource[] {
    return this.#files.archives;
  }

  get hasMountedFiles(): boolean {
    return !this.#files.mounted.isEmpty;
  }

  /** The manifests and mounted files to send. `manifests` cannot be sent as it is: it has the digests from before encryption. */
  outgoing(cluster: { readonly isSecure: boolean }): Outgoing {
    return this.#files.mounted.outgoing(this.manifests, cluster);
  }

  /** The named files to upload, by path. */
  get namedFiles(): ReadonlyMap<string, FileUpload> {
    return this.#files.named;
  }

  /** Maps every file that an apply reads to a string that changes whenever the file does. */
  versions(): Promise<ReadonlyMap<string, string>> {
    return this.#files.versions();
  }

  /** Removes temporary files; no upload is possible afterwards. */
  release(): void {
    this.#files.release();
  }

  get manifests(): readonly Manifest[] {
    return this.#sources.map(({ manifest }) => manifest);
  }

  get serviceNames(): readonly string[] {
    return this.manifests.flatMap(({ services }) => services.map(({ name }) => name));
  }

  /** Likely mistakes, each as a peer words it and with file and line. */
  get mistakes(): readonly { readonly told: string; readonly placed: string }[] {
    return this.#sources.flatMap(({ manifest, document, file }) =>
      [...mistakesIn(manifest), ...this.#omissions(manifest)].map((mistake) => {
        const told = mistakeText(mistake);
        const line = document.lineOf(mistake.path);
        return {
          told,
          placed: describeIssue({ path: '', ...(line === undefined ? {} : { line }), message: told }, file),
        };
      }),
    );
  }

  /** Warns if a program may lack files that git ignores. */
  #omissions(manifest: Manifest): readonly Mistake[] {
    return programsIn(manifest).flatMap(({ name, spec, path }) => {
      const message = this.#files.omissionOf(spec);
      return message === undefined ? [] : [{ service: name, path: [...path, 'source'], message }];
    });
  }

  /** Describes an issue of a peer's validation error, with its file and line. */
  describeIssue(issue: Issue): string {
    const [first, ...rest] = partsOf(issue.path);
    const isNumbered = this.#sources.length > 1 && typeof first === 'number';
    const source = this.#sources[isNumbered ? first : 0];
    if (source === undefined) return describeIssue(issue);
    const line = source.document.lineOf(isNumbered ? rest : partsOf(issue.path));
    return describeIssue({ ...issue, ...(line === undefined ? {} : { line }) }, source.file);
  }
}

/** No node has the checkout of a commit, so a program that would run in it gets it as its source. */
function sentPath(path: string, manifest: string): { readonly source?: string; readonly path: string } {
  if (path.split('/').includes('..')) return { source: path, path: '/' };
  const unsent = new Set(['.git', '.env', basename(manifest)]);
  const isEmpty = readdirSync(dirname(manifest)).every((name) => unsent.has(name));
  return isEmpty && path === '.' ? { path: '/' } : { source: '.', path };
}

/** Replaces the placeholder digests in `sources` with their archives. A packing error names file and line. */
async function packed(
  sources: readonly FileManifest[],
  archives: SourceFiles,
): Promise<readonly FileManifest[]> {
  await archives.pack((stand, error) => {
    for (const { manifest, document, file } of sources) {
      const program = programsIn(manifest).find(({ spec }) => spec.source?.digest === stand.digest);
      if (program === undefined) continue;
      const path = [...program.path, 'source'];
      const issue = issueAt(document, path, error.message);
      return new OrionError(error.code, describeIssue(issue, file), { issues: [issue], cause: error });
    }
    return error;
  });
  const withArchive = <T extends ManifestService | ManifestJob>(program: T): T => {
    const { source: stand } = program.spec;
    return stand === undefined
      ? program
      : { ...program, spec: { ...program.spec, source: archives.archiveOf(stand) } };
  };
  return sources.map((source) => ({
    ...source,
    manifest: {
      ...source.manifest,
      services: source.manifest.services.map(withArchive),
      ...(source.manifest.jobs !== undefined && { jobs: source.manifest.jobs.map(withArchive) }),
    },
  }));
}

/** JSON is parsed as YAML to get line numbers. */
function manifestsOf(file: string, text: string, options: ParseOptions): readonly SourceManifest[] {
  // Pipes have no extension.
  const isToml = tomlFile.test(file) || (extname(file) === '' && /^apiVersion\s*=/m.test(text));
  if (isToml) return readManifests(text, 'toml', options);
  const isJson = jsonFile.test(file);
  if (isJson) parseDocument(text, 'json');
  try {
    return readManifests(text, 'yaml', options);
  } catch (error) {
    // Valid JSON can exceed the limits of the YAML parser; a peer still accepts it.
    if (isJson && isOrionError(error, 'MALFORMED')) return readManifests(text, 'json', options);
    throw error;
  }
}

function withIssues(error: OrionError, lines: readonly string[], issues: readonly Issue[]): OrionError {
  return new OrionError(error.code, lines.join('\n'), { issues, cause: error });
}

/** Throws `USAGE`. */
function filesAt(paths: readonly string[]): {
  readonly files: readonly string[];
  readonly notes: readonly string[];
} {
  if (paths.filter((path) => path === standardInput).length > 1) {
    throw new OrionError('USAGE', 'standard input can be read only once: give one -f -');
  }
  const each = paths.map((path) =>
    path === standardInput || !isDirectory(path) ? { manifests: [path], notes: [] } : manifestsIn(path),
  );
  return { files: each.flatMap(({ manifests }) => manifests), notes: each.flatMap(({ notes }) => notes) };
}

function isDirectory(path: string): boolean {
  try {
    return statSync(path).isDirectory();
  } catch (error) {
    throw unreadable(path, messageOf(error), error);
  }
}

/**
 * Makes `path` absolute, using `$PWD` if that resolves to the same place. The kernel resolves links, so a service whose path goes
 * through `current -> releases/7` would otherwise keep that release when the link changes.
 */
function absolutePath(path: string, env: Readonly<Record<string, string | undefined>>): string {
  const resolved = resolve(path);
  const shown = env['PWD'];
  if (isAbsolute(path) || shown === undefined || !isAbsolute(shown)) return resolved;
  if (!isSamePlace(shown, process.cwd())) return resolved; // an environment from elsewhere
  const asShown = resolve(shown, path);
  // Behind a link, `..` is another directory for the shell than for the kernel, which opens the files.
  const leaves = resolve('/a/b', path).startsWith('/a/b') ? false : !isSamePlace(asShown, resolved);
  return leaves ? resolved : asShown;
}

function isSamePlace(one: string, other: string): boolean {
  try {
    const [a, b] = [statSync(one, { bigint: true }), statSync(other, { bigint: true })];
    return a.dev === b.dev && a.ino === b.ino;
  } catch {
    return false;
  }
}
