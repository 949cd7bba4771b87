// Writes `env`. `orion start` moves the passwords in it to secrets, if the cluster keeps secrets. Otherwise a comment
// names them. Either way, the container gets the same values.

import { shellNames } from '../../../../../model/manifest/rules.ts';
import type { App, Member } from './app.ts';

const secretName =
  /(?:PASS(?:WORD|WD|PHRASE)?|_PWD?|SECRETS?|TOKEN|KEY(?:_?BASE)?|SALT|CREDENTIALS?)(?:_?HASH|_?\d+)?$|^PASSWORD_|SECRET_KEY/i;
/** Flags and the paths of files. */
const harmlessValue = /^(?:true|false|yes|no|on|off|[01]|\/[\w./-]*[./][\w-]+)?$/i;
/** In `scheme://user:password@host`, `user:password@tcp(host)` and `password=…`. */
const embedded =
  /(?<=:\/\/[^\s:/@]*:)[^\s/]+(?=@)|(?<=^[\w.-]+:)\S+(?=@tcp\()|(?<=(?:password|passwd|pwd)=)[^\s;&'"]+/gi;

/** Escapes what a manifest would take for a reference. */
const literal = (text: string): string =>
  text.replaceAll(/\$\{(?:settings|secrets)\./g, (start) => `$${start}`);

/** Alternately plain text and a password. */
function partsOf(name: string, value: string): readonly string[] {
  const password = value.trimEnd();
  if (
    secretName.test(name) &&
    !/(?:_FILE|PUB(?:LIC)?_?KEY)$|^FILE__/i.test(name) &&
    !harmlessValue.test(password)
  ) {
    return ['', password, value.slice(password.length)];
  }
  return value.split(new RegExp(`(${embedded.source})`, 'i'));
}

export function setEnvironment(member: Member, app: App): void {
  const { title, draft, env } = member;
  const { cluster, unset, stored, valueNames } = app;
  const readable = new Set<string>();
  const passwords: string[] = [];
  const entries = [...env].map(([name, value]) => {
    const parts = partsOf(name, value).map((part, at) => {
      const resolved = unset.withReferences(literal(part), app);
      if (at % 2 === 0 || resolved !== literal(part)) return resolved;
      if (cluster?.isSecure !== true || shellNames.test(name)) {
        readable.add(name);
        return resolved;
      }
      const secret = valueNames.of(`${title} ${name}${at > 1 ? ` ${(at + 1) / 2}` : ''}`);
      stored.set(secret, { kind: 'secret', name: secret, data: part });
      passwords.push(part);
      return `\${secrets.${secret}}`;
    });
    return [name, parts.join('')] as const;
  });
  if (entries.length > 0) draft.set('env', Object.fromEntries(entries));
  if (readable.size > 0) {
    const hint =
      cluster === undefined
        ? 'In a secure cluster, orion start stores them as secrets; or use orion secret set and ${secrets.NAME}.'
        : 'Only a secure cluster keeps secrets: orion cluster lock';
    draft.say(`Passwords in plain text: ${[...readable].join(', ')}. ${hint}`, 'env');
  }
  const words = JSON.stringify([draft.get('command'), draft.get('args'), draft.get('health')]);
  if (passwords.some((password) => words.includes(JSON.stringify(password).slice(1, -1)))) {
    draft.say(
      'Its command or health check contains the text of a password. Only variables and files can be secrets.',
    );
  }
}
