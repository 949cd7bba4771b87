// The JSON Schema of a manifest file, for editors: the long form (schema.ts), widened by the short forms (forms.ts).
// It must not mark a valid file, so it errs on the lenient side. Rules that join fields are left to the parser.

import { z } from 'zod';
import { present } from '../../lib/assert.ts';
import { showPiped } from '../json-schema.ts';
import { hookNames } from '../services/hooks.ts';
import { manifestSchema } from './schema.ts';

/** The keywords that this file reads. */
export interface FileSchema {
  readonly [keyword: string]: unknown;
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly properties?: Readonly<Record<string, FileSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: FileSchema | boolean;
  readonly items?: FileSchema;
  /** The long form comes first. */
  readonly anyOf?: readonly FileSchema[];
}

type Form = (long: FileSchema) => FileSchema;

const text: FileSchema = { type: 'string' };
const scalar: FileSchema = { type: ['string', 'number', 'boolean'] };
const matching = (pattern: RegExp): FileSchema => ({ ...text, pattern: pattern.source });

const or =
  (...short: readonly FileSchema[]): Form =>
  ({ description, anyOf, ...long }) => ({
    ...(description !== undefined && { description }),
    anyOf: [...(anyOf ?? [long]), ...short],
  });

const optional =
  (...keys: readonly string[]): Form =>
  ({ required = [], ...long }) => ({ ...long, required: required.filter((key) => !keys.includes(key)) });

/** A list, or its only item. */
const orItem: Form = (list) => or(present(list.items, 'the field is a list'))(list);

/** A map, or a list of `KEY=value` or of maps. */
const pairs = or({ type: 'array', items: { type: ['string', 'object'], pattern: '^[^=]+=' } });

const cores = or(matching(/^\d+(\.\d+)?m?$/));

const each = (paths: string, form: Form): Record<string, Form> =>
  Object.fromEntries(paths.split(' ').map((path) => [path, form]));

const within = (parent: string, forms: Readonly<Record<string, Form>>): Record<string, Form> =>
  Object.fromEntries(Object.entries(forms).map(([path, form]) => [parent + path, form]));

const hookForms = {
  '': orItem,
  '[]': or(scalar, { type: 'array', items: scalar }),
  '[].http': or(text),
  '[].http.method': or(matching(/[a-z]/)),
  '[].http.headers': pairs,
  '[].http.body': or({ type: ['object', 'array', 'boolean'] }),
};

const programForms: Readonly<Record<string, Form>> = {
  '': optional('path', 'runtime'),
  ...each('.env .labels .placement.labels .health.ready.headers .health.live.headers', pairs),
  ...each('.ports .devices .dependsOn .restartWith .model.names .schedule .after', orItem),
  ...each('.resources.cpu .resources.limits.cpu', cores),
  '.ports[]': (port) => or(present(port.properties?.['port'], 'a port has a number'))(optional('name')(port)),
  '.runtime': or(matching(/^(node|bun|deno)@.+$/)),
  '.devices[]': or(matching(/^\/dev\//)),
  '.stop.signal': or(matching(/^(?!SIG[A-Z\d]+$)[A-Za-z]+\d?$/)),
  '.dockerfile': (long) => or(text)(optional('file')(long)),
  '.dockerfile.args': pairs,
  '.dockerfile.secrets': or({ type: 'array', items: text }),
  ...within('.container', {
    ...each('.aliases .capAdd .capDrop .groups .securityOptions .tmpfs .dns .dnsSearch .deviceRules', orItem),
    ...each('.sysctls .labels', pairs),
    '.extraHosts': or(text, { type: 'object' }),
  }),
  ...Object.assign({}, ...hookNames.map((name) => within(`.hooks.${name}`, hookForms))),
};

/** By the path of the field, in which `[]` stands for the items of a list, and `.*` for the values of a map. */
const forms: Readonly<Record<string, Form>> = {
  '.spec': optional('services'),
  ...within('.spec.services[]', programForms),
  ...within('.spec.jobs[]', programForms),
  ...within('.spec.routes[]', {
    ...each('.headers .requestHeaders', pairs),
    ...each('.allow .forwardAuth.copyHeaders .models', or(text)),
  }),
};

/** Draft 7, which every editor supports. */
export function fileSchema(): FileSchema {
  const long = z.toJSONSchema(manifestSchema, { io: 'input', target: 'draft-7', override: showPiped });
  const manifest = withForms(long as FileSchema, '');
  return {
    title: 'orion manifest',
    ...manifest,
    // A document may also be a list of manifests, or empty.
    type: ['object', 'array', 'null'],
    items: { $ref: '#' },
  };
}

function withForms(long: FileSchema, path: string): FileSchema {
  const schema = widened(long, path);
  return forms[path]?.(schema) ?? schema;
}

/** Drops `format`: zod invents some, and gives a pattern for the others. */
function widened({ format: _format, ...long }: FileSchema, path: string): FileSchema {
  const { type, properties, additionalProperties: values, items, anyOf } = long;
  if (anyOf !== undefined) return { ...long, anyOf: anyOf.map((one) => widened(one, path)) };
  if (items !== undefined) return { ...long, items: withForms(items, `${path}[]`) };
  if (properties !== undefined) {
    const { required = [] } = forms[path]?.(long) ?? long;
    const fields = Object.entries(properties).map(([key, field]) => {
      const written = withForms(field, `${path}.${key}`);
      return [key, required.includes(key) ? written : orEmpty(written)];
    });
    return { ...long, properties: Object.fromEntries(fields) };
  }
  if (typeof values === 'object') return { ...long, additionalProperties: withForms(values, `${path}.*`) };
  if ('enum' in long || 'const' in long) return long;
  if (type === 'integer') return { ...long, type: [type, 'string'], pattern: '^\\d+$' };
  if (type !== 'string') return long;
  // Unquoted text may look like a number. Editors suggest `true` wherever it is valid, so only words and values take that.
  return /(\[\]|\*|\.command)$/.test(path) ? { ...long, ...scalar } : { ...long, type: [type, 'number'] };
}

/** An optional key without a value counts as absent. */
function orEmpty(field: FileSchema): FileSchema {
  const { type, anyOf } = field;
  if (anyOf !== undefined || 'enum' in field || 'const' in field) return or({ type: 'null' })(field);
  return type === undefined ? field : { ...field, type: [...new Set([type, 'null'].flat())] };
}
