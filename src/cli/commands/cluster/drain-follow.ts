// Follows the drain of a node, and reports what remains and what blocks it.

import { OrionError } from '../../../lib/errors.ts';
import { blockedReason, drainedType, partsOfDrain } from '../../../model/scheduling/node.ts';
import { isWitness } from '../../../model/scheduling/witness.ts';
import { observe, type ObjectSource } from '../inspect/observe.ts';
import type { LeavingVolumes } from './drain-volumes.ts';

/** `cancelled`: the node was uncordoned; `stopped`: the signal aborted. */
type DrainEnd = 'drained' | 'blocked' | 'cancelled' | 'stopped';

/** An obstacle may be brief, such as a node that reconnects, or one that a user has just removed. */
const blockedMs = 5_000;

/** The longest delay of a timer. */
const timerMsMax = 2 ** 31 - 1;

interface Following {
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
  /** For the count of what is left, unless it comes with new obstacles. Default: `say`. */
  readonly progress?: (text: string) => void;
  readonly volumes?: Pick<LeavingVolumes, 'refresh' | 'close'>;
  /** How long the drain must be blocked. */
  readonly patienceMs?: number;
}

/**
 * Reports each change in the drain of `name` once. Before its deadline, no drain counts as blocked. Throws NOT_FOUND if the node
 * is deleted, and client errors.
 */
export async function followDrain(
  client: ObjectSource,
  name: string,
  { signal, say, progress = say, volumes, patienceMs = blockedMs }: Following,
): Promise<DrainEnd> {
  const blocked = new AbortController();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let reported = '';
  let obstacles = '';
  let watched = '';
  try {
    for await (const objects of observe(client, ['Node'], {
      signal: AbortSignal.any([signal, blocked.signal]),
      say,
    })) {
      const node = objects.get('Node', name);
      if (node === undefined) throw new OrionError('NOT_FOUND', `node/${name} is gone`);
      if (node.spec.drain === undefined) return isWitness(node) ? 'drained' : 'cancelled';
      const drained = node.status.conditions.find(({ type }) => type === drainedType);
      if (drained === undefined) continue;
      if (drained.message !== reported) {
        await volumes?.refresh(); // A volume's arrival is shown before the count that it has changed.
        const [count = '', ...parts] = partsOfDrain(drained.message);
        const before = obstacles;
        obstacles = parts.map((part) => `\n  ${part}`).join('');
        if (drained.status === 'True') volumes?.close();
        if (drained.status === 'True' || (obstacles !== '' && obstacles !== before)) say(count + obstacles);
        else progress(count);
      }
      reported = drained.message;
      if (drained.status === 'True') return 'drained';
      const { deadline } = node.spec.drain;
      if (watched === `${reported} ${deadline}`) continue;
      watched = `${reported} ${deadline}`;
      clearTimeout(timer);
      const leftMs = deadline === undefined ? 0 : Math.max(0, Date.parse(deadline) - Date.now());
      if (drained.reason === blockedReason)
        timer = setTimeout(() => blocked.abort(), Math.min(leftMs + patienceMs, timerMsMax));
    }
  } finally {
    clearTimeout(timer);
  }
  return blocked.signal.aborted ? 'blocked' : 'stopped';
}
