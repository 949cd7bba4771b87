// Patterns of branch names.

/** `*` matches any text, also with slashes, as in `git branch --list`. A regular expression could take exponential time. */
export function matchesGlob(glob: string, branch: string): boolean {
  const [first = '', ...rest] = glob.split('*');
  const last = rest.pop();
  if (last === undefined) return branch === first;
  let end = first.length;
  for (const part of rest) {
    const at = branch.indexOf(part, end);
    if (at === -1) return false;
    end = at + part.length;
  }
  return branch.startsWith(first) && branch.slice(end).endsWith(last);
}
