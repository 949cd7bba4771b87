// Where symbolic links in an archive may lead.
// L1. A target is relative: `..` any number of times, at most up to the root, then names alone. Folders on the way to a link are real ones
//     (unpacking checks it), so each link ends within the root, also through other links. A `..` behind a name could leave it: that name
//     may be a link upwards.

/** What is wrong with `target` of the link at `path` (relative to the root, with /), and its remedy; undefined: nothing. */
export function linkFault(path: string, target: string): string | undefined {
  if (target.startsWith('/'))
    return `its target ${target} is absolute: make it relative, or copy what it names`;
  const parts = target.split('/').filter((part) => part !== '' && part !== '.');
  const firstName = parts.findIndex((part) => part !== '..');
  const ups = firstName === -1 ? parts.length : firstName;
  if (ups > path.split('/').length - 1)
    return `its target ${target} is outside the folder: copy what it names`;
  return parts.includes('..', ups)
    ? `its target ${target} has .. behind a name: write it without`
    : undefined;
}
