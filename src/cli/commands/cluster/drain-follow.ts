// Follows the drain of a node, and reports what remains and what blocks it.

import { OrionError } from '../../../lib/errors.ts';
import { drainedType, partsOfDrain } from '../../../model/scheduling/node.ts';
import { observe, type ObjectSource } from '../inspect/observe.ts';
import type { LeavingVolumes } from './drain-volumes.ts';

/** `cancelled`: the node was uncordoned; `stopped`: the signal aborted. */
type DrainEnd = 'drained' | 'cancelled' | 'stopped';

interface Following {
  readonly signal: AbortSignal;
  readonly say: (text: string) => void;
  readonly volumes?: Pick<LeavingVolumes, 'refresh'>;
}

/**
 * Reports each change in the drain of `name` once. Throws NOT_FOUND if the node is deleted, and client
 * errors.
 */
export async function followDrain(
  client: ObjectSource,
  name: string,
  { signal, say, volumes }: Following,
): Promise<DrainEnd> {
  let reported = '';
  for await (const objects of observe(client, ['Node'], { signal, say })) {
    const node = objects.get('Node', name);
    if (node === undefined) throw new OrionError('NOT_FOUND', `node/${name} is gone`);
    if (node.spec.drain === undefined) return 'cancelled';
    const drained = node.status.conditions.find(({ type }) => type === drainedType);
    if (drained === undefined) continue;
    if (drained.message !== reported) {
      await volumes?.refresh(); // A volume's arrival is shown before the count that it has changed.
      say(partsOfDrain(drained.message).join('\n  '));
    }
    reported = drained.message;
    if (drained.status === 'True') return 'drained';
  }
  return 'stopped';
}
