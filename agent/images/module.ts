// Asks the leader which of the pulled images the cluster still needs, and removes the others.

import type { AgentModule } from '../module.ts';
import { ImageCleanup } from '../runtimes/containers/image-cleanup.ts';

export const imageModule: AgentModule<void, ImageCleanup> = ({ on, send, runtimes, timing, log }) => {
  const images = runtimes.container.pulledImages;
  const cleanup = new ImageCleanup({ images, timing: timing.imageCleanup, send, log });
  on('images.unused', ({ ids }) => cleanup.onUnused(ids));
  return cleanup;
};
