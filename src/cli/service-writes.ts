// Services that a command names: found, and changed one after the other.

import type { OrionClient } from '../client/index.ts';
import { OrionError } from '../lib/errors.ts';
import { namePattern } from '../protocol/names.ts';
import type { Service } from '../protocol/objects.ts';

/**
 * What `write` answers for each of `given`, names of services as `web` or `service/web`. Throws `NOT_FOUND` before the first write if
 * one of them is not there.
 */
export async function writeServices(
  client: OrionClient,
  given: readonly string[],
  write: (name: string) => Promise<Service>,
): Promise<readonly Service[]> {
  const names = new Set(given.map(serviceName));
  for (const name of names) await client.get('services', name);
  const written: Service[] = [];
  for (const name of names) written.push(await write(name));
  return written;
}

/** The services that are `given` by their names, in this order. Throws `NOT_FOUND`. */
export function findServices(given: readonly string[], all: readonly Service[]): readonly Service[] {
  return [...new Set(given.map(serviceName))].map((name) => {
    const service = all.find(({ metadata }) => metadata.name === name);
    if (service !== undefined) return service;
    throw new OrionError('NOT_FOUND', `There is no service "${name}".`);
  });
}

/** `web` of `web` and `service/web`; undefined for what can name no service. */
export function serviceNameIn(text: string): string | undefined {
  const name = text.replace(/^(?:services?|svc)\//i, '');
  return namePattern.test(name) ? name : undefined;
}

/** Throws `USAGE`. */
function serviceName(text: string): string {
  const name = serviceNameIn(text);
  if (name === undefined)
    throw new OrionError('USAGE', `"${text}" is no name of a service: orion get services`);
  return name;
}
