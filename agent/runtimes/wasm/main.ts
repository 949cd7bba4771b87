// Runs one WebAssembly program with WASI in this process: `main.js MOUNTS FILE ARGUMENT...`, with the mounts as JSON.
//
// W1. The program can access only its mounts and, read-only, its service's directory as `.`.
// W2. Read-only directories lack write rights. Programs request rights that they do not use, so these are removed from their
//     requests.
// W3. The directory of $ORION_OUTPUT does not entitle a program to create symbolic links, which could lead out of it.

import { readFile } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { WASI } from 'node:wasi';
import type { Mount } from '../../../src/model/services/container-schema.ts';

const rightsOf = (...bits: readonly number[]): bigint =>
  bits.reduce((all, bit) => all | (1n << BigInt(bit)), 0n);

/** WASI preview 1 rights to open, list, read links and stat. */
const directoryRights = rightsOf(13, 14, 15, 18, 21);
/** Also to read, seek, tell, advise and wait. */
const readingRights = directoryRights | rightsOf(1, 2, 3, 5, 7, 27);

/** The part of the API that is used here. Node's types lack it. */
interface Engine {
  instantiate(
    program: Uint8Array,
    imports: object,
  ): Promise<{
    readonly instance: {
      readonly exports: { readonly memory: { readonly buffer: ArrayBuffer }; readonly _start?: () => void };
    };
  }>;
}
const { WebAssembly } = globalThis as unknown as { readonly WebAssembly: Engine };

/** Standard streams come first. */
const firstMount = 3;
/** The error for a missing right. */
const notCapable = 76;

const [, , mountsJson = '[]', file = '', ...args] = process.argv;
const given = JSON.parse(mountsJson) as readonly Mount[];
const own: Mount = { source: process.cwd(), target: '.', readOnly: true };
const mounts = given.some(({ target }) => target === '/') ? given : [own, ...given];

const wasi = new WASI({
  version: 'preview1',
  args: [basename(file), ...args],
  env: process.env,
  preopens: Object.fromEntries(mounts.map(({ source, target }) => [target, source])),
});
type Call = (...values: readonly (number | bigint)[]) => number;
const calls = wasi.wasiImport as Readonly<Record<string, Call>>;
const { path_open: open = missing, fd_close: close = missing, fd_fdstat_set_rights: limit = missing } = calls;

const readOnly = new Set(mounts.flatMap((mount, at) => (mount.readOnly === true ? [firstMount + at] : [])));
const outputDirectory = dirname(process.env['ORION_OUTPUT'] ?? '');
const mayLink = mounts.some((mount) => mount.readOnly !== true && mount.source !== outputDirectory);
const limited = {
  ...calls,
  ...(!mayLink && { path_symlink: (): number => notCapable }), // W3
  path_open: (
    ...values: [number, number, number, number, number, bigint, bigint, number, number]
  ): number => {
    const [directory, lookup, path, length, flags, rights, inherited, mode, opened] = values;
    if (!readOnly.has(directory)) return open(...values);
    const [base, below] = [rights & readingRights, inherited & readingRights]; // W2
    const error = open(directory, lookup, path, length, flags, base, below, mode, opened);
    if (error === 0) readOnly.add(new DataView(memory.buffer).getUint32(opened, true));
    return error;
  },
  fd_close: (descriptor: number): number => {
    readOnly.delete(descriptor);
    return close(descriptor);
  },
  proc_exit: (code: number): never => process.exit(code),
};

const { instance } = await WebAssembly.instantiate(await readFile(file), { wasi_snapshot_preview1: limited });
const { memory, _start: start } = instance.exports;
if (start === undefined) throw new Error(`${file} is a library: a program exports _start`);
wasi.initialize({ exports: { memory } });
for (const descriptor of readOnly) limit(descriptor, directoryRights, readingRights);
start();

function missing(): never {
  throw new Error('this version of Node lacks a part of WASI');
}
