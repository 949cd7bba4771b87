// Moves the passwords of a Procfile's or ecosystem file's variables to secrets, if the cluster keeps secrets. Otherwise a comment names
// them. A program keeps its `envFile`, so that the file is not sent; `env` takes precedence over it.

import { basename, resolve } from 'node:path';
import { Names } from '../../importing/compose/translate/names.ts';
import { type ManifestDraft, programsOf, type ServiceDraft } from '../../importing/draft.ts';
import {
  literal,
  passwordParts,
  passwordTitle,
  plainPasswordsNote,
} from '../../importing/variable-values.ts';
import type { ClusterFacts, StoredValue } from '../../model/commit-plan.ts';
import { shellNames } from '../../model/manifest/rules.ts';
import { partsOf } from '../../model/services/reference-parts.ts';
import { parseEnvFile } from '../env-file.ts';
import { textOfFile } from '../input-text.ts';
import { isSent } from '../sent-files.ts';
import type { Variables } from './program-variables.ts';

export type Security = Pick<ClusterFacts, 'isSecure'>;

/** The build of a web framework writes these into the pages that it serves, and a build gets no secrets. */
const publicName = /^(?:(?:NEXT_|NUXT_|EXPO_)?PUBLIC|VITE|REACT_APP|VUE_APP|GATSBY)_/;

/** Changes the programs of `draft`, which is from `file`, and returns the secrets that they refer to. `cluster`: undefined for `orion import`. */
export function extractPasswords(
  draft: ManifestDraft,
  file: string,
  project: string,
  cluster: Security | undefined,
): readonly StoredValue[] {
  const names = new Names(project);
  const stored: StoredValue[] = [];
  for (const program of programsOf(draft)) {
    const readable: string[] = [];
    const hidden: Record<string, string> = {};
    for (const [name, value] of Object.entries(variablesOf(program))) {
      const parts = passwordParts(name, textIn(value));
      if (parts.length === 1 || publicName.test(name)) continue;
      if (cluster?.isSecure !== true || shellNames.test(name)) {
        readable.push(name);
        continue;
      }
      const references = parts.map((part, at) => {
        if (at % 2 === 0) return literal(part);
        const secret = names.of(passwordTitle(program.name, name, at));
        stored.push({ kind: 'secret', name: secret, data: part });
        return `\${secrets.${secret}}`;
      });
      hidden[name] = references.join('');
    }
    if (readable.length > 0) program.say(plainPasswordsNote(readable, cluster), 'env');
    if (Object.keys(hidden).length > 0) setSecrets(program, hidden);
  }
  const text = textOfFile(file);
  const sender = programsOf(draft).find((program) => sends(program, file));
  if (stored.some(({ data }) => data !== undefined && text.includes(data))) {
    const advice = `${basename(file)} has passwords, and the cluster stores it unencrypted among the program's files: add it to .orionignore.`;
    sender?.add('check', advice, 'source');
  }
  return stored;
}

function sends(program: ServiceDraft, file: string): boolean {
  const source = program.get('source') as string | undefined;
  return source !== undefined && isSent(resolve(source), resolve(file));
}

/** As a manifest has them. */
function variablesOf(program: ServiceDraft): Variables {
  const file = program.get('envFile') as string | undefined;
  return { ...(file !== undefined && parseEnvFile(textOfFile(file), file)), ...envOf(program) };
}

const envOf = (program: ServiceDraft): Variables | undefined => program.get('env') as Variables | undefined;

/** Without its escapes. Empty if the user has written a reference in it. */
function textIn(value: string): string {
  const parts = partsOf(value, true);
  return parts.every((part) => part.kind === 'text') ? parts.map(({ text }) => text).join('') : '';
}

function setSecrets(program: ServiceDraft, variables: Variables): void {
  program.set('env', { ...envOf(program), ...variables });
  const build = program.get('build') as string | undefined;
  if (build === undefined) return;
  program.add(
    'check',
    `Its build does not get the secrets ${Object.keys(variables).join(', ')}. If it needs one, apply the result of orion import instead.`,
    'build',
  );
}
