// Adds and deletes releases. A new one prunes those of old builds.

import type { ApplyResult } from '../../model/command.ts';
import type { Release } from '../../model/objects.ts';
import { type CommandOf, notFound, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { releaseLimits } from './limits.ts';
import type { ReleaseCommand, ReleaseSpec } from './schema.ts';

export const releaseState = {
  appliers: { 'release.put': putRelease, 'release.delete': deleteRelease },
  roles: { 'release.put': 'admin', 'release.delete': 'admin' },
} satisfies FeatureState<ReleaseCommand>;

/** A DNS label, such as `0-3-0-3f9a2c1b-x64`. A long build keeps its end, which has the digest. */
const nameOf = ({ build, arch }: ReleaseSpec): string =>
  `${build}-${arch}`
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(-63)
    .replace(/^-/, '');

function putRelease(overlay: Overlay, { spec, running }: CommandOf<'release.put'>): ApplyResult {
  const name = nameOf(spec);
  const existing = overlay.get('release', name);
  if (existing !== undefined && same(existing.spec, spec))
    return { kind: 'object', created: false, object: existing };
  prune(overlay, spec.build, running);
  const metadata = existing?.metadata ?? overlay.metadata({ name, labels: {} });
  const release: Release = { kind: 'Release', metadata, spec, status: {} };
  overlay.put('release', release);
  return { kind: 'object', created: existing === undefined, object: release };
}

function prune(overlay: Overlay, newest: string, running: readonly string[]): void {
  const releases = overlay
    .releases()
    .toSorted((a, b) => Number(b.metadata.resourceVersion) - Number(a.metadata.resourceVersion));
  const builds = new Set([newest, ...releases.map(({ spec }) => spec.build)]);
  const kept = new Set([...[...builds].slice(0, releaseLimits.buildsMax), ...running]);
  for (const release of releases) if (!kept.has(release.spec.build)) overlay.delete(release);
}

function deleteRelease(overlay: Overlay, command: CommandOf<'release.delete'>): ApplyResult {
  const existing = overlay.get('release', command.name);
  if (existing === undefined) return notFound('Release', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  overlay.delete(existing);
  return { kind: 'deleted' };
}
