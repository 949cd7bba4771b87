// Keeps the Compose files that the CLI has started, in the setting that otherwise has a pasted file (form/kept-form.ts).
//
// A password becomes a reference to the secret that the import has made of it. So keeping a project sets no secret, and changes
// no service.

import { z } from 'zod';
import type { Manifest } from '../model/command.ts';
import type { StoredValue } from '../model/commit-plan.ts';
import { appendixText } from './compose/exported.ts';
import { secretsNamedIn } from './compose/translate/coolify.ts';
import { validName } from './compose/translate/names.ts';
import { fingerprintOf } from './eject/service.ts';
import { extractPasswords, formOfSetting } from './form/kept-form.ts';
import { passwordParts, showsPassword } from './variable-values.ts';

const filesSchema = z.array(z.object({ name: z.string(), text: z.string() }));

/** The directory and the machine of the last start. The setting has it even if the files are not kept. */
const originSchema = z.object({ origin: z.string().optional() });

const projectSchema = originSchema.extend({
  /** The name of the project in Compose. */
  name: z.string().regex(/^[a-z0-9][\w-]*$/),
  /** Those that were merged, in their order. */
  files: filesSchema,
  /** Those of `include` and `extends`, by their paths from the project's directory. */
  parts: filesSchema,
  /** Only those that the files refer to. */
  variables: z.array(z.object({ name: z.string(), value: z.string() })),
  /** What the files have become. Empty for a pasted file. */
  services: z.array(z.object({ name: z.string(), title: z.string(), fingerprint: z.string() })),
  /** Why Compose cannot run these files with these variables. */
  whyUnusable: z.string().optional(),
});

export type KeptProject = z.infer<typeof projectSchema>;

interface StartedFile {
  readonly name: string;
  readonly text: string;
  readonly variables: ReadonlyMap<string, string>;
}

interface StartedProject {
  readonly app: string;
  readonly origin?: KeptProject['origin'];
  readonly name: KeptProject['name'];
  readonly files: readonly StartedFile[];
  readonly parts: readonly StartedFile[];
  readonly isTemplate: boolean;
  /** The Compose names of the services, by their names in the cluster. */
  readonly titles: ReadonlyMap<string, string>;
  readonly stored: readonly StoredValue[];
  readonly manifests: readonly Manifest[];
  /** An insecure cluster has no secrets, and its services show their passwords. */
  readonly isSecure: boolean;
}

/** Undefined if the setting has other text. */
export function projectOfSetting(app: string, data: string): KeptProject | undefined {
  const form = formOfSetting(app, data);
  if (form !== undefined)
    return {
      name: app,
      files: [{ name: 'compose.yaml', text: form.compose }],
      parts: [],
      variables: [...form.variables],
      services: [],
      whyUnusable: 'its file was pasted',
    };
  try {
    return projectSchema.parse(JSON.parse(data));
  } catch {
    return undefined;
  }
}

export function originOfSetting(data: string): KeptProject['origin'] {
  try {
    return originSchema.parse(JSON.parse(data)).origin;
  } catch {
    return undefined;
  }
}

export function settingOfProject(
  started: StartedProject,
): { readonly data: string } | { readonly whyNot: string } {
  const { files, parts, titles, manifests } = started;
  const used = [...files, ...parts].flatMap(({ text, variables }) =>
    (text.match(/(?<=\$\{?)[A-Za-z_]\w*/g) ?? []).map((name) => [name, variables.get(name)] as const),
  );
  const values = new Map(used);
  const ambiguous = used.find(([name, value]) => values.get(name) !== value)?.[0];
  const plain: KeptProject = {
    origin: started.origin,
    name: started.name,
    files: files.map(({ name, text }) => ({ name, text })),
    parts: parts.map(({ name, text }) => ({ name, text })),
    variables: [...values].flatMap(([name, value]) => (value === undefined ? [] : { name, value })),
    services: manifests
      .flatMap(({ services }) => services)
      .map(({ name, spec }) => ({ name, title: titles.get(name) ?? name, fingerprint: fingerprintOf(spec) })),
    whyUnusable: started.isTemplate
      ? 'its file is a template'
      : ambiguous && `its files have several values for ${ambiguous}`,
  };
  const project = started.isSecure ? withoutPasswords(plain, started) : plain;
  if (project === undefined) return { whyNot: 'it has a password that no reference to a secret can replace' };
  return { data: JSON.stringify(project) };
}

const referenceTo = (secret: string): string => `\${secrets.${secret}}`;

const contains = (json: string, text: string): boolean => json.includes(JSON.stringify(text).slice(1, -1));

/** Undefined if a password would remain that the manifests do not show anyway. */
function withoutPasswords(
  project: KeptProject,
  { app, stored, manifests }: StartedProject,
): KeptProject | undefined {
  const shown = JSON.stringify(manifests);
  const secrets = stored.filter(({ kind }) => kind === 'secret');
  // The importer also makes secrets of ordinary files, of which only some lines are passwords.
  const passwords = secrets.flatMap(({ name, data }) =>
    shown.includes(referenceTo(name))
      ? data
      : data
          .split('\n')
          .map((line) => line.trim())
          .filter(showsPassword),
  );
  /** No secret has a password that no service gets, so its reference leads nowhere. */
  const hide = (password: string, name: string): string => {
    if (secretsNamedIn(password).length > 0) return password;
    const equal = secrets.filter(({ data }) => data === password);
    return referenceTo((equal.find((one) => one.name === name) ?? equal[0])?.name ?? name);
  };
  const withoutOwn = ({ name, text }: KeptProject['files'][number]): KeptProject['files'][number] => {
    const extracted = extractPasswords(text, { app, taken: [] });
    const references = new Map(
      extracted.values.map((one) => [referenceTo(one.name), hide(one.data, one.name)]),
    );
    const safe = extracted.text
      .replaceAll(/\$\{secrets\.[a-z0-9-]+\}/g, (reference) => references.get(reference) ?? reference)
      .replaceAll(/(?<=^|[ \t])#.*/gm, (comment) => (showsPassword(comment) ? '# (hidden)' : comment));
    return { name, text: safe };
  };
  const [files, others] = [project.files.map(withoutOwn), project.parts.map(withoutOwn)];
  const variables = project.variables.map(({ name, value }) => {
    const isInSecret = !contains(shown, value) && secrets.some(({ data }) => data.includes(value));
    const parts = isInSecret ? ['', value] : passwordParts(name, value);
    const secret = validName(`${app}-env-${name}`);
    return { name, value: parts.map((part, at) => (at % 2 === 0 ? part : hide(part, secret))).join('') };
  });
  const kept = JSON.stringify([
    [...files, ...others].map(({ text }) => text),
    variables.map(({ value }) => value),
  ]);
  const leaks = passwords.some((password) => contains(kept, password) && !contains(shown, password));
  return leaks ? undefined : { ...project, files, parts: others, variables };
}

/** A YAML document for each file, and a last one with the files that they refer to and the variables. */
export function projectText({ name: project, files, parts, variables }: KeptProject): string {
  const documents = files.map(({ name, text }) => {
    const head = files.length > 1 ? `# ${name}\n` : '';
    return head + (text.endsWith('\n') ? text : `${text}\n`);
  });
  const appendix = appendixText({
    name: project,
    variables: Object.fromEntries(variables.map(({ name, value }) => [name, value])),
    files: Object.fromEntries(parts.map(({ name, text }) => [name, text])),
  });
  return documents.join('---\n') + appendix;
}
