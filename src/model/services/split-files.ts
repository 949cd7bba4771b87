// Models that are split into several GGUF files. llama.cpp gets the path of the first part, and derives the others from its name.

export interface ListedFile {
  readonly name: string;
  readonly url?: string | undefined;
}

/** Both admit fewer than 1,000 parts, which bounds the search for them. */
const firstPart = /-00001-of-(00\d{3})\.gguf$/;
const secondName = /-00002-of-(00\d{3})$/;

/** Such as `-00002-of-00003`. `index` counts from 0. */
export const partSuffix = (index: number, count: number): string =>
  `-${String(index + 1).padStart(5, '0')}-of-${String(count).padStart(5, '0')}`;

/** The name of the file with another part of the file `first`. */
export const partName = (first: string, index: number, count: number): string =>
  first.replace(/-00001-of-\d{5}$/, '') + partSuffix(index, count);

/** The paths of all parts, if `path` is that of a first one. Otherwise none. */
export function partPaths(path: string): readonly string[] {
  const count = Number(firstPart.exec(path)?.[1] ?? 0);
  if (count < 2) return [];
  return Array.from({ length: count }, (_, at) => path.replace(firstPart, `${partSuffix(at, count)}.gguf`));
}

const pathOf = ({ url = '' }: ListedFile): string => url.replace(/[?#].*/, '');
const baseName = (path: string): string => path.slice(path.lastIndexOf('/'));

/**
 * All parts in their order if `first` begins a split model, otherwise none. A part is recognized by its name (`partName`) or its
 * URL, and is undefined if `files` lacks it.
 */
export function partsOf<T extends ListedFile>(first: T, files: readonly T[]): readonly (T | undefined)[] {
  const paths = partPaths(pathOf(first));
  const countIn = ({ name }: T): number => Number(secondName.exec(name)?.[1] ?? 0);
  const second = files.find((file) => file.name === partName(first.name, 1, countIn(file)));
  const count = second === undefined ? paths.length : countIn(second);
  return Array.from({ length: count }, (_, at) => {
    if (at === 0) return first;
    const path = paths[at];
    const byName = files.find(({ name }) => name === partName(first.name, at, count));
    if (byName !== undefined || path === undefined) return byName;
    return (
      files.find((file) => pathOf(file) === path) ??
      files.find((file) => baseName(pathOf(file)) === baseName(path))
    );
  });
}
