// Keeps the form of a pasted Compose file in a setting, for later edits.
//
// Developers can read settings, and no user can read secrets. So each password moves to a secret of its own, and the kept form has
// `${secrets.NAME}` in its place. An edit that leaves the reference alone does not write the secret again.

import { isCollection, isPair, isScalar, parseDocument, type Scalar, visit } from 'yaml';
import { z } from 'zod';
import type { StoredValue } from '../../model/commit-plan.ts';
import { pastedFormName } from '../../model/pasted-form.ts';
import { secretsNamedIn } from '../compose/translate/coolify.ts';
import { passwordParts } from '../variable-values.ts';
import { type AppForm, emptyForm } from './fields.ts';
import { takeName } from './variables.ts';

const keptSchema = z.object({
  compose: z.string(),
  host: z.string(),
  port: z.string(),
  variables: z.array(z.object({ name: z.string(), value: z.string() })),
});

export const settingOfForm = (app: string, form: AppForm): StoredValue => ({
  kind: 'setting',
  name: pastedFormName(app),
  data: JSON.stringify(keptSchema.parse(form)),
});

/** Undefined if the setting was overwritten with other text. */
export function formOfSetting(app: string, data: string): AppForm | undefined {
  try {
    const kept = keptSchema.parse(JSON.parse(data));
    // A plain variable stays plain, and a value that replaces a secret becomes one.
    const variables = kept.variables.map(({ name, value }) => ({
      name,
      value,
      isSecret: secretsNamedIn(value).length > 0,
    }));
    return { ...emptyForm, ...kept, variables, source: 'compose', name: app };
  } catch {
    return undefined;
  }
}

/** The secrets to which a form refers. A new value must not replace one of them. */
export const secretsOfForm = ({ compose, variables }: AppForm): readonly string[] =>
  [compose, ...variables.map(({ value }) => value)].flatMap(secretsNamedIn);

/** A password as the file spells it: alone, or as the default of a variable. */
const literalPassword = /^(\$\{\w+:?-)((?:[^$}]|\$\$)+)(\})$|^(?:[^$]|\$\$)+$/;

/** `text` with references in place of the passwords in its environments. Its comments and layout stay. */
export function extractPasswords(
  text: string,
  { app, taken }: { readonly app: string; readonly taken: Iterable<string> },
): { readonly text: string; readonly values: readonly StoredValue[] } {
  const names = new Set(taken);
  const values: StoredValue[] = [];
  let [result, copiedTo] = ['', 0];
  for (const { node, title, prefix, name, value } of variablesIn(text)) {
    const parts = passwordParts(name, value).map((part, at) => {
      const [whole, before = '', password = whole, after = ''] = literalPassword.exec(part) ?? [];
      if (at % 2 === 0 || password === undefined) return part;
      const secret = takeName(`${app}-${title}-${name}`, names);
      values.push({ kind: 'secret', name: secret, data: password.replaceAll('$$', '$') });
      return `${before}\${secrets.${secret}}${after}`;
    });
    if (parts.join('') === value) continue;
    const [start = 0, end = 0] = node.range ?? [];
    result += text.slice(copiedTo, start) + JSON.stringify(prefix + parts.join(''));
    copiedTo = start + text.slice(start, end).trimEnd().length;
  }
  return { text: result + text.slice(copiedTo), values };
}

interface WrittenVariable {
  readonly node: Scalar;
  /** Its service, or the extension that has its anchor. */
  readonly title: string;
  /** `NAME=` in a list. */
  readonly prefix: string;
  readonly name: string;
  readonly value: string;
}

/** The entries of each `environment`, and of each collection with an anchor, which an environment may merge. */
function variablesIn(text: string): readonly WrittenVariable[] {
  const found: WrittenVariable[] = [];
  visit(parseDocument(text), {
    Scalar(place, node, path) {
      if (place === 'key' || node.value === null) return;
      const keys = path.filter(isPair).map(({ key }) => (isScalar(key) ? String(key.value) : ''));
      const written = node.source ?? '';
      const prefix = place === 'value' ? '' : written.slice(0, written.indexOf('=') + 1);
      const name = place === 'value' ? (keys.pop() ?? '') : prefix.slice(0, -1);
      if (keys.at(-1) !== 'environment' && path.findLast(isCollection)?.anchor === undefined) return;
      const title = keys[keys[0] === 'services' ? 1 : 0] ?? '';
      found.push({ node, title, prefix, name, value: written.slice(prefix.length) });
    },
  });
  return found;
}
