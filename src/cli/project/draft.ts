// The file that `orion edit` opens: writes a service or job as a manifest, reads it back, and annotates it with
// errors. Only this module adds and removes the lines that begin with `#:`.

import { readFile, writeFile } from 'node:fs/promises';
import { stringify } from 'yaml';
import { type Issue, OrionError } from '../../lib/errors.ts';
import { decodeText } from '../../lib/text-encoding.ts';
import type { Manifest } from '../../model/command.ts';
import { partsOf } from '../../model/documents/value-path.ts';
import { readManifests } from '../../model/manifest/manifest.ts';
import { singleManifest } from '../../model/manifest/single.ts';
import type { Job, Service } from '../../model/objects.ts';
import { describeIssue } from '../../views/issue-text.ts';
import { objectName } from '../kinds.ts';
import { messageFor } from '../output/hints.ts';

const mark = '#:';

export class Draft {
  readonly file: string;
  readonly #noun: 'service' | 'job';
  readonly #name: string;
  readonly #owner: string;
  readonly #head: readonly string[];
  /** The text as first written. */
  readonly #original: string;

  constructor(file: string, object: Service | Job) {
    const { name, resourceVersion, owner = name } = object.metadata;
    this.file = file;
    this.#name = name;
    this.#owner = owner;
    this.#noun = object.kind === 'Job' ? 'job' : 'service';
    this.#original = stringify(singleManifest(object), { lineWidth: 0 });
    this.#head = [
      `${mark} ${objectName(this.#noun, name)} as of version ${resourceVersion}. Save it and close the editor to apply it;`,
      `${mark} leave it as it is, or empty, to change nothing. Lines that begin with ${mark} are ignored.`,
    ];
  }

  /** Writes the object out. */
  async open(): Promise<void> {
    await this.#write([], this.#original);
  }

  /**
   * The file's content without the marked lines; empty if the editor removed it. Throws `USAGE` for another
   * encoding.
   */
  async text(): Promise<string> {
    const bytes = await readFile(this.file).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return Buffer.of();
      throw error;
    });
    const lines = decodeText(bytes, this.file).split('\n');
    return lines.filter((line) => !line.startsWith(mark)).join('\n');
  }

  /** Whether `text` is empty or unchanged. */
  isUntouched(text: string): boolean {
    return text === this.#original || text.trim() === '';
  }

  /** The manifest in `text`. Throws MALFORMED, INVALID or TOO_LARGE; INVALID for one that is not of this object alone. */
  parse(text: string): Manifest {
    const [first, ...rest] = readManifests(text, 'yaml', {});
    const { manifest, document } = first ?? {};
    const issues: Issue[] = [];
    const must = (holds: boolean, path: string, message: string): void => {
      const line = document?.lineOf(partsOf(path));
      if (!holds) issues.push({ path, ...(line === undefined ? {} : { line }), message });
    };
    must(rest.length === 0, '', 'one document at a time');
    must(
      manifest?.owner === this.#owner,
      'metadata.name',
      `it stays "${this.#owner}": the owner is not edited here`,
    );
    const noun = this.#noun;
    const { services = [], jobs = [], sections } = manifest ?? {};
    for (const section of Object.keys(sections ?? {}))
      must(false, `spec.${section}`, `only the ${noun} is edited here: use \`orion apply\` for this`);
    must(services.length + jobs.length === 1, `spec.${noun}s`, `one ${noun} at a time`);
    must(
      (noun === 'job' ? jobs : services)[0]?.name === this.#name,
      `spec.${noun}s[0].name`,
      `it stays "${this.#name}": a ${noun} keeps its name`,
    );
    if (manifest !== undefined && issues.length === 0) return manifest;
    throw new OrionError('INVALID', `This is not the ${noun} that was opened.`, { issues });
  }

  /** Writes `text` again, `error` on top, and each issue above its line. */
  async complain(text: string, error: OrionError): Promise<void> {
    const reported = new Map<number, string[]>();
    for (const issue of error.issues) {
      const line = issue.line ?? lineOf(text, issue.path) ?? 1;
      const { line: _, ...rest } = issue;
      reported.set(line, [...(reported.get(line) ?? []), `${mark} ${describeIssue(rest)}`]);
    }
    const lines: string[] = [];
    for (const [at, line] of text.split('\n').entries()) lines.push(...(reported.get(at + 1) ?? []), line);
    await this.#write([`${mark} Refused: ${messageFor(error).split('\n')[0] ?? ''}`], lines.join('\n'));
  }

  async #write(why: readonly string[], text: string): Promise<void> {
    await writeFile(this.file, [...this.#head, ...why, text].join('\n'), { mode: 0o600 });
  }
}

/** Finds the line of `path` locally, because a peer never sees the text. */
function lineOf(text: string, path: string): number | undefined {
  try {
    return readManifests(text, 'yaml', {})[0]?.document.lineOf(partsOf(path));
  } catch {
    return undefined;
  }
}
