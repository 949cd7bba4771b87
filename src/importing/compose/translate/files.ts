// `secrets` and `configs` of a service. Compose mounts those that are files. `orion start` stores them in the cluster,
// where that keeps them at least as private.

import { limits } from '../../../lib/limits.ts';
import { resolve } from '../../../lib/posix-path.ts';
import { utf8Bytes } from '../../../lib/utf8.ts';
import { showsPassword } from '../../variable-values.ts';
import type { Field } from '../load/field.ts';
import { type App, definitionOf, externalNameOf, type Member } from './app.ts';
import { committedFile } from './commit-mounts.ts';
import { withSecretReferences } from './coolify.ts';
import { type Bind, bindOf, type File, isCommitPath, type Mount, storedFile } from './host-paths.ts';
import { validName } from './names.ts';

export const filesOf = (member: Member, app: App): readonly (Mount | File | Bind)[] =>
  (['secrets', 'configs'] as const).flatMap((section) =>
    (member.service.get(section)?.items() ?? []).map((item) => fileOf(member, app, section, item)),
  );

/** The path in the container. */
export const targetOf = (section: 'secrets' | 'configs', item: Field): string =>
  resolve(
    section === 'secrets' ? '/run/secrets' : '/',
    (item.get('target') ?? item.get('source'))?.text() ?? '',
  );

function fileOf(member: Member, app: App, section: 'secrets' | 'configs', item: Field): Mount | File | Bind {
  const { project, cluster, findings, unset, running } = app;
  const isSecret = section === 'secrets';
  const source = item.get('source');
  if (source === undefined) throw item.error('it needs a "source"');
  const key = source.text();
  const definition = definitionOf(project, section, source);
  const path = targetOf(section, item);
  const kind = isSecret ? 'secret' : 'setting';
  const external = externalNameOf(definition, key);
  if (external !== undefined) {
    findings.todo(`${external} is external. Store it first: ${commandFor(kind, validName(external))}`);
    return { [kind]: validName(external), path };
  }
  const title = isSecret ? key : `config ${key}`;
  const file = definition.get('file');
  if (file !== undefined) {
    const data =
      isSecret && cluster?.isSecure === true
        ? app.project.disk.smallTextAt(file.filePath(), limits.secretBytesMax)
        : undefined;
    if (data !== undefined) return storedFile(app, { title, path, data, isSecret });
    if (isCommitPath(file)) {
      const sent = committedFile(member, app, file, path);
      if (isSecret && ('path' in sent ? sent.secret === undefined : cluster?.isSecure !== true))
        findings.todo(
          `The secret ${key} would be a setting, which is not encrypted. Only a secure cluster keeps secrets.`,
        );
      return sent;
    }
    if (isSecret && cluster === undefined)
      member.draft.note(
        'In a secure cluster, orion start stores the files of "secrets" as secrets.',
        'mounts',
      );
    return bindOf(member, app, file, { target: path, readOnly: true }, isSecret);
  }
  const variable = definition.get('environment')?.text();
  const data = variable === undefined ? definition.get('content')?.text() : definition.variable(variable);
  // An export has references in place of passwords, which no file can resolve.
  const isIncomplete = data === undefined || withSecretReferences(data) !== data;
  const kept = isIncomplete ? running.keptFile(member.draft, path, `the content of ${key}`) : undefined;
  if (kept !== undefined) return kept;
  if (data === undefined) {
    throw definition.error(
      variable === undefined
        ? 'it needs "file", "environment" or "content"'
        : `the variable ${variable} is not set`,
    );
  }
  item.spend({ values: 1, chars: data.length });
  unset.checkText(data, app);
  // Variables may have put passwords into a config.
  const fitsSecret = cluster !== undefined && data !== '' && utf8Bytes(data) <= limits.secretBytesMax;
  const stored = storedFile(app, { title, path, data, isSecret: isSecret || fitsSecret });
  if (cluster === undefined) {
    const what = variable === undefined ? `the content of ${key}` : `the value of ${variable}`;
    findings.todo(`Store ${what} first, or let orion start do it: ${commandFor(kind, stored[kind] ?? '')}`);
  } else if (stored.secret === undefined && (isSecret || showsPassword(data))) {
    const hint = cluster.isSecure ? 'it is too large for a secret' : 'orion cluster lock';
    findings.say(
      `The ${isSecret ? 'secret' : 'config'} ${key} is a setting, which is not encrypted: ${hint}`,
    );
  }
  return stored;
}

const commandFor = (kind: 'secret' | 'setting', name: string): string => `orion ${kind} set ${name} -f FILE`;
