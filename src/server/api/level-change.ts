// Keeps writes from meeting the moment in which a new cluster leaves feature level 1.
//
// Level 1 stores no capabilities of agents. They arrive when each agent registers again (G5 of dispatcher.ts), and until then apply and
// the controllers take it for one of the first release. Why not tell them apart there: every check of a capability would need a third case.
//
// L1. A write waits a moment while the level is about to rise, or an agent has yet to register again.
// L2. If an agent takes longer, the write goes on, but gets BUSY in place of a conflict. The client then retries.

import type { FastifyInstance } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { OrionError } from '../../lib/errors.ts';
import type { CommandBody, Origin } from '../../model/command.ts';
import { firstLevel, holdsLevel, upgradeName } from '../../model/level.ts';
import type { Node } from '../../model/objects.ts';
import type { ControlPlane } from '../peer/control-plane.ts';
import type { View } from '../state/view.ts';
import type { ApiContext } from './context.ts';
import { apiLimits } from './limits.ts';

/** An agent of the first release has an empty list once it has registered again. */
export const isUnreported = ({ level }: Pick<View, 'level'>, { status }: Node): boolean =>
  level > firstLevel && status.capabilities === undefined && status.state !== 'down';

export const unreportedError = ({ metadata }: Node): OrionError =>
  new OrionError('BUSY', `The agent of ${metadata.name} has not reported its version yet.`);

function findUnreported(view: View): Node | undefined {
  for (const node of view.nodes.values()) if (isUnreported(view, node)) return node;
  return undefined;
}

function isChanging(controlPlane: ControlPlane): boolean {
  const { view } = controlPlane;
  if (view.level > firstLevel) return findUnreported(view) !== undefined;
  if (holdsLevel(view.table('upgrade').get(upgradeName))) return false;
  const { peers } = controlPlane.cluster();
  return peers.length > 0 && peers.every(({ level }) => (level ?? firstLevel) > firstLevel);
}

/** L1. The body is read afterwards, so the wait takes nothing from the time for the commit. */
export function holdWrites(app: FastifyInstance, controlPlane: ControlPlane, clock: Clock): void {
  app.addHook('onRequest', ({ method }, _reply, done) => {
    if (method === 'GET' || method === 'HEAD') return done();
    const untilMs = clock.monotonicMs() + apiLimits.levelWaitMs;
    const check = (): void => {
      if (isChanging(controlPlane) && clock.monotonicMs() < untilMs)
        clock.after(apiLimits.levelPollMs, check);
      else done();
    };
    check();
  });
}

/** L2. Throws BUSY. A dry run finds the conflict, because the log would repeat a refusal to each retry. */
export async function assertReported(
  { controlPlane, unredactedView: view }: ApiContext,
  body: CommandBody,
  { operation, role }: Origin,
): Promise<void> {
  const node = findUnreported(view);
  if (node === undefined) return;
  const { result } = await controlPlane.dryRun(body, undefined, role);
  const isConflict = result.kind === 'refused' && result.code === 'CONFLICT';
  if (isConflict && view.operation(operation) === undefined) throw unreportedError(node);
}
