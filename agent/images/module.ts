// Serves the leader's calls about images: which ones this node has, which it should fetch for a failover, and their export.

import { messageOf } from '../../src/lib/errors.ts';
import { EngineGone } from '../../src/platform/engine/engine.ts';
import { findImages, prefetchImage } from '../../src/protocol/agent/images.ts';
import { within } from '../deadline.ts';
import type { Lifecycle } from '../lifecycle.ts';
import type { AgentModule } from '../module.ts';
import type { Reserve } from '../runtimes/containers/image-disk.ts';
import type { Tunnels } from '../tunnels/tunnels.ts';
import { type CleanupNeeds, ImageCleanup } from './cleanup.ts';

/** An image that may never run must leave space for copies of volumes, and for the services of this node. */
const prefetchReserve: Reserve = { share: 0.2, bytesMax: 20 * 1024 ** 3 };

interface Needs extends CleanupNeeds {
  readonly tunnels: Pick<Tunnels, 'onTransfer'>;
}

export const imageModule: AgentModule<Needs, Lifecycle> = (host, needs) => {
  const { on, serve, runtimes, secrets, masking } = host;
  const cleanup = new ImageCleanup(host, needs);
  serve(findImages, async ({ images }, signal) => {
    const found: string[] = [];
    for (const image of images) {
      if (!signal.aborted && (await runtimes.container.hasImage(image))) found.push(image);
    }
    return { images: found };
  });

  serve(prefetchImage, async ({ replica, isNeeded = false }, session) => {
    const { container } = runtimes;
    const obtain = (signal: AbortSignal): Promise<string | undefined> =>
      container.obtainIsolated(replica, signal).then(
        () => undefined,
        (error: unknown) => {
          if (error instanceof EngineGone) throw error;
          return messageOf(error);
        },
      );
    try {
      const error = await within(session, prefetchImage.timeoutMs, 'timed out', (signal) =>
        isNeeded ? obtain(signal) : container.imageDisk.keepingFree(prefetchReserve, signal, obtain),
      );
      return error === undefined ? {} : { error: await masking.message(error, replica) };
    } catch (error) {
      if (!(error instanceof EngineGone)) throw error;
      return { error: error.message, isInconclusive: true };
    } finally {
      secrets.forget(replica.assignmentId);
      cleanup.onPrefetch();
    }
  });

  on('images.export', ({ id, image }) =>
    needs.tunnels.onTransfer(id, async (frames, signal) =>
      (await import('./export.ts')).exportImage(
        { engine: runtimes.container.engine, archives: host.archives },
        image,
        frames,
        signal,
      ),
    ),
  );
  return cleanup;
};
