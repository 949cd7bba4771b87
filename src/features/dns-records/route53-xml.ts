// The XML of Route 53, as far as orion reads and writes it: elements without attributes, which never hold one of their own name.

import { type RecordSet, recordTypes } from './provider.ts';
import { quoted, unquoted } from './text-values.ts';

/** The contents of each element called `name`. */
export const elementsOf = (xml: string, name: string): readonly string[] =>
  [...xml.matchAll(new RegExp(`<${name}(?:\\s[^>]*)?>(.*?)</${name}>`, 'gs'))].map(([, inner = '']) => inner);

/** The text of the first one; undefined: there is none. */
export function textOf(xml: string, name: string): string | undefined {
  const [first] = elementsOf(xml, name);
  return first?.replace(/&(?:(lt|gt|amp|quot|apos)|#(\d+)|#x([0-9a-f]+));/gi, (_all, word, decimal, hex) => {
    if (word !== undefined) return marks[String(word).toLowerCase()] ?? '';
    return String.fromCodePoint(decimal === undefined ? Number.parseInt(hex, 16) : Number(decimal));
  });
}

const marks: Readonly<Record<string, string>> = { lt: '<', gt: '>', amp: '&', quot: '"', apos: "'" };

const escaped = (text: string): string => text.replace(/[&<>]/g, (mark) => `&#${mark.charCodeAt(0)};`);

/** Undefined for an unknown type. The value of an AWS alias is its target. */
export function recordSetOf(element: string): RecordSet | undefined {
  const type = recordTypes.find((one) => one === textOf(element, 'Type'));
  if (type === undefined) return undefined;
  const name = (textOf(element, 'Name') ?? '')
    .replace(/\.$/, '')
    .replace(/^\\052/, '*')
    .toLowerCase();
  const target = textOf(element, 'DNSName');
  const values = elementsOf(element, 'ResourceRecord').map((record) => {
    const value = textOf(record, 'Value') ?? '';
    if (type === 'TXT') return unquoted(value);
    return type === 'CNAME' ? value.replace(/\.$/, '') : value;
  });
  return {
    name,
    type,
    values: target === undefined ? values : [`alias ${target}`],
    ttlSeconds: Number(textOf(element, 'TTL') ?? 0),
  };
}

/** One transaction that changes `before` into `after`. */
export function changeBatch(before: RecordSet | undefined, after: RecordSet | undefined): string {
  const changes = [
    ...(before === undefined ? [] : [changeOf('DELETE', before)]),
    ...(after === undefined ? [] : [changeOf('CREATE', after)]),
  ];
  return `<?xml version="1.0" encoding="UTF-8"?>
<ChangeResourceRecordSetsRequest xmlns="https://route53.amazonaws.com/doc/2013-04-01/"><ChangeBatch><Changes>${changes.join('')}</Changes></ChangeBatch></ChangeResourceRecordSetsRequest>`;
}

function changeOf(action: 'DELETE' | 'CREATE', { name, type, values, ttlSeconds }: RecordSet): string {
  const records = values.map((value) => {
    const text = type === 'TXT' ? quoted(value) : value;
    return `<ResourceRecord><Value>${escaped(text)}</Value></ResourceRecord>`;
  });
  return `<Change><Action>${action}</Action><ResourceRecordSet><Name>${name}.</Name><Type>${type}</Type><TTL>${ttlSeconds}</TTL><ResourceRecords>${records.join('')}</ResourceRecords></ResourceRecordSet></Change>`;
}
