// Writes `env`. `orion start` moves the passwords in it to secrets, if the cluster keeps secrets. Otherwise a comment
// names them. Either way, the container gets the same values.

import { shellNames } from '../../../model/manifest/rules.ts';
import { literal, passwordParts, passwordTitle, plainPasswordsNote } from '../../variable-values.ts';
import type { App, Member } from './app.ts';
import { extractCommandPasswords } from './command-passwords.ts';
import { isFromElsewhere } from './environment.ts';

export function setEnvironment(member: Member, app: App): void {
  const { title, draft, env } = member;
  const { cluster, unset, stored, valueNames, running } = app;
  const readable = new Set<string>();
  const marked = new Set([
    ...(member.service.get('x-orion')?.get('secretVariables')?.texts() ?? []),
    ...(cluster?.isSecure === true ? extractCommandPasswords(member) : []),
  ]);
  const entries = [...env].map(([name, value]) => {
    const split = marked.has(name) && value !== '' ? ['', value, ''] : passwordParts(name, value);
    const parts = split.map((part, at) => {
      const resolved = unset.withReferences(literal(part), app);
      if (at % 2 === 0 || resolved !== literal(part)) return resolved;
      if (cluster?.isSecure !== true || shellNames.test(name)) {
        readable.add(name);
        return resolved;
      }
      let secret = valueNames.of(passwordTitle(title, name, at));
      while (unset.isInFile(secret)) secret = valueNames.of(secret);
      stored.set(secret, { kind: 'secret', name: secret, data: part });
      return `\${secrets.${secret}}`;
    });
    return [name, parts.join('')] as const;
  });
  const own = Object.fromEntries(entries);
  const all = {
    ...own,
    ...(running.has(draft) && running.keptVariables(draft, own, isFromElsewhere(member, app))),
  };
  if (Object.keys(all).length > 0) draft.set('env', all);
  if (readable.size > 0) draft.say(plainPasswordsNote([...readable], cluster), 'env');
}
