// Merges one property of several values, and keeps the type of each entry.

type Intersection<Union> = (Union extends unknown ? (one: Union) => void : never) extends (
  all: infer All,
) => void
  ? All
  : never;

/** The intersection of the property `Key` of those members of `Union` that have it. */
export type Merged<Union, Key extends string> = object &
  Intersection<Union extends Readonly<Record<Key, infer Part>> ? Part : never>;

/** Throws if two parts have the same entry. */
export function mergeParts<Owners extends object, Key extends string>(
  owners: Owners,
  key: Key,
): Merged<Owners[keyof Owners], Key> {
  const merged: Record<string, unknown> = {};
  for (const owner of Object.values(owners) as readonly Partial<Record<Key, object>>[]) {
    for (const [name, value] of Object.entries(owner[key] ?? {})) {
      if (Object.hasOwn(merged, name)) throw new Error(`"${name}" is declared twice in ${key}`);
      merged[name] = value;
    }
  }
  return merged as Merged<Owners[keyof Owners], Key>;
}
