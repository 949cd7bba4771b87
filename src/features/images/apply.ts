// Pushes and deletes images. As with a registry, a push restarts nothing that runs; jobs use it from their next attempt.

import type { ApplyResult } from '../../model/command.ts';
import type { Image, Service } from '../../model/objects.ts';
import { namesPushed } from '../../model/services/image-name.ts';
import { currentOf, repeatRevision } from '../../server/state/apply/revision.ts';
import { findPushed, putVariant, withPushed } from '../../server/state/apply/stored-images.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { imageLimits } from './limits.ts';
import type { ImageCommand } from './schema.ts';

export const imageState = {
  appliers: { 'image.push': pushImage, 'image.delete': deleteImage },
  afterCommand: updateJobs,
  roles: {
    'image.push': { reference: 'developer', variant: 'developer' },
    'image.delete': { name: 'developer' },
  },
} satisfies FeatureState<ImageCommand>;

function pushImage(
  overlay: Overlay,
  { reference, variant, ...preconditions }: CommandOf<'image.push'>,
): ApplyResult {
  const existing = findPushed(overlay, reference);
  const unmet = unmetPrecondition(preconditions, existing);
  if (unmet !== undefined) return unmet;
  const { byDeveloper: _byDeveloper, ...trusted } = variant;
  if (existing?.spec.variants.some((one) => same(one, variant) || same(one, trusted)) === true)
    return { kind: 'object', created: false, object: existing };
  const name = existing?.metadata.name ?? newName(overlay, reference);
  const image = putVariant(overlay, { name, reference }, variant);
  const { pushedMax, architecturesMax } = imageLimits;
  if (image.spec.variants.length > architecturesMax)
    return refused('CONFLICT', ['too-many-architectures', architecturesMax]);
  if (overlay.images().filter(({ spec }) => spec.reference !== undefined).length > pushedMax)
    return refused('CONFLICT', ['too-many-images', pushedMax]);
  for (const service of overlay.services())
    if (namesPushed(service.spec, reference)) offer(overlay, service, image);
  return { kind: 'object', created: existing === undefined, object: image };
}

/** A DNS label, such as `shop-2`. Names that begin with `build-` are reserved for builds. */
function newName(overlay: Overlay, reference: string): string {
  const label = reference
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(-44)
    .replaceAll(/^-|-$/g, '')
    .replace(/^build-/, 'image-build-');
  let name = label;
  for (let number = 2; overlay.get('image', name) !== undefined; number += 1) name = `${label}-${number}`;
  return name;
}

/**
 * A service whose replicas have found no image yet starts again. Otherwise the current revision only gains architectures, unless it has
 * `pull: always`.
 */
function offer(overlay: Overlay, service: Service, { spec: { variants } }: Image): void {
  const row = currentOf(overlay, service);
  if (row === undefined) return;
  const hasRun = row.image !== undefined || row.result === 'complete' || service.status.running > 0;
  if (row.pushed === undefined && !hasRun) return repeatRevision(overlay, service, true);
  const isExtended = row.pushed?.every(({ config }) => variants.some((one) => same(one.config, config)));
  if (isExtended !== true && service.spec.container?.pull !== 'always') return;
  overlay.putRevision({ ...row, pushed: variants });
  overlay.put('service', { ...service, status: withPushed(service.status, variants) });
}

function deleteImage(overlay: Overlay, command: CommandOf<'image.delete'>): ApplyResult {
  const existing = overlay.get('image', command.name);
  if (existing === undefined) return notFound('Image', command.name);
  const unmet = unmetPrecondition(command, existing);
  if (unmet !== undefined) return unmet;
  if (existing.spec.reference === undefined) return refused('CONFLICT', ['image-built', command.name]);
  overlay.delete(existing);
  return { kind: 'deleted' };
}

function updateJobs(overlay: Overlay): void {
  if (!overlay.changes('image', ({ spec }) => spec) && !overlay.changes('job', ({ spec }) => spec.image))
    return;
  for (const job of overlay.jobs()) {
    const status = withPushed(job.status, findPushed(overlay, job.spec.image)?.spec.variants);
    if (!same(status.pushedImage, job.status.pushedImage)) overlay.put('job', { ...job, status });
  }
}
