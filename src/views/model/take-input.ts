// Applies the inputs of the feed to the state that the terminal UI and the dashboard have in common.

import type { Freshness } from './freshness.ts';
import type { Input, Now } from './messages.ts';
import { type Outcome, say } from './outcome.ts';
import { rebalanceEnd } from './rebalance-progress.ts';
import type { World } from './world.ts';

interface Live {
  readonly world: World;
  readonly freshness: Freshness;
  readonly now: Now;
}

/** The UI carries out the returned outcome. */
export function takeInput(input: Input, { world, freshness, now }: Live): Outcome | undefined {
  const { plans, usage } = world;
  switch (input.kind) {
    case 'reset':
      world.reset(input.items, Number(input.resourceVersion));
      break;
    case 'changes':
      world.apply(input.changes, Number(input.resourceVersion));
      return rebalanceEnd(input.changes);
    case 'peer':
      freshness.onPeer(input.event, now.monotonicMs);
      break;
    case 'stats':
      world.measure(input.stats);
      freshness.onStats(input.stats, now.monotonicMs);
      break;
    case 'view':
      world.cluster = input.cluster;
      freshness.onView(input.cluster);
      break;
    case 'live':
      world.refreshLiveStatus(input.items, now.wallMs);
      break;
    case 'restrictions':
      world.restrict(input.response);
      break;
    case 'summaries':
      world.summaries = input.response;
      break;
    case 'usage.now':
      usage.now = input.response;
      break;
    case 'usage.service':
      usage.service = input;
      break;
    case 'usage.node':
      usage.node = input;
      break;
    case 'loss':
      plans.losses.set(input.node, input.response);
      break;
    case 'written':
      return say(`${input.write.what}: ${input.outcome}`, 'good');
    case 'failed':
      return say(`${input.what}: ${input.error}`, 'bad');
    default: // Each UI handles keys, logs and revisions itself.
  }
  return undefined;
}
