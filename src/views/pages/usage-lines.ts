// The last 15 minutes of a service, a replica or a node, as lines of its description.

import type { Assignment, Node } from '../../model/objects.ts';
import { type Line, span } from '../model/cells.ts';
import { combined, graphOf, newestOf, peakOf, type Series } from '../model/graph.ts';
import type { ViewContext } from '../model/view.ts';
import { duration } from '../model/wording.ts';
import { bytesOf, coresOf } from '../text.ts';

type Context = Pick<ViewContext, 'world' | 'glyphs' | 'width'>;

interface ReplicaSeries {
  readonly cpu: Series;
  readonly memory: Series;
  readonly eventLoopLagMs?: Series;
}

const graphMax = 45;
/** Cells next to the graph: the title, and `49.5Mi, peak 120.5Mi`. */
const besideGraph = 36;

/** All its replicas together. */
export const serviceUsageLines = (name: string, context: Context): readonly Line[] =>
  replicaLines(context.world.usage.ofService(name)?.replicas ?? [], context);

export function assignmentUsageLines({ metadata, spec }: Assignment, context: Context): readonly Line[] {
  const replicas = context.world.usage.ofService(spec.service)?.replicas ?? [];
  const own = replicas.filter(({ assignment }) => assignment === metadata.name);
  return replicaLines(own, context);
}

const sum = (a: number, b: number): number => a + b;

function replicaLines(replicas: readonly ReplicaSeries[], context: Context): readonly Line[] {
  const cpu = replicas.map((one) => one.cpu);
  const memory = replicas.map((one) => one.memory);
  const lag = replicas.flatMap(({ eventLoopLagMs }) =>
    eventLoopLagMs === undefined ? [] : [eventLoopLagMs],
  );
  return [
    ...graphLine('CPU', combined(cpu, sum), { text: coresOf }, context),
    ...graphLine('Mem', combined(memory, sum), { text: bytesOf }, context),
    ...graphLine('Lag', combined(lag, Math.max), { text: duration }, context),
  ];
}

export function nodeUsageLines({ metadata, status }: Node, context: Context): readonly Line[] {
  const history = context.world.usage.ofNode(metadata.name);
  if (history === undefined) return [];
  const { cpu, memory } = status.capacity;
  return [
    ...graphLine('CPU', history.cpu, { text: coresOf, top: cpu }, context),
    ...graphLine('Mem', history.memory, { text: bytesOf, top: memory }, context),
    ...graphLine('Disk', history.disk, { text: bytesOf }, context),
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
