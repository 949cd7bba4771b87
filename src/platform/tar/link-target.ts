// Validates the targets of symbolic links in an archive.
// L1. A target is relative: any number of `..`, at most up to the root, followed only by names. A link's parents are real
//     directories (entry-filter.ts, F2), so every link resolves within the root, even through other links. A `..` after a name
//     could escape, because that name may be a link upwards.

/** The problem with `target` of the link at `path` (relative to the root), with a hint; undefined if it is valid. */
export function linkFault(path: string, target: string): string | undefined {
  if (target.startsWith('/'))
    return `its target ${target} is absolute: make it relative, or copy what it names`;
  const parts = target.split('/').filter((part) => part !== '' && part !== '.');
  const firstName = parts.findIndex((part) => part !== '..');
  const ups = firstName === -1 ? parts.length : firstName;
  if (ups > path.split('/').length - 1)
    return `its target ${target} is outside the directory: copy the target instead`;
  return parts.includes('..', ups) ? `its target ${target} has .. after a name: remove it` : undefined;
}
