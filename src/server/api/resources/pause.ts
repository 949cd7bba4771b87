// The fault of `orion rehearse`: the leader freezes for some seconds, as under SIGSTOP.
// It blocks its own thread with a time-out, so the pause ends without a further request, signal or supervisor, and nothing is stored.
// Only the leader pauses, because only the leader knows whether all other voters are present.

import { OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { PauseResponse } from '../../../protocol/api/api.ts';
import { requireSpareVoter } from '../../../protocol/api/rehearsal.ts';
import { sendJson } from '../context.ts';
import { handleKeyless, type Handler } from '../handle.ts';
import { optionalBodyOf, parseWholeNumber } from '../request.ts';
import { memberSpec } from '../spec/cluster.ts';

export function pauseRoutes(): readonly Handler[] {
  let isPausing = false;
  return [
    handleKeyless(memberSpec.pause, async ({ context, request, reply, isLeader }, { actor, from }) => {
      const { controlPlane, bodies, log } = context;
      const fields = await bodies.fields(optionalBodyOf(request), { required: ['seconds'], optional: [] });
      const seconds = parseWholeNumber('seconds', fields.seconds, 1, limits.pauseSecondsMax);
      const cluster = controlPlane.cluster();
      if (isPausing || !isLeader()) {
        throw new OrionError(
          'NO_LEADER',
          `Only the leader can be paused, and ${cluster.self} is not the leader.`,
        );
      }
      requireSpareVoter(cluster);
      log({ seconds, actor, from }, 'pausing for a rehearsal');
      isPausing = true;
      // Send the response first.
      setImmediate(() => {
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, seconds * 1_000);
        isPausing = false;
      });
      return sendJson(reply, 202, { peer: cluster.self, seconds } satisfies PauseResponse);
    }),
  ];
}
