// The file by which a peer remembers that it has given way. It ends with the peer's directory, or with a recovery from that.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { OrionError } from '../../lib/errors.ts';
import { parseJson } from '../../lib/json.ts';
import { signedTakeoverSchema } from '../../model/takeover-schema.ts';
import type { SignedTakeover } from '../../model/takeover.ts';
import { writeDurably } from '../../platform/fs/durable-file.ts';

/** `epoch`: that of the peer when it gave way. */
const markerSchema = z.object({ epoch: z.int(), signed: signedTakeoverSchema });

const fileIn = (dataDir: string): string => join(dataDir, 'gave-way.json');

export const writeMarker = (dataDir: string, epoch: number, signed: SignedTakeover): void =>
  writeDurably(fileIn(dataDir), `${JSON.stringify({ epoch, signed })}\n`);

/** Throws CONFIG_INVALID if the file is damaged. */
export function readMarker(dataDir: string, epoch: number): SignedTakeover | undefined {
  const file = fileIn(dataDir);
  if (!existsSync(file)) return undefined;
  const { data } = markerSchema.safeParse(parseJson(readFileSync(file, 'utf8')));
  if (data === undefined)
    throw new OrionError(
      'CONFIG_INVALID',
      `${file} is damaged: rejoin the cluster with \`orion cluster join\``,
    );
  return data.epoch === epoch ? data.signed : undefined;
}
