// Ends the right of a peer that a takeover has left behind to prevail as a rival (src/model/takeover-signers.ts).

import type { AwayPeer } from '../../../model/takeover.ts';
import type { Overlay } from '../overlay.ts';

/** Its entry stays, with `marks`, until it has rejoined. Returns false if there is none. */
export function dismissFormerPeer(
  { security }: Overlay,
  name: string,
  marks: Pick<AwayPeer, 'gaveWayAt' | 'isRemoved'> = {},
): boolean {
  const row = security.takeover;
  const former = row?.away.find((one) => one.name === name);
  if (row === undefined || former === undefined) return false;
  const { signer: _ended, ...rest } = former;
  security.put({ ...row, away: row.away.with(row.away.indexOf(former), { ...marks, ...rest }) });
  return true;
}
