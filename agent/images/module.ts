// Reports to the leader which of the given images this node has.

import { findImages } from '../../src/protocol/agent/images.ts';
import type { AgentModule } from '../module.ts';

export const imageModule: AgentModule = ({ serve, runtimes }) => {
  serve(findImages, async ({ images }, signal) => {
    const found: string[] = [];
    for (const image of images) {
      if (!signal.aborted && (await runtimes.container.hasImage(image))) found.push(image);
    }
    return { images: found };
  });
};
