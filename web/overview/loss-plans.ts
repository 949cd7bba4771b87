// The leader's plans for the loss of nodes. They are requested again only when their inputs change, or after a failure.

import { useEffect, useRef, useState } from 'preact/hooks';
import { absenceOf } from '../../src/views/kinds/peer.ts';
import { fetched } from '../../src/views/live/failure-text.ts';
import type { Fetched } from '../../src/views/model/response.ts';
import type { World } from '../../src/views/model/world.ts';
import { store } from '../live/store.ts';

/** Between two rounds. It grows with the duration of a round, so that a busy cluster spends little time on plans. */
const pauseMs = { min: 2_000, max: 15_000, perMs: 10 };

interface Round<T> {
  readonly plans: ReadonlyMap<string, Fetched<T>>;
  readonly wallMs: number;
}

/** Leaves out what changes in a quiet cluster: events, usage and the times of copies. */
function inputsOf({ objects, cluster, stats }: World): string {
  const versions = (['Service', 'Assignment', 'Job', 'Node', 'Volume', 'Address'] as const).map((kind) =>
    [...objects[kind].values()].reduce((sum, { metadata }) => sum + Number(metadata.resourceVersion), 0),
  );
  return JSON.stringify([
    versions,
    [...objects.Volume.values()].map(({ status }) => [
      status.copies?.map(({ node }) => node).sort(),
      status.warnings?.length,
      status.losesNothing,
    ]),
    cluster?.term,
    cluster?.peers.map((peer) => [peer.voter, absenceOf(peer) === undefined]),
    Object.keys(stats?.nodes ?? {}).length,
    store.freshness.banner(performance.now(), String) === undefined,
  ]);
}

/** Needs no timer, because a visible tab renders every second. */
export function usePlans<T>(
  keys: readonly string[],
  ask: (key: string) => Promise<T>,
): Round<T> & { readonly refresh: () => void } {
  const [round, setRound] = useState<Round<T>>({ plans: new Map(), wallMs: 0 });
  const last = useRef({ inputs: '', down: '', nextMs: 0 }).current;
  useEffect(() => {
    const startMs = performance.now();
    // The loss or return of a node ends the pause: an outdated "Yes" could cost the last copy.
    const down = [...store.world.nodes]
      .flatMap(([name, { status }]) => (status.state === 'down' ? name : []))
      .join();
    if (last.nextMs === Infinity || (startMs < last.nextMs && down === last.down)) return;
    const inputs = keys.join() + inputsOf(store.world);
    if (inputs === last.inputs) return;
    Object.assign(last, { inputs, down, nextMs: Infinity });
    const planning = keys.map(async (key) => [key, await fetched(ask(key), 'page')] as const);
    void Promise.all(planning).then((plans) => {
      const endMs = performance.now();
      last.nextMs = endMs + Math.min(pauseMs.max, pauseMs.min + (endMs - startMs) * pauseMs.perMs);
      if (plans.some(([, plan]) => 'error' in plan)) last.inputs = '';
      setRound({ plans: new Map(plans), wallMs: store.wallMs });
    });
  });
  return { ...round, refresh: () => void (last.inputs = '') };
}
