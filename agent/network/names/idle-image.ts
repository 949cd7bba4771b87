// The image of ambassadors. Its only file is a program that waits for ever. The agent writes it, so that it needs no registry and
// no file of the machine, and takes one page of memory.

import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type Engine, ignoreMissing } from '../../../src/platform/engine/engine.ts';
import { blockBytes, encodeHeader, paddedBytes } from '../../../src/platform/tar/tar-header.ts';

/** Without a tag, since Podman 4 ignores that of an import. */
export const idleImage = 'localhost/orion-ambassador';
export const idlePath = '/runs-on-another-node';

interface Processor {
  /** `e_machine` and `e_flags` of elf(5). */
  readonly machine: number;
  readonly flags: number;
  readonly wordBytes: 4 | 8;
  /** In hexadecimal. */
  readonly code: string;
}

const processors: Partial<Record<NodeJS.Architecture, Processor>> = {
  // mov eax, 34 (pause); syscall; jmp start
  x64: { machine: 62, flags: 0, wordBytes: 8, code: 'b822000000 0f05 ebf7' },
  // mov x8, 73 (ppoll); mov x0 to x3, 0; svc 0; b start
  arm64: {
    machine: 183,
    flags: 0,
    wordBytes: 8,
    code: '280980d2 000080d2 010080d2 020080d2 030080d2 010000d4 faffff17',
  },
  // mov r7, 29 (pause); svc 0; b start
  arm: { machine: 40, flags: 0x5_00_00_00, wordBytes: 4, code: '1d70a0e3 000000ef fcffffea' },
};

const loadAddress = 0x40_00_00;
const pageBytesMax = 0x1_00_00;

const numbers = (bytes: number, ...values: readonly number[]): readonly Buffer[] =>
  values.map((value) => {
    const field = Buffer.alloc(8);
    field.writeUInt32LE(value);
    return field.subarray(0, bytes);
  });

/** A static executable of one segment (elf(5)). Throws for an unknown processor. */
export function idleProgram(architecture = process.arch): Buffer {
  const processor = processors[architecture];
  if (processor === undefined) throw new Error(`orion has no ambassador for the processor ${architecture}`);
  const { machine, flags, wordBytes } = processor;
  const code = Buffer.from(processor.code.replaceAll(' ', ''), 'hex');
  const isWide = wordBytes === 8;
  const [headerBytes, segmentBytes] = isWide ? [64, 56] : [52, 32];
  const entry = headerBytes + segmentBytes;
  const size = entry + code.length;
  const [loadable, readAndExecute] = [numbers(4, 1), numbers(4, 5)];
  return Buffer.concat([
    Buffer.from([0x7f, ...Buffer.from('ELF'), wordBytes / 4, 1, 1, ...Buffer.alloc(9)]),
    ...numbers(2, 2, machine), // e_type, e_machine
    ...numbers(4, 1), // e_version
    ...numbers(wordBytes, loadAddress + entry, headerBytes, 0), // e_entry, e_phoff, e_shoff
    ...numbers(4, flags),
    ...numbers(2, headerBytes, segmentBytes, 1, 0, 0, 0), // e_ehsize to e_shstrndx
    ...loadable,
    ...(isWide ? readAndExecute : []),
    ...numbers(wordBytes, 0, loadAddress, loadAddress, size, size), // p_offset to p_memsz
    ...(isWide ? [] : readAndExecute),
    ...numbers(wordBytes, pageBytesMax),
    code,
  ]);
}

export async function provideIdleImage(engine: Engine): Promise<void> {
  if ((await engine.ask<object>({ path: `/images/${idleImage}/json` }).catch(ignoreMissing)) !== undefined)
    return;
  const program = idleProgram();
  const archive = Buffer.concat([
    encodeHeader({ path: idlePath.slice(1), kind: 'file', mode: 0o555, bytes: program.length }),
    program,
    Buffer.alloc(paddedBytes(program.length) - program.length + 2 * blockBytes),
  ]);
  const progress = await engine.open({
    method: 'POST',
    path: `/images/create?fromSrc=-&repo=${idleImage}`,
    data: Readable.from([archive], { objectMode: false }),
    headers: { 'content-type': 'application/x-tar' },
  });
  await text(progress);
}
