// Orders that failed: when the next one may come, and what people can do.

import { messageOf } from '../../lib/errors.ts';
import { OrderError } from './order.ts';

const minuteMs = 60_000;

/**
 * After the first failure in a row, the second and so on; then the last. Let's Encrypt refuses a name for an hour after 5 failures
 * within one.
 */
const waitsMs = [2, 10, 30, 60, 120, 240, 480, 720].map((minutes) => minutes * minuteMs);

/** No authority is believed that wants to be left alone for longer. */
const longestMs = 7 * 24 * 60 * minuteMs;

export function retryInMs(attempts: number, error: unknown): number {
  const waitMs = waitsMs[Math.min(attempts, waitsMs.length) - 1] ?? 0;
  const askedMs = error instanceof OrderError ? (error.refusal.retryAfterSeconds ?? 0) * 1_000 : 0;
  return Math.min(longestMs, Math.max(waitMs, askedMs));
}

const remedies: Readonly<Record<string, (host: string) => string>> = {
  connection: (host) => `let the Internet reach ports 80 and 443 of the nodes to which ${host} leads`,
  dns: (host) => `make a DNS record that leads ${host} to your nodes`,
  unauthorized: (host) => `see that ${host} leads to nodes of this cluster, and to nothing else`,
  incorrectResponse: (host) => `see that ${host} leads to nodes of this cluster, and to nothing else`,
  caa: (host) => `allow this authority in the CAA record of ${host}`,
  rateLimited: () => 'nothing has to be done: the next order comes when the authority takes it',
  rejectedIdentifier: () => 'bring a certificate of another authority with `orion cert set`',
  invalidContact: () => 'correct `email` in the setting orion-acme',
  externalAccountRequired: () => 'choose another `directory` in the setting orion-acme',
};

/** Of an authority's own words, in characters: they go into the state. */
const wordsMax = 1_000;

/** One sentence: what the authority said, and the remedy. */
export function explained(error: unknown, host: string): string {
  const { type = '' } = error instanceof OrderError ? error.refusal : {};
  const said = messageOf(error).slice(0, wordsMax).replace(/\s+/g, ' ').replace(/\.$/, '');
  const remedy = Object.hasOwn(remedies, type) ? remedies[type]?.(host) : undefined;
  return remedy === undefined ? said : `${said}: ${remedy}`;
}
