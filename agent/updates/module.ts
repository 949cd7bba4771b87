// Serves the leader's calls about updates. Their code is loaded with the first one.

import { messageOf } from '../../src/lib/errors.ts';
import type { BodyOf, ResultOf } from '../../src/protocol/agent/declare.ts';
import {
  checkRegistry,
  draftForUpdate,
  keepForUpdate,
  tryRunning,
  tryUpdate,
  updateMessageCharsMax,
  verifyCopy,
  verifyCopyMs,
} from '../../src/protocol/agent/updates.ts';
import { within } from '../deadline.ts';
import type { AgentModule } from '../module.ts';
import type { Sources } from '../sources/sources.ts';
import type { RolloutKeeper } from '../volumes/history/rollouts.ts';
import type { VolumeReconciler } from '../volumes/orders/reconciler.ts';

interface Needs {
  readonly reconciler: VolumeReconciler;
  readonly keeper: RolloutKeeper;
  readonly sources: Sources;
}

const describeError = (error: unknown): string => messageOf(error).slice(0, updateMessageCharsMax);

export const updateModule: AgentModule<Needs> = (host, { reconciler, keeper, sources }) => {
  const { serve, directory, runtimes, masking, clock } = host;

  serve(checkRegistry, async (request, signal) => {
    const { askRegistry } = await import('./check.ts');
    return askRegistry({ directory, engine: runtimes.container.engine }, request, signal).then(
      (found) => ({ found }),
      (error: unknown) => ({ error: describeError(error) }),
    );
  });

  const attempt = async (
    purpose: 'update' | 'rehearsal',
    request: BodyOf<typeof tryUpdate>,
    session: AbortSignal,
  ): Promise<ResultOf<typeof tryRunning>> => {
    const { tryImages } = await import('./trial.ts');
    const parts = { directory, runtimes, masking, clock, sources, host: reconciler };
    return within(session, tryUpdate.timeoutMs, 'it took too long', (signal) =>
      tryImages(parts, { ...request, purpose }, signal),
    ).then(
      (result) => {
        if (result instanceof Error) return { failure: describeError(result) };
        return purpose === 'rehearsal' ? { leftOut: [...result] } : {};
      },
      (error: unknown) => ({ obstacle: describeError(error) }),
    );
  };
  serve(tryUpdate, (request, session) => attempt('update', request, session));
  serve(tryRunning, (request, session) => attempt('rehearsal', request, session));

  serve(verifyCopy, ({ volume }, session) =>
    within(session, verifyCopyMs, 'it took too long', (signal) =>
      reconciler.run('verifyCopy', volume, { signal, onProgress: () => {} }).then(
        (damage) => (typeof damage === 'string' ? { damage: describeError(damage) } : {}),
        (error: unknown) => (signal.aborted ? { isPartial: true } : { error: describeError(error) }),
      ),
    ),
  );

  serve(draftForUpdate, ({ volumes }, session) =>
    within(session, draftForUpdate.timeoutMs, 'it took too long', (signal) =>
      keeper.draft(volumes, signal),
    ).then(
      () => ({}),
      (error: unknown) => ({ error: describeError(error) }),
    ),
  );

  serve(keepForUpdate, ({ keep }, session) =>
    within(session, keepForUpdate.timeoutMs, 'it took too long', (signal) =>
      keeper.keepStopped(keep, signal),
    ).then(
      () => ({}),
      (error: unknown) => ({ error: describeError(error) }),
    ),
  );
};
