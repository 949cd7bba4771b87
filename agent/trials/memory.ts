// Keeps a trial from taking the memory that live replicas need.

import { totalmem } from 'node:os';
import { mebibytes } from '../../src/model/quantity.ts';
import { availableMemory } from '../fingerprint/available-memory.ts';

const pollMs = 250;
/** The available memory that a trial leaves: this share of the machine's, up to `reserveBytesMax`. */
const reserveShare = 0.05;
const reserveBytesMax = 256 * 2 ** 20;

const spareBytes = (): number => availableMemory() - Math.min(reserveBytesMax, totalmem() * reserveShare);

/** Throws unless `reservedBytes` are available. The signal of `work` aborts when the node runs short of memory. */
export async function withinMemory<Result>(
  reservedBytes: number,
  work: (signal: AbortSignal) => Promise<Result>,
  spare = spareBytes,
): Promise<Result> {
  const hint = 'stop other services meanwhile, or move the app to a node with more memory';
  const available = Math.max(0, spare());
  if (reservedBytes > available)
    throw new Error(
      `its services reserve ${mebibytes(reservedBytes)} of memory, and ${mebibytes(available)} is available: ${hint}`,
    );
  const short = new AbortController();
  const poll = setInterval(() => {
    if (spare() < 0) short.abort(new Error(`it was ended because the node ran short of memory: ${hint}`));
  }, pollMs);
  try {
    return await work(short.signal);
  } catch (error) {
    throw short.signal.aborted ? short.signal.reason : error;
  } finally {
    clearInterval(poll);
  }
}
