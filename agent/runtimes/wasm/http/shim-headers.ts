// The shim keeps headers in objects, where a repeated name overwrites the earlier one.

/** Joins repeated headers. Cookies cannot be joined, so each gets its own capitalization of the name. */
export function withUniqueNames(headers: readonly (readonly [string, string])[]): Map<string, string> {
  const unique = new Map<string, string>();
  for (const [index, [given, value]] of headers.entries()) {
    const lowercase = given.toLowerCase();
    const name = lowercase === 'set-cookie' ? capitalized(lowercase, index) : lowercase;
    const earlier = unique.get(name);
    unique.set(name, earlier === undefined ? value : `${earlier}, ${value}`);
  }
  return unique;
}

/** The bits of `index` select the capital letters. */
function capitalized(name: string, index: number): string {
  let bit = 0;
  return name.replaceAll(/[a-z]/g, (letter) => ((index >> bit++) & 1 ? letter.toUpperCase() : letter));
}
