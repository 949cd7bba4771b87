// The data of the ledger service, in two volumes. A row goes to a block of `debit/blocks`, then to `debit/rows`, then to `credit/rows`.
// So the files agree only if they show one moment.

import { closeSync, constants, existsSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** Divides the page size, so that neither a kill nor a full disk leaves half a row. */
const rowBytes = 64;
const blockBytes = 64 * 1024;
const blockCount = 128;

export interface Directories {
  readonly debit: string;
  readonly credit: string;
}

export interface Contents {
  readonly rows: number;
  /** The process that wrote the last row. */
  readonly last: string;
  /** Why the files do not show one moment. */
  readonly problem?: string;
}

export function writeRow({ debit, credit }: Directories, index: number, writer: string): void {
  const row = Buffer.from(`${index} ${writer}`.padEnd(rowBytes));
  writeAt(join(debit, 'blocks'), Buffer.alloc(blockBytes, row), (index % blockCount) * blockBytes);
  writeAt(join(debit, 'rows'), row, index * rowBytes);
  writeAt(join(credit, 'rows'), row, index * rowBytes);
}

export function inspect({ debit, credit }: Directories): Contents {
  const [blocks, debits, credits] = [read(debit, 'blocks'), read(debit, 'rows'), read(credit, 'rows')];
  const rows = Math.floor(credits.length / rowBytes);
  const rowAt = (index: number): Buffer => credits.subarray(index * rowBytes, (index + 1) * rowBytes);
  const contents = { rows, last: rows === 0 ? '' : (String(rowAt(rows - 1)).split(' ')[1] ?? '') };
  if (debits.length > credits.length + rowBytes || !debits.subarray(0, credits.length).equals(credits))
    return { ...contents, problem: `the volumes differ: ${debits.length / rowBytes} and ${rows} rows` };
  for (let index = 0; index < rows; index += 1) {
    if (!String(rowAt(index)).startsWith(`${index} `))
      return { ...contents, problem: `row ${index} is damaged` };
    if (index <= rows - blockCount) continue; // a later row, or the one in flight, has its block
    const offset = (index % blockCount) * blockBytes;
    if (!blocks.subarray(offset, offset + blockBytes).equals(Buffer.alloc(blockBytes, rowAt(index))))
      return { ...contents, problem: `the block of row ${index} is from another moment` };
  }
  return contents;
}

function read(directory: string, name: string): Buffer {
  const path = join(directory, name);
  return existsSync(path) ? readFileSync(path) : Buffer.alloc(0);
}

function writeAt(path: string, data: Buffer, position: number): void {
  const file = openSync(path, constants.O_WRONLY | constants.O_CREAT);
  try {
    for (let done = 0; done < data.length;)
      done += writeSync(file, data, done, data.length - done, position + done);
  } finally {
    closeSync(file);
  }
}
