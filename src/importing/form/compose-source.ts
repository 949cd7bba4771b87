// Turns a form with a pasted Compose file into its manifest and values. One of them is the form itself (kept-form.ts).

import { isOrionError, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { utf8Bytes } from '../../lib/utf8.ts';
import type { ClusterFacts, StoredValue, UnsetUse } from '../../model/commit-plan.ts';
import { pastedFormName } from '../../model/pasted-form.ts';
import { remoteCluster } from '../compose/translate/app.ts';
import { documentOfDraft, editsOf, summaryOf } from '../draft.ts';
import { showsPassword } from '../variable-values.ts';
import { addReadyCheck, addRoute, type WrittenManifest } from './additions.ts';
import type { AppForm } from './fields.ts';
import { extractPasswords, secretsOfForm, settingOfForm } from './kept-form.ts';
import { pastedCompose } from './pasted.ts';
import { splitVariables } from './variables.ts';

interface Input {
  readonly name: string;
  readonly form: AppForm;
  /** The variables of the form, with references in place of its secrets. */
  readonly env: Readonly<Record<string, string>>;
  readonly facts: ClusterFacts;
  readonly keptSecrets: readonly string[];
}

interface Translation {
  readonly manifests: readonly WrittenManifest[];
  readonly values: readonly StoredValue[];
  readonly notes: readonly string[];
  readonly unset: readonly UnsetUse[];
}

export function ofCompose(input: Input): Translation {
  const asPasted = translate(input);
  // An earlier text must not pass for the current one.
  const emptied = input.facts.settings
    .filter((one) => one === pastedFormName(input.name))
    .map((name): StoredValue => ({ kind: 'setting', name, data: '' }));
  const notKept = (why: string): Translation => ({
    ...asPasted,
    values: [...asPasted.values, ...emptied],
    notes: [...asPasted.notes, `This text is not kept for later edits, because ${why}. Keep your own copy.`],
  });
  const safe = input.facts.isSecure ? withoutPasswords(input, asPasted) : { ...input, translation: asPasted };
  if (safe === undefined) return notKept('it has a password that no reference to a secret can replace');
  const setting = settingOfForm(input.name, withVariables(safe));
  if (utf8Bytes(setting.data) > limits.settingBytesMax) return notKept('it is too long');
  return { ...safe.translation, values: [...safe.translation.values, setting] };
}

function translate({ name, form, env, facts }: Input): Translation {
  const draft = pastedCompose(form.compose, { name, variables: env }, remoteCluster(facts));
  const notes = summaryOf(draft);
  if (draft.services.length === 0 || editsOf(draft).length > 0)
    throw new OrionError('INVALID', ['The Compose file needs an edit.', ...notes].join('\n'));
  const manifest = documentOfDraft(draft) as WrittenManifest;
  manifest.spec.services.forEach(addReadyCheck);
  addRoute([manifest], form, facts);
  return { manifests: [manifest], values: draft.stored, notes, unset: draft.unset };
}

const withVariables = ({ form, env }: Input): AppForm => ({
  ...form,
  variables: Object.entries(env).map(([name, value]) => ({ name, value })),
});

/** Undefined if a password would remain in the form, or if the containers would get other values than from the pasted text. */
function withoutPasswords(
  input: Input,
  asPasted: Translation,
): (Input & { readonly translation: Translation }) | undefined {
  const form = withVariables(input);
  const passwords = passwordsOf(asPasted, input);
  const taken = [...input.keptSecrets, ...secretsOfForm(form)];
  const { env, values: ofVariables } = splitVariables(
    form.variables.map(({ name, value }) => ({ name, value, isSecret: passwords.includes(value) })),
    { owner: input.name, isSecure: true, taken },
  );
  const { text, values: ofText } = extractPasswords(form.compose, {
    app: input.name,
    taken: [...taken, ...ofVariables.map(({ name }) => name)],
  });
  const safe = { ...input, env, form: { ...form, compose: text } };
  try {
    const rest = translate(safe);
    const translation = { ...rest, values: [...ofVariables, ...ofText, ...rest.values] };
    const isSafe = passwordsOf(rest, safe).length === 0 && effectOf(translation) === effectOf(asPasted);
    return isSafe ? { ...safe, translation } : undefined;
  } catch (error) {
    if (isOrionError(error)) return undefined; // A reference is where only plain text can be.
    throw error;
  }
}

const referenceTo = ({ name }: StoredValue): string => `\${secrets.${name}}`;

/** The importer also makes secrets of ordinary files, which are no passwords. */
function passwordsOf({ manifests, values }: Translation, { env }: Input): readonly string[] {
  const text = JSON.stringify(manifests);
  const isPassword = (one: StoredValue): boolean =>
    text.includes(referenceTo(one)) ||
    Object.values(env).includes(one.data) ||
    showsPassword(one.data.replaceAll(/\$\{SERVICE_\w+\}/g, ''));
  return values.filter((one) => one.kind === 'secret' && isPassword(one)).map(({ data }) => data);
}

/** The manifests with the new secrets and files filled in, so that their names do not count. */
function effectOf({ manifests, values }: Translation): string {
  let text = JSON.stringify(manifests);
  for (const one of values.filter(({ isGenerated }) => !isGenerated)) {
    const data = (): string => JSON.stringify(one.data).slice(1, -1);
    text = text.replaceAll(referenceTo(one), data).replaceAll(`"${one.kind}":"${one.name}"`, data);
  }
  return text;
}
