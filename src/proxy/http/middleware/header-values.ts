// Prepares the headers that a route sets. An empty value only removes its header.

/** Encodes values as UTF-8 and replaces line breaks: a later version may validate rows less strictly. */
export const pairsOf = (headers: Readonly<Record<string, string>>): [name: string, value: string][] =>
  Object.entries(headers).map(([name, value]) => [
    name,
    Buffer.from(value.replaceAll(/[\r\n\0]/g, ' ')).toString('latin1'),
  ]);

export const isCorsHeader = (name: string): boolean => /^access-control-/i.test(name);
