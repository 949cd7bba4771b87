// Traefik's options as flat names, such as `http.routers.web.rule`.

/** By their names in lower case, which Traefik does not distinguish. */
export type Labels = ReadonlyMap<string, string>;
export type Groups = ReadonlyMap<string, Labels>;

/** The labels that begin with `prefix`, without it. */
const below = (labels: Labels, prefix: string): Labels =>
  new Map(
    [...labels].flatMap(([name, value]) =>
      name.startsWith(prefix) ? [[name.slice(prefix.length), value] as const] : [],
    ),
  );

/** The labels of each router, service or middleware below `prefix`, by its name. */
export function groupsBelow(labels: Labels, prefix: string): Groups {
  const groups = new Map<string, Map<string, string>>();
  for (const [label, value] of below(labels, prefix)) {
    const [name = '', key] = label.split(/\.(.*)/s);
    const group = groups.get(name) ?? new Map<string, string>();
    groups.set(name, key === undefined ? group : group.set(key, value));
  }
  return groups;
}

export const listIn = (text = ''): readonly string[] =>
  text
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean);

export const isWeb = (entryPoint: string): boolean => /^(?:web|http)$/i.test(entryPoint);
export const isSecure = (entryPoint: string): boolean => /^(?:web-?secure|https)$/i.test(entryPoint);
