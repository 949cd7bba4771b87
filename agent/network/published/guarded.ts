// Up to release 0.5.0, the proxy served all published ports, so a machine's firewall could keep them closed. An upgrade must not open
// them. So the services that a machine knew then stay with its proxy while its firewall restricts one of their ports, until the user
// deletes the list.

import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { restrictionOf } from '../../../src/model/network/firewall-rules.ts';
import type { NetworkRowOf } from '../../../src/model/network/network-rows.ts';
import { type Firewall, portFactLimits } from '../../../src/model/network/port-facts-schema.ts';
import { destinationOf } from '../../../src/model/network/port-places.ts';
import { readWhole, writeWhole } from '../../files.ts';
import type { Ruleset } from '../data-path/ruleset.ts';
import { inputFirewallOf } from './host-firewall.ts';

type Services = ReadonlyMap<string, NetworkRowOf['service']>;

const listSchema = z.object({ format: z.literal(1), services: z.array(z.string()) });

const listIn = (directory: string): string => join(directory, 'guarded-ports.json');

/** Call at each start, with the rows that were saved. Only the first start of a later release finds no marker. */
export function recordGuarded(directory: string, saved: Services): void {
  const marker = join(directory, 'kernel-ports.json');
  if (existsSync(marker)) return;
  if (saved.size > 0) writeWhole(listIn(directory), { format: 1, services: [...saved.keys()] });
  writeWhole(marker, { format: 1 });
}

/** Also forgets the services that were deleted. */
export function guardedAmong(
  services: Services,
  { directory, ruleset, links }: { directory: string; ruleset: Ruleset; links: Firewall['links'] },
): string[] {
  const listed = readWhole(listIn(directory), listSchema)?.services ?? [];
  const left = listed.filter((name) => services.has(name));
  if (left.length === 0) rmSync(listIn(directory), { force: true });
  else if (left.length < listed.length) writeWhole(listIn(directory), { format: 1, services: left });
  if (left.length === 0) return [];
  const firewall = inputFirewallOf(ruleset, links);
  if (firewall === undefined) return [];
  const isRestricted = (name: string): boolean =>
    (services.get(name)?.ports ?? [])
      .filter(({ publish, only }) => (publish ?? only) !== undefined)
      .map((port) => destinationOf(name, port, { home: undefined, kept: undefined }))
      .some((port) => restrictionOf(firewall, port, true) !== undefined);
  return left.filter(isRestricted).slice(0, portFactLimits.guardedMax);
}
