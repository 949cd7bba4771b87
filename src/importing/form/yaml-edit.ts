// Changes one entry of a YAML text in place. A YAML writer would also change the layout, and values such as `0022`.

import {
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  parseDocument,
  stringify,
  type YAMLMap,
  type YAMLSeq,
} from 'yaml';

type Collection = YAMLMap | YAMLSeq;

interface Entry {
  readonly key: string;
  readonly value: unknown;
  readonly start: number;
  readonly end: number;
}

/** The items of a list count as `KEY=VALUE`. */
function entriesOf(text: string, { items }: Collection): readonly Entry[] {
  return items.flatMap((item) => {
    const [first, value] = isPair(item) ? [item.key, item.value] : [item, undefined];
    if (!isScalar(first) || !first.range) return [];
    const [start] = first.range;
    const end = (isNode(value) ? value : first).range?.[1] ?? start;
    const [key = ''] = String(first.value).split('=');
    return { key, value, start, end: start + text.slice(start, end).trimEnd().length };
  });
}

function entryText(collection: Collection, key: string, value: unknown): string {
  const written = (one: unknown): string =>
    typeof one === 'string' && collection.flow !== true && /^[!-~]+$/.test(one)
      ? stringify(one, { version: '1.1', lineWidth: 0 }).trimEnd()
      : JSON.stringify(one);
  return isMap(collection) ? `${written(key)}: ${written(value)}` : written(`${key}=${String(value)}`);
}

/** Without a `value`, it removes the entry. Undefined if the text has no place for it, such as behind an alias. */
export function withEntry(text: string, path: readonly string[], value: unknown): string | undefined {
  return withEntryIn(text, parseDocument(text).contents, path, value);
}

function withEntryIn(
  text: string,
  collection: unknown,
  [key = '', ...rest]: readonly string[],
  value: unknown,
): string | undefined {
  if (!isCollection(collection)) return undefined;
  const entries = entriesOf(text, collection);
  const found = entries.find((one) => one.key === key);
  if (found !== undefined && rest.length > 0) return withEntryIn(text, found.value, rest, value);
  const isFlow = collection.flow === true;
  if (value === undefined) {
    if (found === undefined) return undefined;
    const [before, after] = [text.slice(0, found.start), text.slice(found.end)];
    return isFlow
      ? before + after.replace(/^\s*,\s*/, '')
      : before.slice(0, before.lastIndexOf('\n') + 1) + after.replace(/^.*\r?\n?/, '');
  }
  const entry = entryText(
    collection,
    key,
    rest.reduceRight<unknown>((inner, name) => ({ [name]: inner }), value),
  );
  if (found !== undefined) return text.slice(0, found.start) + entry + text.slice(found.end);
  const last = entries.at(-1);
  if (last === undefined) return undefined;
  const [before, after] = [text.slice(0, last.end), text.slice(last.end)];
  if (isFlow) return `${before}, ${entry}${after}`;
  const lead = text.slice(text.lastIndexOf('\n', last.start) + 1, last.start);
  const lineEnd = text.includes('\r\n') ? '\r\n' : '\n';
  return before + after.replace(/^.*/, (comment) => comment + lineEnd + lead + entry);
}
