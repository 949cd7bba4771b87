// Finds the line of each key in a TOML file, because the parser reports lines only for syntax errors. Handles tables, arrays of
// tables and `key = value`, which is all that cluster.toml uses.

/** Lines (from 1) by dotted path, as `peer[0].raft`; a table's own path gives the line of its header. */
export function tomlLines(text: string): ReadonlyMap<string, number> {
  const lines = new Map<string, number>();
  const tables = new Map<string, number>();
  let prefix = '';
  for (const [at, line] of text.split('\n').entries()) {
    const header = /^\s*(\[\[?)\s*([A-Za-z0-9_.-]+)\s*\]/.exec(line);
    const key = /^\s*"?([A-Za-z0-9_-]+)"?\s*=/.exec(line);
    if (header !== null) {
      // [plugin.email] belongs to the last [[plugin]].
      prefix = (header[2] ?? '').replace(/^[^.]+(?=\.)/, (outer) => {
        const count = tables.get(outer);
        return count === undefined ? outer : `${outer}[${count - 1}]`;
      });
      if (header[1] === '[[') {
        const count = tables.get(prefix) ?? 0;
        tables.set(prefix, count + 1);
        prefix = `${prefix}[${count}]`;
      }
      lines.set(prefix, at + 1);
    } else if (key !== null) {
      lines.set(prefix === '' ? `${key[1]}` : `${prefix}.${key[1]}`, at + 1);
    }
  }
  return lines;
}
