// The values of variables that come from elsewhere: which parts are passwords, and how they stay plain text in a manifest.

const secretName =
  /(?:PASS(?:WORD|WD|PHRASE)?|_PWD?|SECRETS?|TOKEN|KEY(?:_?BASE)?|SALT|CREDENTIALS?)(?:_?HASH|_?\d+)?$|^PASSWORD_|SECRET_KEY/i;
/** Flags and the paths of files. */
const harmlessValue = /^(?:true|false|yes|no|on|off|[01]|\/[\w./-]*[./][\w-]+)?$/i;
/** In `scheme://user:password@host`, `user:password@tcp(host)` and `password=…`. */
const embedded =
  /(?<=:\/\/[^\s:/@]*:)[^\s/]+(?=@)|(?<=^[\w.-]+:)\S+(?=@tcp\()|(?<=(?:password|passwd|pwd)=)[^\s;&'"]+/gi;

/** Escapes what a manifest would take for a reference. */
export const literal = (text: string): string =>
  text.replaceAll(/\$\{(?:settings|secrets)\./g, (start) => `$${start}`);

/** Alternately plain text and a password. */
export function passwordParts(name: string, value: string): readonly string[] {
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

export const passwordsOf = (name: string, value: string): readonly string[] =>
  passwordParts(name, value).filter((_, at) => at % 2 === 1);

export const holdsPassword = (name: string, value: string): boolean => passwordParts(name, value).length > 1;

/** The names of those variables that hold a password. */
export const passwordsIn = (variables: Readonly<Record<string, string>>): readonly string[] =>
  Object.entries(variables).flatMap(([name, value]) => (holdsPassword(name, value) ? [name] : []));

/** What the secret for the part `at` of `passwordParts` is named after. */
export const passwordTitle = (program: string, variable: string, at: number): string =>
  `${program} ${variable}${at > 1 ? ` ${(at + 1) / 2}` : ''}`;

/** `cluster`: undefined for `orion import`. */
export function plainPasswordsNote(names: readonly string[], cluster: object | undefined): string {
  const hint =
    cluster === undefined
      ? 'In a secure cluster, orion start stores them as secrets; or use orion secret set and ${secrets.NAME}.'
      : 'Only a secure cluster keeps secrets: orion cluster lock';
  return `Passwords in plain text: ${names.join(', ')}. ${hint}`;
}

/** Whether the text of a file has a private key, or a line such as `password: …` or `TOKEN=…`. */
export const showsPassword = (text: string): boolean =>
  text.includes('PRIVATE KEY-----') ||
  text.split('\n').some((line) => {
    const [, name = '', value = ''] = /^\W*(?:export )?(\w[\w.-]*)["']?\s*[:=]\s*(.*)/.exec(line) ?? [];
    return holdsPassword(name, value) || holdsPassword('', line);
  });
