// Checks that every watcher heard each change after its start once, in order, and as all others did.
// A change exists if a client got its acknowledgement, or if any watcher heard it. So an invented change shows as missing elsewhere.

import { groupBy, type History, isOk, only } from '../history.ts';

/** Acknowledged writes as `key=value`, by version. */
export function acknowledgedWrites(history: History): Map<number, string> {
  const writes = new Map<number, string>();
  for (const entry of only(history, 'register', 'add', 'repeat').filter(isOk)) {
    const put = entry.kind === 'register' ? entry.call : entry;
    if (put === undefined || !('version' in put) || put.version === undefined) continue;
    writes.set(put.version, `${entry.key}=${'value' in put ? put.value : entry.key}`);
  }
  return writes;
}

export function* watches(history: History): Iterable<string> {
  const written = acknowledgedWrites(history);
  const heard = groupBy(only(history, 'change'), ({ version }) => version);
  for (const [version, [first, ...others]] of heard) {
    const other = others.find(({ digest }) => digest !== first.digest);
    if (other !== undefined)
      yield `${first.watcher} and ${other.watcher} received different changes as version ${version}`;
    const expected = written.get(version) ?? first.writes;
    if (first.writes !== expected)
      yield `version ${version} wrote ${expected}, and ${first.watcher} received ${first.writes}`;
  }
  const versions = [...new Set([...written.keys(), ...heard.keys()])];
  for (const [watcher, events] of groupBy(only(history, 'bookmark', 'change'), (event) => event.watcher)) {
    let position = -1;
    for (const { kind, version } of events) {
      if (version < position || (version === position && kind === 'change'))
        yield `${watcher} received ${kind} ${version} after ${position}`;
      position = Math.max(position, version);
    }
    const own = new Set(only(events, 'change').map(({ version }) => version));
    const missed = versions.filter(
      (version) => version > events[0].version && version <= position && !own.has(version),
    );
    if (missed.length > 0) yield `${watcher} missed ${missed.length} changes, such as version ${missed[0]}`;
  }
}
