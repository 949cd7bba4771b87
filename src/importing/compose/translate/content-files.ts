// The mounts with `content` in a template of Coolify, which become secrets or settings. As in Coolify, Compose's variables are not
// filled in there. A script reads generated values from its environment, and the agent puts them into any other file.

import { limits } from '../../../lib/limits.ts';
import { normalize } from '../../../lib/posix-path.ts';
import { utf8Bytes } from '../../../lib/utf8.ts';
import { showsPassword } from '../../variable-values.ts';
import type { Field } from '../load/field.ts';
import { contentKey, magicReference } from '../load/template.ts';
import { type App, addToOption, type Member } from './app.ts';
import { storedFile } from './host-paths.ts';

/** Call it after the mounts and the environment have been set. */
export function addContentFiles(member: Member, app: App): void {
  const { service, draft } = member;
  const items = app.project.template === undefined ? [] : (service.get(contentKey)?.items() ?? []);
  const files = items.map((item) => fileOf(member, app, item));
  if (files.length > 0) draft.set('files', [...((draft.get('files') ?? []) as readonly object[]), ...files]);
}

function fileOf(member: Member, app: App, item: Field): object {
  const { title, draft } = member;
  const target = item.get('target');
  if (target === undefined) throw item.error('it needs a "target": the path in the container');
  const path = normalize(target.text());
  const content = item.get('content')?.text() ?? '';
  const isWritable = item.get('read_only')?.flag() !== true;
  item.accept();
  item.spend({ values: 1, chars: content.length });
  const isScript = content.startsWith('#!') || path.endsWith('.sh');
  const { data, names } = withVariables(content, member, app);
  if (isScript) addToOption(member, 'executable', [path]);
  else addToOption(member, 'substitute', names);
  const isPrivate = isScript
    ? showsPassword(content.replaceAll(/^[^$\r\n]*\$.*/gm, ''))
    : names.length > 0 || showsPassword(content);
  const fits = data !== '' && utf8Bytes(data) <= limits.secretBytesMax;
  // A script avoids being a secret, because those are in memory, which many machines mount with `noexec`.
  const isSecret = fits && (isPrivate || (!isScript && app.cluster !== undefined));
  const file = storedFile(app, {
    title: `${title} ${path}`,
    path,
    data: isScript ? content : data,
    isSecret,
  });
  if (isPrivate && !fits)
    draft.todo(`${path} is too large for a secret, so it cannot hold passwords.`, 'files');
  if (app.cluster === undefined) {
    const command = `orion ${file.secret === undefined ? 'setting' : 'secret'} set ${file.secret ?? file.setting}`;
    draft.todo(`Store the content of ${path} first, or let orion start do it: ${command} -f FILE`, 'files');
  }
  if (isWritable && /\.(?:db|sqlite3?)$/.test(path))
    draft.todo(`${path} has "content", so it is read-only. Keep this database in a volume instead.`, 'files');
  else if (isWritable && !isScript)
    draft.info(`${path} is read-only: to change it, edit its "content", and start the file again.`, 'files');
  return file;
}

/** Gives `member` the magic variables that `content` names. `data` has them all in the form `${NAME}`. */
function withVariables(
  content: string,
  { env }: Member,
  { project, unset }: App,
): { readonly data: string; readonly names: readonly string[] } {
  const names = new Set<string>();
  const valueOf = (name: string): string | undefined => project.model.variable(name);
  const data = content.replaceAll(magicReference, (whole, braced?: string, bare?: string) => {
    const name = braced ?? bare ?? '';
    const value = env.get(name) ?? valueOf(name) ?? unset.generated(name, valueOf);
    if (value === undefined) return whole;
    env.set(name, value);
    names.add(name);
    return `\${${name}}`;
  });
  return { data, names: [...names] };
}
