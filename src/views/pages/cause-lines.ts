// The causes of problems as lines of the terminal UI: a sentence each, and its reason.

import { fatesOf, fateText } from '../explain/fates.ts';
import { headlineOf } from '../explain/headline.ts';
import type { Cause } from '../model/causes.ts';
import { type Line, span } from '../model/cells.ts';
import type { ViewContext } from '../model/view.ts';
import type { World } from '../model/world.ts';
import { withLocalTimes } from '../time.ts';
import { volumeNamesIn } from '../volumes/volume-names.ts';

export function causeLine(cause: Cause, { world, glyphs }: Pick<ViewContext, 'world' | 'glyphs'>): Line {
  const { ref, tone, why } = cause;
  const headline = headlineOf(cause, world);
  const isLost = ref.kind === 'Node' && world.nodes.get(ref.name)?.status.state !== 'ready';
  const reason = isLost || why === '' || why.startsWith(headline) ? '' : `: ${withLocalTimes(why)}`;
  const names = volumeNamesIn(world);
  return [span(` ${glyphs.dot} ${names.inText(headline)}`, tone), span(names.inText(reason), 'dim')];
}

/** What becomes of the apps of a machine that is down. Empty for other causes. */
export const fateLines = (cause: Cause, world: World): readonly Line[] =>
  fatesOf(cause, world)
    .filter(({ kind }) => kind !== 'running')
    .map((fate) => [span(`   ${fateText(fate)}`, fate.kind === 'manual' ? 'strong' : 'plain')]);
