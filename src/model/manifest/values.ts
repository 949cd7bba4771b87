// Schemas of values that several parts of a manifest have.

import { z } from 'zod';
import { parseBytes, nearestSize } from '../quantity.ts';

/** Characters that neither a process nor the log can represent: NUL and lone surrogates. */
export const notWritable = /[\0\p{Surrogate}]/u;

export const textSchema = z.string().refine((value) => !notWritable.test(value), {
  message: 'it holds NUL or half of a surrogate pair',
});

/** zod silently drops `__proto__` from a record, so it is reported here (M1 of manifest.ts). */
export const withoutProto = z.unknown().refine((value) => !Object.hasOwn(Object(value), '__proto__'), {
  message: 'unknown key __proto__',
});

/** Visible ASCII without `=`. No shell stands between the engine and the program of a container. */
export const containerVariablePattern = /^[!-<>-~]+$/;

export const variableHint = (name: string): string =>
  `a variable name may contain only letters, digits and _: write ${name.replaceAll(/\W/g, '_').replace(/^(?=\d)/, '_')}`;

const sizeForm = 'a size is whole bytes, or a number with Ki, Mi, Gi or Ti';

export const sizeSchema = z
  .union([z.string(), z.number()], { error: sizeForm })
  .transform((quantity, context) => {
    const bytes = parseBytes(quantity);
    if (bytes !== undefined) return bytes;
    const meant = nearestSize(quantity);
    context.addIssue({
      code: 'custom',
      message: meant === undefined ? sizeForm : `${sizeForm}: write ${meant}`,
    });
    return z.NEVER;
  });

/** `schema` with the description of a stored field: for fields of the same meaning that a manifest checks more strictly. */
export const describedAs = <T extends z.ZodType>(field: z.ZodType, schema: T): T =>
  schema.describe(field.description ?? '');

/** A list of at most `max` items, no two of which have the same name. */
export const namedList = <Item extends z.ZodType<{ readonly name: string }>>(
  item: Item,
  max: number,
): z.ZodArray<Item> =>
  z
    .array(item, { error: 'must be a list: write each as - name: NAME' })
    .max(max)
    .superRefine((items, context) => {
      const seen = new Set<string>();
      for (const [at, { name }] of items.entries()) {
        if (seen.has(name))
          context.addIssue({ code: 'custom', path: [at, 'name'], message: 'duplicate name' });
        seen.add(name);
      }
    });
