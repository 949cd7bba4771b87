// Keeps the Compose files that the CLI has started, in the setting that otherwise has a pasted file (form/kept-form.ts).
//
// A password becomes a reference to the secret that the import has made of it. So keeping a project sets no secret, and changes
// no service.

import { z } from 'zod';
import { limits } from '../lib/limits.ts';
import { utf8Bytes } from '../lib/utf8.ts';
import type { Manifest } from '../model/command.ts';
import type { StoredValue } from '../model/commit-plan.ts';
import { validName } from './compose/translate/names.ts';
import { fingerprintOf } from './eject/service.ts';
import { extractPasswords, formOfSetting } from './form/kept-form.ts';
import { passwordParts, showsPassword } from './variable-values.ts';

const projectSchema = z.object({
  files: z.array(z.object({ name: z.string(), text: z.string() })),
  /** Only those that the files refer to. */
  variables: z.array(z.object({ name: z.string(), value: z.string() })),
  /** What the files have become. Empty for a pasted file. */
  services: z.array(z.object({ name: z.string(), title: z.string(), fingerprint: z.string() })),
  /** Each service gets its own secret for a password that several have. */
  equalSecrets: z.array(z.array(z.string())),
});

export type KeptProject = z.infer<typeof projectSchema>;

interface StartedProject {
  readonly app: string;
  readonly files: KeptProject['files'];
  readonly variables: ReadonlyMap<string, string>;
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
      files: [{ name: 'compose.yaml', text: form.compose }],
      variables: [...form.variables],
      services: [],
      equalSecrets: [],
    };
  try {
    return projectSchema.parse(JSON.parse(data));
  } catch {
    return undefined;
  }
}

export function settingOfProject(
  started: StartedProject,
): { readonly data: string } | { readonly whyNot: string } {
  const { files, variables, titles, manifests } = started;
  const used = new Set(files.flatMap(({ text }) => text.match(/(?<=\$\{?)[A-Za-z_]\w*/g) ?? []));
  const secrets = started.stored.filter(({ kind }) => kind === 'secret');
  const plain: KeptProject = {
    files,
    variables: [...variables].flatMap(([name, value]) => (used.has(name) ? { name, value } : [])),
    services: manifests
      .flatMap(({ services }) => services)
      .map(({ name, spec }) => ({ name, title: titles.get(name) ?? name, fingerprint: fingerprintOf(spec) })),
    equalSecrets: [...new Set(secrets.map(({ data }) => data))]
      .map((value) => secrets.filter(({ data }) => data === value))
      .filter((equal) => equal.length > 1)
      .map((equal) => equal.map(({ name }) => name)),
  };
  const project = started.isSecure ? withoutPasswords(plain, started) : plain;
  if (project === undefined) return { whyNot: 'it has a password that no reference to a secret can replace' };
  const data = JSON.stringify(project);
  return utf8Bytes(data) > limits.settingBytesMax ? { whyNot: 'it is too long' } : { data };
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
    const equal = secrets.filter(({ data }) => data === password);
    return referenceTo((equal.find((one) => one.name === name) ?? equal[0])?.name ?? name);
  };
  const files = project.files.map(({ name, text }) => {
    const extracted = extractPasswords(text, { app, taken: [] });
    const references = new Map(
      extracted.values.map((one) => [referenceTo(one.name), hide(one.data, one.name)]),
    );
    const safe = extracted.text
      .replaceAll(/\$\{secrets\.[a-z0-9-]+\}/g, (reference) => references.get(reference) ?? reference)
      .replaceAll(/(?<=^|[ \t])#.*/gm, (comment) => (showsPassword(comment) ? '# (hidden)' : comment));
    return { name, text: safe };
  });
  const variables = project.variables.map(({ name, value }) => {
    const isInSecret = !contains(shown, value) && secrets.some(({ data }) => data.includes(value));
    const parts = isInSecret ? ['', value] : passwordParts(name, value);
    const secret = validName(`${app}-env-${name}`);
    return { name, value: parts.map((part, at) => (at % 2 === 0 ? part : hide(part, secret))).join('') };
  });
  const kept = JSON.stringify([files.map(({ text }) => text), variables.map(({ value }) => value)]);
  const leaks = passwords.some((password) => contains(kept, password) && !contains(shown, password));
  return leaks ? undefined : { ...project, files, variables };
}

/** A YAML document for each file. The variables are comments, in the form of a `.env` file. */
export function projectText({ files, variables }: KeptProject): string {
  const documents = files.map(({ name, text }) => {
    const head = files.length > 1 ? `# ${name}\n` : '';
    return head + (text.endsWith('\n') ? text : `${text}\n`);
  });
  const lines = variables.map(({ name, value }) => `# ${name}=${JSON.stringify(value)}\n`);
  return documents.join('---\n') + (lines.length > 0 ? `\n# Its variables:\n${lines.join('')}` : '');
}
