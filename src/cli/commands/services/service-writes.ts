// Resolves the services named on a command line, and updates them in order.

import type { OrionClient } from '../../../client/index.ts';
import { namePattern } from '../../../model/names.ts';
import type { Service } from '../../../model/objects.ts';
import { parseName } from '../../kinds.ts';

/**
 * What `write` answers for each of `given`, names of services as `web` or `service/web`. Throws `NOT_FOUND` before the first write if
 * one of them is not there.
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

/** `web` of `web` and `service/web`; undefined for what can name no service. */
export function serviceNameIn(text: string): string | undefined {
  const name = text.replace(/^(?:services?|svc)\//i, '');
  return namePattern.test(name) ? name : undefined;
}
