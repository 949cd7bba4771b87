// Finds volumes that have fewer holders than copies.

import type { Volume } from '../../model/objects.ts';
import { policyOf } from '../../model/volumes/policy.ts';
import { type Facts, type Finding, isNodeReady } from './finding.ts';
import { builtInDelayMs } from './limits.ts';

/** On a single machine the default of one copy cannot be met. That is no news, unless the volume has had a holder. */
export function unheldVolume(
  { view }: Facts,
  { metadata: { name }, spec, status }: Volume,
): Finding | undefined {
  const { node = '', holders = [], hadHolder = false } = status;
  const { copies } = policyOf(spec);
  const isExpected = view.nodes.size > 1 || hadHolder || spec.copies !== undefined;
  const count = holders.filter((holder) => view.nodes.get(holder) !== undefined).length;
  if (view.level < 4 || !isExpected || count >= copies) return undefined;
  const about = { alert: 'volume-no-holder', subject: name };
  if (!isNodeReady(view, node)) return { kind: 'unknown', ...about };
  const state =
    count === 0 ? `no copy: its data is only on ${node}` : `only ${count} of its ${copies} copies`;
  return {
    kind: 'problem',
    ...about,
    severity: 'warning',
    summary: `Volume ${name} has ${state}. Add a node, free disk space on one, or lower \`copies\`.`,
    forMs: builtInDelayMs.volume,
  };
}
