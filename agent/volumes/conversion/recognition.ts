// Recognises the originals of conversions after a rename or a copy, or behind a link (marks.ts).

import type { Former, Recognised } from '../../../src/model/volumes/conversion-schema.ts';
import type { OriginalMarks } from '../../../src/model/volumes/status-schema.ts';
import { helperPath } from '../../../src/platform/helper-programs.ts';
import { quickTool, run } from '../../../src/platform/process/run.ts';
import { locate } from '../../paths/locate.ts';

export type MarksRequest = { readonly node: string } & (
  | { readonly action: 'mark'; readonly path: string }
  | { readonly action: 'recognise'; readonly paths: readonly string[]; readonly formers: readonly Former[] }
);

const locateMs = 3_000;

const ask = async (request: MarksRequest, signal: AbortSignal): Promise<unknown> =>
  JSON.parse(
    await run([process.execPath, helperPath('originalMarks')], {
      ...quickTool,
      signal,
      input: JSON.stringify(request),
    }),
  );

export const readMarks = async (node: string, path: string, signal: AbortSignal): Promise<OriginalMarks> =>
  (await ask({ action: 'mark', node, path }, signal)) as OriginalMarks;

/** Leaves out paths on network file systems, which are never converted. */
export async function findFormers(
  node: string,
  { paths: all, formers }: { readonly paths: readonly string[]; readonly formers: readonly Former[] },
  signal: AbortSignal,
): Promise<Recognised[]> {
  const locations = await Promise.all(all.map((path) => locate(path, { timeoutMs: locateMs })));
  const paths = all.filter((_, at) => {
    const location = locations[at];
    return location?.kind === 'found' ? !location.isOnNetwork : location?.kind === 'missing';
  });
  return (await ask({ action: 'recognise', node, paths, formers }, signal)) as Recognised[];
}
