// The passwords that Compose's variables have put into a command or a health check, as in `--requirepass ${PASSWORD}`.
// Each becomes a variable of the container, which passwords.ts stores as a secret, and the agent puts it back in its place.

import { passwordsOf } from '../../variable-values.ts';
import type { Field } from '../load/field.ts';
import { addToOption, type Member } from './app.ts';

/** Call it after the command and the check have been set. Returns the names of the new variables. */
export function extractCommandPasswords(member: Member): readonly string[] {
  const { service, draft, env } = member;
  const fields = [service.get('entrypoint'), service.get('command'), service.get('healthcheck')?.get('test')];
  const names = new Map(
    fields.flatMap(passwordsIn).map(({ name, password }) => [password, `SECRET_${name}`]),
  );
  if (names.size === 0) return [];
  const longestFirst = [...names.keys()].toSorted((a, b) => b.length - a.length);
  const escaped = longestFirst.map((text) => text.replaceAll(/\W/g, '\\$&'));
  // Not within a word, except after an option such as `-p`: the password `redis` is no part of `redis-server`.
  const pattern = new RegExp(`(?<=^|\\W|(?:^|\\s)-[a-z])(?:${escaped.join('|')})(?![\\w-])`, 'g');
  const added = new Set<string>();
  const replaced = (words: unknown): readonly string[] | undefined =>
    (words as readonly string[] | undefined)?.map((word) =>
      word.replaceAll(pattern, (password) => {
        let name = names.get(password) ?? '';
        while (env.has(name) && env.get(name) !== password) name += '_';
        env.set(name, password);
        added.add(name);
        return `\${${name}}`;
      }),
    );
  for (const key of ['command', 'args']) draft.set(key, replaced(draft.get(key)));
  const health = draft.get('health') as { readonly ready: { readonly command: unknown } } | undefined;
  if (health !== undefined)
    draft.set('health', { ...health, ready: { ...health.ready, command: replaced(health.ready.command) } });
  addToOption(member, 'substitute', [...added]);
  return [...added];
}

function passwordsIn(field: Field | undefined): readonly { name: string; password: string }[] {
  const texts = Array.isArray(field?.content) ? field.content : field === undefined ? [] : [field];
  return texts.flatMap(({ place: { used = [], origin } }) =>
    used.flatMap((name) =>
      passwordsOf(name, origin.variables.get(name) ?? '')
        // A variable that refers to a secret has a placeholder as its value (coolify.ts).
        .filter((password) => password !== '' && !password.includes('${SERVICE_'))
        .map((password) => ({ name, password })),
    ),
  );
}
