// Changes a network setting of the kernel for as long as an address needs it.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';

/** By path: its value before, and the number of changes that have not been undone. */
const changed = new Map<string, { readonly before: string; users: number }>();

/** Returns a function that undoes it. A machine without IPv6 lacks some settings, and a removed interface all. */
export function setSetting(setting: string, value: string): () => void {
  const path = `/proc/sys/net/${setting}`;
  if (!existsSync(path)) return () => {};
  const change = changed.get(path) ?? { before: readFileSync(path, 'utf8'), users: 0 };
  writeFileSync(path, value);
  changed.set(path, change);
  change.users += 1;
  return () => {
    change.users -= 1;
    if (change.users > 0) return;
    changed.delete(path);
    if (existsSync(path)) writeFileSync(path, change.before);
  };
}
