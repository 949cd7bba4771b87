// Reads the values that a revision keeps (src/server/state/apply/kept-values.ts).

import type { KeptSecret, KeptValues } from '../records.ts';

/** `constructor` is a valid name. */
const own = <Value>(record: Readonly<Record<string, Value>> = {}, name: string): Value | undefined =>
  Object.hasOwn(record, name) ? record[name] : undefined;

export const keptSetting = (kept: KeptValues | undefined, name: string): string | undefined =>
  own(kept?.settings, name);

export const keptSecret = (kept: KeptValues | undefined, name: string): KeptSecret | undefined =>
  own(kept?.secrets, name);
