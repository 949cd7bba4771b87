// Serialises a value as compact YAML, with aliases for repeated parts. Otherwise a manifest whose services share an
// anchor could exceed the request size once its aliases are expanded.

/** Shorter values are repeated, because an anchor and its aliases would be no shorter. */
const sharedCharsMin = 12;

/** Strings that need no quotes in YAML, even in a flow sequence. */
const plainText = /^[A-Za-z_/](?:[\w ./@+=-]*[\w/@+=])?$/;
const otherwiseRead = /^(?:true|false|null|yes|no|on|off|y|n)$/i;

/** One line of YAML that is read as `value`, which is made of JSON's types. */
export function compactYaml(value: unknown): string {
  const counts = new Map<string, number>();
  const count = (part: unknown): void => {
    const json = JSON.stringify(part);
    if (json.length >= sharedCharsMin) {
      const times = (counts.get(json) ?? 0) + 1;
      counts.set(json, times);
      if (times > 1) return; // its parts are written once, with it
    }
    if (typeof part === 'object' && part !== null) Object.values(part).forEach(count);
  };
  count(value);
  const anchors = new Map<string, string>();
  const write = (part: unknown): string => {
    const json = JSON.stringify(part);
    const known = anchors.get(json);
    if (known !== undefined) return `*${known}`;
    if ((counts.get(json) ?? 0) < 2) return writeParts(part, write);
    const anchor = `a${anchors.size.toString(36)}`;
    anchors.set(json, anchor);
    return `&${anchor} ${writeParts(part, write)}`;
  };
  return write(value);
}

function writeParts(part: unknown, write: (part: unknown) => string): string {
  if (typeof part === 'string') return textOf(part);
  if (typeof part !== 'object' || part === null) return JSON.stringify(part);
  if (Array.isArray(part)) return `[${part.map(write).join(',')}]`;
  return `{${Object.entries(part)
    .map(([key, one]) => `${textOf(key)}: ${write(one)}`)
    .join(',')}}`;
}

const textOf = (text: string): string =>
  plainText.test(text) && !otherwiseRead.test(text) ? text : JSON.stringify(text);
