// The process of one file operation (user-files.ts). The first line of standard input is the operation, and the rest is its input.

import { once } from 'node:events';
import { pipeline } from 'node:stream/promises';
import { isOrionError, messageOf } from '../../src/lib/errors.ts';
import { type Failure, type FileOperation, perform } from './user-files.ts';

try {
  const operation = JSON.parse(await firstLine()) as FileOperation;
  await pipeline(await perform(operation, process.stdin), process.stdout);
} catch (error) {
  const { code } = error as NodeJS.ErrnoException;
  const failure: Failure = {
    message: messageOf(error).slice(0, 4_096),
    ...(code !== undefined && { code }),
    isOrionError: isOrionError(error),
  };
  process.stderr.write(JSON.stringify(failure));
  process.exitCode = 1;
} finally {
  process.stdin.destroy();
}

async function firstLine(): Promise<string> {
  const parts: Buffer[] = [];
  for (;;) {
    const chunk = process.stdin.read() as Buffer | null;
    if (chunk === null) {
      await once(process.stdin, 'readable');
      continue;
    }
    const end = chunk.indexOf('\n');
    parts.push(end < 0 ? chunk : chunk.subarray(0, end));
    if (end < 0) continue;
    process.stdin.unshift(chunk.subarray(end + 1));
    return Buffer.concat(parts).toString();
  }
}
