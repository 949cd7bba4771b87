// Finds the image that a service would update to, and whether that differs from the one that it runs.

import { messageOf } from '../../src/lib/errors.ts';
import { parseTag } from '../../src/model/services/tag-forms.ts';
import {
  type FoundImage,
  type RegistryQuestion,
  updateMessageCharsMax,
} from '../../src/protocol/agent/updates.ts';
import { NotInRegistry, type Registry } from './registry.ts';
import { ReleaseChoice } from './release-choice.ts';
import { releaseNotesIn } from './release-notes.ts';

/** `own`: the tag of the image that runs. */
export async function findNewestImage(
  registry: Registry,
  own: string,
  question: RegistryQuestion,
): Promise<FoundImage> {
  const found = await findImage(registry, own, question);
  const newer = found.isCurrent === false ? found.tag : found.higher;
  if (question.wantsNotes !== true || newer === undefined || registry.isShortOfPulls) return found;
  try {
    return {
      ...found,
      releaseNotes: releaseNotesIn(await registry.labels(await registry.describe(newer))) ?? null,
    };
  } catch {
    return found; // The update matters more than its link.
  }
}

async function findImage(registry: Registry, own: string, question: RegistryQuestion): Promise<FoundImage> {
  const { tag, range, current, dates } = question;
  if (tag !== undefined || parseTag(own) === undefined) return resolveTag(registry, tag ?? own, question);
  const choice = new ReleaseChoice(registry, { tag: own, digests: current }, range, dates ?? {});
  const found = await resolveTag(
    registry,
    range === undefined ? own : ((await choice.latest()) ?? own),
    question,
  );
  if (dates === undefined) return found;
  // A registry that does not list its tags still has new images under the same tag.
  const search =
    range === undefined &&
    (await choice.latest().then(
      (higher) => ({ higher }),
      (error: unknown) => ({ unsearched: messageOf(error).slice(0, updateMessageCharsMax) }),
    ));
  return { ...found, ...search, stray: choice.stray, dates: choice.dates };
}

async function resolveTag(registry: Registry, tag: string, question: RegistryQuestion): Promise<FoundImage> {
  const { digest, isIndex } = await registry.describe(tag);
  if (question.current.includes(digest)) return { tag, digest, isCurrent: true };
  if (digest === question.seen) return { tag, digest };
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
