// Tells the helper process whether a request of the shell in expiry.ts still applies.

import { uptime } from 'node:os';
import { readOr } from '../../../src/platform/process/proc-files.ts';

export interface LeaseEnd {
  readonly leaseFile: string;
  /** It has the token of the shell that is in charge. */
  readonly tokenFile: string;
  readonly token: string;
  /** After the end of the lease, in hundredths of a second. */
  readonly delay: number;
}

export const stillHolds = ({ leaseFile, tokenFile, token, delay }: LeaseEnd): boolean =>
  readOr(tokenFile).trim() === token && Number(readOr(leaseFile)) + delay < uptime() * 100;
