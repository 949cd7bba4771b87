// Checks of the ledger's volumes (../volumes/). The check `recovery` reports a ledger that stays paused or stopped.

import { type EntryOf, type History, only, seconds } from '../history.ts';

type Writer = EntryOf<'writer'>;

/** A holder always has a whole generation, no start finds fewer rows than it must, and only one process writes at a time. */
export function* volumes(history: History): Iterable<string> {
  for (const { node, found, copiedRows } of only(history, 'copy')) {
    if (found.problem !== undefined) yield `the copy on ${node} is not whole: ${found.problem}`;
    else if (found.rows < copiedRows)
      yield `the copy on ${node} has ${found.rows} rows, after one with ${copiedRows} was reported`;
  }
  const writers = only(history, 'writer');
  for (const [i, writer] of writers.entries()) {
    const { process, found } = writer;
    if (found.problem !== undefined) yield `${process} started on broken data: ${found.problem}`;
    const before = writers[i - 1];
    if (before !== undefined) yield* succession(before, writer, history);
  }
}

function* succession(
  before: Writer,
  { process, found, beginMs }: Writer,
  history: History,
): Iterable<string> {
  if (before.endMs > beginMs)
    yield `${before.process} wrote for ${seconds(before.endMs - beginMs)} after ${process} had started`;
  const failover = only(history, 'failover').find(
    ({ from, atMs }) => before.beginMs < atMs && atMs < beginMs && !process.startsWith(`${from}/`),
  );
  const due = failover?.copiedRows ?? before.rows;
  if (found.rows < due) yield `${process} found ${found.rows} rows, and lost ${due - found.rows}`;
  else if (failover === undefined && before.rows > before.found.rows && found.last !== before.process)
    yield `${process} found the rows of ${found.last} instead of those of ${before.process}`;
}
