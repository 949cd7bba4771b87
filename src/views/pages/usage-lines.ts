// The last 15 minutes of a service, a replica or a node, as lines of its description.

import type { Assignment, Node } from '../../model/objects.ts';
import { type Line, span } from '../model/cells.ts';
import { graphOf, newestOf, peakOf, type Series, seriesOf } from '../model/graph.ts';
import type { ViewContext } from '../model/view.ts';
import { duration } from '../model/wording.ts';
import { formatBytes, coresOf } from '../text.ts';

type Context = Pick<ViewContext, 'world' | 'glyphs' | 'width'>;

const graphMax = 45;
/** Cells next to the graph: the title, and `49.5Mi, peak 120.5Mi`. */
const besideGraph = 36;

export const assignmentUsageLines = ({ metadata, spec }: Assignment, context: Context): readonly Line[] =>
  serviceUsageLines(spec.service, context, metadata.name);

/** All its replicas together, or only `assignment`. */
export function serviceUsageLines(name: string, context: Context, assignment?: string): readonly Line[] {
  const usage = context.world.usage.ofService(name);
  if (usage === undefined) return [];
  const { cpu, memory, eventLoopLagMs } = seriesOf(usage, assignment);
  return [
    ...graphLine('CPU', cpu, { text: coresOf }, context),
    ...graphLine('Mem', memory, { text: formatBytes }, context),
    ...graphLine('Lag', eventLoopLagMs, { text: duration }, context),
  ];
}

export function nodeUsageLines({ metadata, status }: Node, context: Context): readonly Line[] {
  const history = context.world.usage.ofNode(metadata.name);
  if (history === undefined) return [];
  const { cpu, memory } = status.capacity;
  return [
    ...graphLine('CPU', history.cpu, { text: coresOf, top: cpu }, context),
    ...graphLine('Mem', history.memory, { text: formatBytes, top: memory }, context),
    ...graphLine('Disk', history.disk, { text: formatBytes }, context),
  ];
}

/** Empty without samples. `top` is the capacity; default: the peak. */
function graphLine(
  title: string,
  series: Series,
  { text, top }: { readonly text: (value: number) => string; readonly top?: number },
  { glyphs, width }: Context,
): readonly Line[] {
  const newest = newestOf(series);
  if (newest === undefined) return [];
  const peak = peakOf(series);
  const cells = Math.max(10, Math.min(graphMax, width - besideGraph));
  return [
    [
      span(` ${`${title} 15 min`.padEnd(12)} `, 'title'),
      span(graphOf(glyphs, series, { width: cells, top: top ?? peak }), 'good'),
      span(` ${text(newest)}`),
      span(`, peak ${text(peak)}`, 'dim'),
    ],
  ];
}
