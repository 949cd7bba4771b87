// Settings that hold options of the cluster itself, as YAML texts.

import type { z } from 'zod';
import { isOrionError, OrionError } from '../../lib/errors.ts';
import { inWords, schemaIssues } from '../manifest/manifest.ts';
import { parseDocument } from './document.ts';

/** Parses `text` with `schema`. Throws MALFORMED, or INVALID with every problem and its line. */
export function parseYamlSetting<Schema extends z.ZodType>(
  name: string,
  schema: Schema,
  text: string,
): z.infer<Schema> {
  const document = parseDocument(text, 'yaml');
  const parsed = schema.safeParse(document.value, { error: inWords });
  if (parsed.success) return parsed.data;
  throw new OrionError(
    'INVALID',
    `The setting ${name} is not valid: fix the listed errors, and set it again.`,
    {
      issues: schemaIssues(parsed.error, document),
    },
  );
}

/** For readers of a stored setting: a release that did not know its name has accepted any text. */
export function validOrUndefined<T>(parse: (text: string) => T, text: string): T | undefined {
  try {
    return parse(text);
  } catch (error) {
    if (isOrionError(error)) return undefined;
    throw error;
  }
}
