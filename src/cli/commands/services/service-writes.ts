// Resolves the services named on a command line, and updates them in order.

import type { OrionClient } from '../../../client/index.ts';
import { namePattern } from '../../../model/names.ts';
import type { Service } from '../../../model/objects.ts';
import { parseName } from '../../kinds.ts';

/**
 * Calls `write` for each service in `given` (`web` or `service/web`). Throws `NOT_FOUND` before the first
 * write if one does not exist.
 */
export async function writeServices(
  client: OrionClient,
  given: readonly string[],
  write: (name: string) => Promise<Service>,
): Promise<readonly Service[]> {
  const names = new Set(given.map((text) => parseName('Service', text)));
  for (const name of names) await client.get('services', name);
  const written: Service[] = [];
  for (const name of names) written.push(await write(name));
  return written;
}

/** Returns `web` for `web` and `service/web`; undefined for an invalid service name. */
export function serviceNameIn(text: string): string | undefined {
  const name = text.replace(/^(?:services?|svc)\//i, '');
  return namePattern.test(name) ? name : undefined;
}
