// What happened to services and nodes during a fault. The history of changes is read afterwards, so no brief effect is missed.

import type { OrionClient } from '../../../../client/index.ts';
import type { OrionObject } from '../../../../model/objects.ts';

const historyMs = 15_000;
const incomplete = 'the changes could not be read completely; see "orion events"';

const keyOf = ({ kind, metadata }: OrionObject): string => `${kind}/${metadata.name}`;

/** Notes the present state. The returned function lists the effects up to the write of a setting with the version `until`. */
export async function trackEffects(client: OrionClient): Promise<(until: string) => Promise<string[]>> {
  const nodes = await client.listAll('nodes');
  const at = nodes.resourceVersion;
  const assignments = await client.listAll('assignments', { at });
  const known = new Map<string, OrionObject>(
    [...nodes.items, ...assignments.items].map((object) => [keyOf(object), object]),
  );

  return async (until) => {
    const effects = new Set<string>();
    const signal = AbortSignal.timeout(historyMs);
    for await (const update of client.watch({ kinds: ['Node', 'Assignment', 'Setting'], from: at, signal })) {
      if (update.type === 'RESET') break;
      if (update.type !== 'CHANGE') continue;
      for (const { object } of update.changes) {
        const effect = effectOf(known.get(keyOf(object)), object);
        if (effect !== undefined) effects.add(effect);
        known.set(keyOf(object), object);
      }
      if (Number(update.resourceVersion) >= Number(until)) return [...effects];
    }
    return [...effects, incomplete];
  };
}

function effectOf(before: OrionObject | undefined, after: OrionObject): string | undefined {
  if (before?.kind === 'Node' && after.kind === 'Node') {
    const { state } = after.status;
    return state === before.status.state || state === 'ready'
      ? undefined
      : `node ${after.metadata.name} became ${state}`;
  }
  if (before?.kind !== 'Assignment' || after.kind !== 'Assignment') return undefined;
  const { spec, status } = after;
  if (spec.service.startsWith('job/') && status.state !== 'lost') return undefined; // jobs end by themselves
  const replica = `replica ${spec.index} of ${spec.service} on ${spec.node}`;
  if (status.restarts > before.status.restarts) return `${replica} restarted`;
  if (before.status.state !== 'running') return undefined;
  if (status.state !== 'running') return `${replica} stopped running (${status.state})`;
  return before.status.ready !== false && status.ready === false ? `${replica} was not ready` : undefined;
}
