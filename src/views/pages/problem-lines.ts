// Problems as lines of the terminal UI: a sentence each, and its reason.

import { fatesOf, fateText } from '../explain/fates.ts';
import type { ShownProblem } from '../explain/status-problem.ts';
import { type Line, span } from '../model/cells.ts';
import type { ViewContext } from '../model/view.ts';
import type { World } from '../model/world.ts';
import { withLocalTimes } from '../time.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';

export function problemLine(
  problem: ShownProblem,
  { world, glyphs }: Pick<ViewContext, 'world' | 'glyphs'>,
): Line {
  const names = volumeNamesIn(world);
  return [
    span(` ${glyphs.dot} ${names.inText(problem.summary)}`, problem.severity === 'critical' ? 'bad' : 'warn'),
    span(names.inText(withLocalTimes(reasonOf(problem, world))), 'dim'),
  ];
}

/** Continues the summary. */
function reasonOf({ summary, detail, cause }: ShownProblem, world: World): string {
  if (cause === undefined) return `. ${detail.replaceAll('\n', ' ')}`;
  const { ref, why } = cause;
  const isLost = ref.kind === 'Node' && world.nodes.get(ref.name)?.status.state !== 'ready';
  return isLost || why === '' || why.startsWith(summary) ? '' : `: ${why}`;
}

/** The fates of the apps of a machine that is down. Empty for other problems. */
export const fateLines = ({ cause }: ShownProblem, world: World): readonly Line[] =>
  (cause === undefined ? [] : fatesOf(cause, world))
    .filter(({ kind }) => kind !== 'running')
    .map((fate) => [span(`   ${fateText(fate)}`, fate.kind === 'manual' ? 'strong' : 'plain')]);
