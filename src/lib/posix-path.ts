// The functions of node:path for code that also runs in browsers. They know no working directory.

/** Without `.`, needless `..` and a trailing slash. */
export function normalize(path: string): string {
  const root = path.startsWith('/') ? '/' : '';
  const parts: string[] = [];
  for (const part of partsOf(path)) {
    if (part === '..' && (root !== '' || (parts.at(-1) ?? '..') !== '..')) parts.pop();
    else if (part !== '.') parts.push(part);
  }
  return root + parts.join('/') || '.';
}

const partsOf = (path: string): readonly string[] => path.split('/').filter(Boolean);

export const join = (...paths: readonly string[]): string => normalize(paths.filter(Boolean).join('/'));

/** `directory`: absolute. */
export const resolve = (directory: string, path: string): string =>
  path.startsWith('/') ? normalize(path) : join(directory, path);

export const dirname = (file: string): string => join(file, '..');

export const basename = (path: string): string => partsOf(path).at(-1) ?? '';

/** Both are absolute and normalised. */
export function relative(from: string, to: string): string {
  const [up, down] = [partsOf(from), partsOf(to)];
  let common = 0;
  while (common < up.length && up[common] === down[common]) common += 1;
  return [...up.slice(common).fill('..'), ...down.slice(common)].join('/');
}

/** Its components, without `.`. */
export const namesOf = (path: string): readonly string[] => partsOf(path).filter((part) => part !== '.');

/** Compares paths as text. A path with `..` is within nothing. */
export function isWithin(path: string, directories: readonly string[]): boolean {
  const parts = namesOf(path);
  if (parts.includes('..')) return false;
  return directories.some((directory) => namesOf(directory).every((part, at) => part === parts[at]));
}
