// `x-orion`, the settings of a project and of a service that Compose has no keys for. Compose ignores them.

import { z } from 'zod';
import { issueMessage } from '../../model/documents/issue-message.ts';
import { goesWithService } from '../../model/manifest/route-rules.ts';
import { manifestRouteSchema } from '../../model/manifest/route-schema.ts';
import { routeFileFields } from '../../model/manifest/routes.ts';
import { describedAs } from '../../model/manifest/values.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { portSchema } from '../../model/network/published-port-schema.ts';
import { writtenUpdateSchema } from '../../model/services/update-schema.ts';
import { listedVolumeSchema } from '../../model/volumes/manifest-schema.ts';
import { type Field, withPart } from './load/field.ts';

const { name: _name, external: _external, ...volumeShape } = listedVolumeSchema.shape;

const volumeSettingsSchema = z.strictObject(volumeShape);

export type VolumeSettings = z.input<typeof volumeSettingsSchema>;

const updateSchema = writtenUpdateSchema
  .optional()
  .describe('Whether newer images are reported or applied. Default: notify.');

const optionalSchema = z
  .array(z.string().startsWith('/', 'write an absolute path, such as /dev/dri'))
  .optional()
  .describe('Devices and paths that are used where the node has them, such as /dev/dri.');

const reachableSchema = z
  .enum(['networks', 'cluster'])
  .optional()
  .describe('networks (default): only containers that share a network connect directly; cluster: all do.');

export const projectExtensionSchema = z.strictObject({
  protect: z
    .boolean()
    .optional()
    .describe(
      '`false` keeps its directories on their node, as `orion start --no-protect` does. Default: true for a new app.',
    ),
  ...volumeShape,
  volumes: z
    .record(z.string(), volumeSettingsSchema)
    .optional()
    .describe('Settings of single volumes, each by its name or its path in this file.'),
  local: z.array(z.string()).optional().describe('Paths that stay directories of the node.'),
  optional: optionalSchema,
  reachable: reachableSchema,
  update: updateSchema,
});

export type ProjectExtension = z.input<typeof projectExtensionSchema>;

const ofRoute = manifestRouteSchema.shape;

/** The fields of a route to a service. */
const routeShape = Object.fromEntries(
  Object.entries(ofRoute).filter(([field]) => goesWithService(field)),
) as Partial<typeof ofRoute> as Pick<typeof ofRoute, 'name' | 'path' | 'canary'>;

export const routeFields: ReadonlySet<string> = new Set(Object.keys(routeShape));

export const serviceExtensionSchema = z.strictObject({
  ...routeShape,
  host: z
    .union([z.string(), z.array(z.string()).min(1)], { error: 'must be a host name, or a list of them' })
    .optional()
    .describe('Host name of a route, or several.'),
  port: portSchema.optional().describe('Port in the container. Default: its only one.'),
  tls: describedAs(ofRoute.tls, nameSchema.default('auto')),
  forwardAuth: describedAs(
    ofRoute.forwardAuth,
    ofRoute.forwardAuth
      .unwrap()
      .extend({
        port: z
          .union([portSchema, nameSchema], { error: 'must be the number or the name of a port' })
          .optional()
          .describe('For a service of this file, the port in its container. Otherwise, the name of a port.'),
      })
      .optional(),
  ),
  everyNode: z.boolean().optional().describe('Runs it on each node, outside the private network of its app.'),
  secretVariables: z
    .array(z.string())
    .optional()
    .describe('Variables that are stored as secrets, whatever their names.'),
  optional: optionalSchema,
  reachable: reachableSchema,
  update: updateSchema,
});

/**
 * The value of `field` as it was written, with the types of `schema`. Undefined if there is no field. Throws INVALID, with
 * file and line.
 */
export function extensionOf<Schema extends z.ZodType>(
  field: Field | undefined,
  schema: Schema,
): z.input<Schema> | undefined {
  if (field === undefined) return undefined;
  field.accept();
  const value = typed(field, z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' }));
  const [issue] = schema.safeParse(value).error?.issues ?? [];
  if (issue === undefined) return value as z.input<Schema>;
  const holder = fieldAt(field, issue.path);
  if (issue.code !== 'unrecognized_keys') throw holder.error(issueMessage(issue));
  const [key = ''] = issue.keys;
  throw (partOf(holder, key) ?? holder).error(
    `unknown key "${key}": \`orion schema compose\` lists the keys`,
  );
}

/** As {@link extensionOf}, with the texts of the files that the fields of its route name. */
export function serviceExtensionOf(
  field: Field | undefined,
): z.input<typeof serviceExtensionSchema> | undefined {
  if (field === undefined) return undefined;
  field.accept();
  let whole = field;
  for (const { within, field: key, format, mark } of routeFileFields) {
    const holder = within === undefined ? whole : partOf(whole, within);
    const path = holder && partOf(holder, key);
    if (holder === undefined || typeof path?.content !== 'string' || path.content.includes(mark)) continue;
    const { disk } = path.place.origin;
    const file = path.filePath();
    if (disk.kind === 'pasted' || !disk.isFile(file))
      throw path.error(`there is no file ${path.text()}: write its path, or the ${format} itself`);
    const text = disk.textOf(file);
    if (!text.includes(mark)) throw path.error(`the file ${path.text()} holds no ${format}`);
    const filled = withPart(holder, key, path.with(text));
    whole = within === undefined ? filled : withPart(whole, within, filled);
  }
  return extensionOf(whole, serviceExtensionSchema);
}

/** The part of `field` at `path`, or the nearest one that exists. */
export const fieldAt = (field: Field, path: readonly PropertyKey[]): Field =>
  path.reduce<Field>((at, key) => partOf(at, key) ?? at, field);

function partOf({ content }: Field, key: PropertyKey): Field | undefined {
  if (Array.isArray(content)) return content[Number(key)];
  return content instanceof Map ? content.get(String(key)) : undefined;
}

type JsonSchema = z.core.JSONSchema.JSONSchema;

const schemaIn = (part: unknown): JsonSchema => (typeof part === 'object' ? { ...part } : {});

/**
 * Every scalar of a Compose file is a text (F1 of field.ts). One that has the wrong form is left to the schema. As in a manifest,
 * a single item stands for its list.
 */
function typed(field: Field, schema: JsonSchema): unknown {
  const forms = schema.anyOf ?? [schema];
  const formOf = (...types: string[]): JsonSchema | undefined =>
    forms.find(({ type }) => types.includes(String(type)));
  const { content } = field;
  if (Array.isArray(content)) return content.map((item) => typed(item, schemaIn(formOf('array')?.items)));
  if (content instanceof Map) {
    const { properties = {}, additionalProperties } = formOf('object') ?? {};
    const schemaOf = (key: string): JsonSchema =>
      schemaIn(Object.hasOwn(properties, key) ? properties[key] : additionalProperties);
    const given = field.entries().filter(([, part]) => part.content !== null);
    return Object.fromEntries(given.map(([key, part]) => [key, typed(part, schemaOf(key))]));
  }
  if (formOf('boolean') !== undefined) return field.flag();
  if (schema.type === 'array') return [typed(field, schemaIn(schema.items))];
  const isText =
    formOf('integer', 'number') === undefined || (formOf('string') !== undefined && /\D/.test(field.text()));
  return isText ? field.text() : field.number();
}
