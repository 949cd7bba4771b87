// Finds the image that a service would update to, and whether that differs from the one that it runs.

import { highestTag } from '../../src/model/services/tag-ranges.ts';
import type { FoundImage, RegistryQuestion } from '../../src/protocol/agent/updates.ts';
import { NotInRegistry, type Registry } from './registry.ts';

/** `own`: the tag of the image that runs. */
export async function findNewestImage(
  registry: Registry,
  own: string,
  question: RegistryQuestion,
): Promise<FoundImage> {
  const { range, current, seen } = question;
  let tag = question.tag ?? own;
  if (range !== undefined) for await (const tags of registry.tags()) tag = highestTag(tag, tags, range);
  const { digest, isIndex } = await registry.describe(tag);
  if (current.includes(digest)) return { tag, digest, isCurrent: true };
  if (digest === seen) return { tag, digest };
  return { tag, digest, isCurrent: isIndex && (await hasSameImages(registry, { tag, digest }, question)) };
}

/** An index also changes when only an image for another architecture does. Throws if it lacks one that is needed. */
async function hasSameImages(
  registry: Registry,
  { tag, digest }: FoundImage,
  { current, architectures }: RegistryQuestion,
): Promise<boolean> {
  const images = await registry.imagesIn(digest);
  const needed = architectures.flatMap((name) => {
    const own = images.get(name === 'x64' ? 'amd64' : name);
    if (own === undefined) throw new Error(`the tag ${tag} has no image for ${name}`);
    return own;
  });
  // Podman knows the digest of the image itself, and Docker only that of its index.
  const known = new Set<unknown>(current);
  const areKnown = (): boolean => needed.length > 0 && needed.every((one) => known.has(one));
  for (const earlier of areKnown() ? [] : current) {
    try {
      if (!(await registry.describe(earlier)).isIndex) continue;
      for (const one of [...(await registry.imagesIn(earlier)).values()].flat()) known.add(one);
    } catch (error) {
      if (!(error instanceof NotInRegistry)) throw error;
    }
  }
  return areKnown();
}
