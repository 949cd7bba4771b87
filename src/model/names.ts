// The syntax of names. It is not part of the schemas, so that the terminal UI can check names at start without loading them.

/** DNS label (RFC 1123): lower case letters, digits and `-`, 1 to 63 characters, no `-` at either end. */
export const namePattern = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
export const nameRule = 'a name is a DNS label: a-z, 0-9 and -, 1 to 63 characters';

/** `My Café_2` becomes `my-cafe-2`. */
export function nameFrom(title: string): string {
  const name = title
    .normalize('NFKD')
    .replaceAll(/\p{M}/gu, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 63)
    .replaceAll(/^-|-$/g, '');
  return name === '' ? 'my-app' : name;
}

/** `usual`, or else that with the lowest number from 2 that is not taken. */
export function freeName(usual: string, taken: readonly string[]): string {
  let name = usual;
  for (let number = 2; taken.includes(name); number += 1) name = `${usual}-${number}`;
  return name;
}
