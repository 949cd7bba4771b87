// Lists, downloads and unpacks one path of a backup. restic reads only what that path needs.

import { isUtf8 } from 'node:buffer';
import type { Writable } from 'node:stream';
import { z } from 'zod';
import { OrionError } from '../../src/lib/errors.ts';
import { parseJson } from '../../src/lib/json.ts';
import { decodeName, encodeName, namesInPath } from '../../src/model/volumes/file-names.ts';
import type { VolumeFiles } from '../../src/model/volumes/files-schema.ts';
import { within } from '../deadline.ts';
import { journals } from '../volumes/files/databases.ts';
import {
  modifiedTimeText,
  noSuchPath,
  notDirectory,
  notFile,
  pageFilesMax,
} from '../volumes/files/listing.ts';
import { dataName } from '../volumes/paths.ts';
import { type OpenRepository, stalledMs, unpackSnapshot } from './repository.ts';

const nodeSchema = z.object({
  name: z.string(),
  path: z.string(),
  type: z.string(),
  size: z.number().default(0),
  mtime: z.string(),
});

type Node = z.infer<typeof nodeSchema>;

interface Request {
  readonly snapshot: string;
  readonly path: string;
  readonly signal: AbortSignal;
}

const types: Readonly<Record<string, 'file' | 'directory' | 'link'>> = {
  file: 'file',
  dir: 'directory',
  symlink: 'link',
};

const notText = (): OrionError =>
  new OrionError('INVALID', 'restic cannot select a name that is not UTF-8: restore the directory above it.');

export class BackupFiles {
  readonly #repository: OpenRepository;
  readonly #request: Request;
  /** In the snapshot. */
  readonly #path: string;

  constructor(repository: OpenRepository, request: Request) {
    const bytes = Buffer.from(['', dataName, ...namesInPath(request.path)].join('/'), 'latin1');
    if (!isUtf8(bytes)) throw notText();
    this.#repository = repository;
    this.#request = request;
    this.#path = bytes.toString();
  }

  /** `after`: a name, or `/COUNT`. Pages are counted, because restic shows some different names alike. */
  async list(after = ''): Promise<VolumeFiles> {
    const { path } = this.#request;
    const files: VolumeFiles['files'] = [];
    const [skipped, lastName] = /^\/\d+$/.test(after) ? [Number(after.slice(1)), ''] : [0, decodeName(after)];
    let [count, end] = [0, Infinity];
    const own = await this.#find([], ({ name, type, size, mtime }) => {
      count += 1;
      const bytes = Buffer.from(name).toString('latin1');
      if (count <= skipped || bytes <= lastName || count > end) return;
      end = Math.min(end, count + pageFilesMax - 1);
      files.push({
        name: encodeName(bytes),
        type: types[type] ?? 'other',
        sizeBytes: size,
        modified: modifiedTimeText(Date.parse(mtime)),
      });
    });
    if (own.type !== 'dir') throw notDirectory(path);
    return { path, files, ...(count > end && { next: `/${end}` }) };
  }

  /** Writes the size on one line, and then the content. */
  async download(output: Writable): Promise<void> {
    const { type, size } = await this.#find([]);
    if (type !== 'file') throw notFile(this.#request.path);
    output.write(`${size}\n`);
    await this.dump(output);
  }

  /** Writes the content of a file, or a directory as a tar file. */
  async dump(output: Writable): Promise<void> {
    const { snapshot, signal } = this.#request;
    await this.#repository.restic(['dump', '--quiet', '--no-lock', snapshot, this.#path], { signal, output });
  }

  /** Creates `data` as a volume with only this path, and the journals that would prevent its restore. */
  async unpack(data: string): Promise<void> {
    const { snapshot, signal } = this.#request;
    let belowBytes = 0;
    const { type, size } = await this.#find(['--recursive'], (node) => (belowBytes += node.size));
    const pattern = this.#path.replaceAll(/[\\*?[\]]/g, '\\$&');
    const include = ['', ...(type === 'file' ? journals : [])].map((ending) => pattern + ending);
    const part = { snapshot, data, include, totalBytes: size + belowBytes };
    await unpackSnapshot(this.#repository, part, { signal, onProgress: () => {} });
  }

  /** Returns the node of the path itself. */
  async #find(options: readonly string[], onBelow?: (node: Node) => void): Promise<Node> {
    const { snapshot, path, signal } = this.#request;
    const found: { own?: Node } = {};
    const onLine = (line: string): void => {
      const node = nodeSchema.safeParse(parseJson(line)).data;
      if (node?.path === this.#path) found.own = node;
      else if (node?.path.startsWith(`${this.#path}/`) === true) onBelow?.(node);
    };
    await within(signal, stalledMs, 'the target did not respond in time', (limited) =>
      this.#repository.restic(['ls', '--json', '--no-lock', ...options, snapshot, this.#path], {
        signal: limited,
        onLine,
      }),
    );
    if (found.own === undefined) throw path.includes('\ufffd') ? notText() : noSuchPath(path);
    return found.own;
  }
}
