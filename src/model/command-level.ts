// The feature level that a command needs. A peer proposes it only at that level, because a peer of the previous release would apply
// it differently (L3 of level.ts).

import type { CommandBody, Manifest } from './command.ts';
import { rangeLevel } from './network/port-ranges.ts';

export interface LevelNeed {
  readonly level: number;
  /** The subject of a sentence. */
  readonly feature: string;
}

/** Undefined if every level that this build runs at will do. */
export function levelNeededBy(body: CommandBody): LevelNeed | undefined {
  if (body.kind === 'manifest.apply') return levelOfManifests(body.manifests);
  return body.kind === 'deployment.start' ? levelOfManifests(body.content.manifests) : undefined;
}

function levelOfManifests(manifests: readonly Manifest[]): LevelNeed | undefined {
  const hasRange = manifests
    .flatMap(({ services }) => services)
    .some(({ spec }) => Object.values(spec.publish ?? {}).some(({ count }) => count !== undefined));
  return hasRange ? { level: rangeLevel, feature: 'A range of ports' } : undefined;
}
