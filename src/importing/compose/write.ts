// Writes the files from which Compose reads exactly the given values. Pure.
//
// YAML parsers disagree about plain texts such as `0o22`, and about blocks that begin with a tab. So every text is in double quotes.

import { Document, isMap, isScalar, Scalar, visit } from 'yaml';

/** No version of YAML takes it for a number, a boolean or null. */
const isPlainKey = (key: string): boolean =>
  /^[a-z_][\w.-]*$/i.test(key) && !/^(?:y|n|yes|no|on|off|true|false|null|[_\d]+)$/i.test(key);

/** JSON leaves these as they are. Compose refuses them, or takes them for line breaks. */
const unprintable = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;

const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;

const valuesOf = (map: unknown): readonly unknown[] =>
  isMap(map) ? map.items.map(({ value }) => value) : [];

/**
 * Compose finds no variable in it. `replaces`: each key of a service, and each other definition, replaces that of an earlier file,
 * and null removes one.
 */
export function composeText(project: object, { replaces = false } = {}): string {
  const document = new Document(project, { aliasDuplicateObjects: false });
  visit(document, {
    Scalar(place, node) {
      if (typeof node.value !== 'string' || (place === 'key' && isPlainKey(node.value))) return;
      // The engine also replaces half of a surrogate pair.
      const text = node.value.replaceAll(/\p{Surrogate}/gu, '\ufffd');
      node.value = place === 'key' ? text : text.split('$').join('$$');
      node.type = Scalar.QUOTE_DOUBLE;
    },
  });
  const replacing = [
    ...valuesOf(document.get('services')).flatMap((service) =>
      isMap(service) ? valuesOf(service) : [service],
    ),
    ...['networks', 'volumes', 'configs'].flatMap((key) => valuesOf(document.get(key))),
  ];
  for (const value of replaces ? replacing : []) {
    if (!isScalar(value)) Object.assign(value as object, { tag: '!override' });
    else if (value.value === null) Object.assign(value, { tag: '!reset', value: '' });
  }
  return document.toString({ doubleQuotedAsJSON: true, lineWidth: 0 }).replaceAll(unprintable, escaped);
}

/** The file `.env`. */
export const variablesText = (variables: ReadonlyMap<string, string>): string =>
  Array.from(variables, ([name, value]) => {
    const quoted = value.replaceAll(/[\\"$]/g, '\\$&').replaceAll('\n', '\\n');
    return `${name}="${quoted}"\n`;
  }).join('');
