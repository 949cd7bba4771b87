// Keeps a deployment within the objects of its owner (G3 of schema.ts).
//
// The owner of a preview derives from a branch name, so it may be that of an unrelated app. An annotation therefore marks the objects
// of a preview, and no others are changed or deleted for it.

import type { ApplyResult, CommitContent } from '../../model/command.ts';
import { programsIn } from '../../model/jobs/jobs.ts';
import { tableOf } from '../../model/kinds.ts';
import type { Job, Route, Secret, Service, Setting, Volume } from '../../model/objects.ts';
import { markOf, previewAnnotation } from '../../model/preview-mark.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { mountsVolume, volumeNamesOf } from '../../model/services/volumes.ts';
import { removeJob } from '../../server/state/apply/job.ts';
import { deleteSecret } from '../../server/state/apply/secret.ts';
import { removeService } from '../../server/state/apply/service.ts';
import { deleteSetting } from '../../server/state/apply/setting.ts';
import { refused } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { deleteVolume } from '../volumes/state/deletion.ts';
import type { Repository, Target } from './schema.ts';

type Owned = Service | Job | Route | Volume | Secret | Setting;

const markFor = ({ metadata }: Repository, branch: string): string => `${metadata.name}#${branch}`;

const allObjects = (overlay: Overlay): readonly Owned[] => [
  ...overlay.services(),
  ...overlay.jobs(),
  ...overlay.routes(),
  ...overlay.volumes(),
  ...overlay.secrets(),
  ...overlay.settings(),
];

const ownedBy = (overlay: Overlay, owner: string): readonly Owned[] =>
  allObjects(overlay).filter(({ metadata }) => metadata.owner === owner);

const previewObjects = (overlay: Overlay, repository: Repository, branch: string): readonly Owned[] =>
  allObjects(overlay).filter((one) => markOf(one) === markFor(repository, branch));

/** `REPOSITORY#BRANCH`. */
export const previewWithOwner = (overlay: Overlay, owner: string): string | undefined =>
  ownedBy(overlay, owner)
    .map(markOf)
    .find((mark) => mark !== undefined);

/** `manifest.apply` itself refuses the services, jobs, routes and backup targets of other owners. */
export function refusedOwnership(
  overlay: Overlay,
  repository: Repository,
  target: Target,
  content: CommitContent,
): ApplyResult | undefined {
  const problem =
    previewProblem(overlay, repository, target) ??
    volumeProblem(overlay, target, content) ??
    valueProblem(overlay, target, content);
  return problem === undefined ? undefined : refused('FORBIDDEN', problem);
}

function previewProblem(
  overlay: Overlay,
  repository: Repository,
  { owner, branch, preview }: Target,
): Reason | undefined {
  if (preview !== true) return undefined;
  const isTaken =
    overlay.get('repository', owner) !== undefined ||
    ownedBy(overlay, owner).some((one) => markOf(one) !== markFor(repository, branch));
  return isTaken ? ['preview-name-taken', owner] : undefined;
}

function volumeProblem(
  overlay: Overlay,
  { owner }: Target,
  { manifests }: CommitContent,
): Reason | undefined {
  const listed = manifests.flatMap(({ sections }) => sections?.volumes ?? []).map(({ name }) => name);
  const mounted = manifests.flatMap(programsIn).flatMap(({ spec }) => volumeNamesOf(spec));
  const foreign = [...listed, ...mounted]
    .flatMap((name) => overlay.get('volume', name)?.metadata ?? [])
    .find((volume) => volume.owner !== owner);
  if (foreign === undefined) return undefined;
  return foreign.owner === undefined
    ? ['volume-without-owner', foreign.name, owner]
    : ['volume-of-other-owner', foreign.name, foreign.owner];
}

function valueProblem(
  overlay: Overlay,
  { owner }: Target,
  { secrets, settings }: CommitContent,
): Reason | undefined {
  const reserved = settings.find(({ name }) => name.startsWith('orion-'));
  if (reserved !== undefined) return ['setting-reserved', reserved.name];
  const foreign = [
    ...secrets.flatMap(({ name }) => overlay.get('secret', name) ?? []),
    ...settings.flatMap(({ name }) => overlay.get('setting', name) ?? []),
  ].find(({ metadata }) => metadata.owner !== owner);
  return foreign && ['value-not-owned', foreign.kind, foreign.metadata.name, owner];
}

export function markPreview(overlay: Overlay, repository: Repository, { owner, branch }: Target): void {
  for (const one of ownedBy(overlay, owner)) {
    const annotations = { ...one.metadata.annotations, [previewAnnotation]: markFor(repository, branch) };
    overlay.put(tableOf(one), { ...one, metadata: { ...one.metadata, annotations } });
  }
}

export function deletePreviewWorkloads(overlay: Overlay, repository: Repository, branch: string): void {
  for (const one of previewObjects(overlay, repository, branch)) {
    if (one.kind === 'Service') removeService(overlay, one);
    else if (one.kind === 'Job') removeJob(overlay, one);
    else if (one.kind === 'Route') overlay.delete(one);
  }
}

/** Data that another app has begun to use stays, because its deletion is refused. */
export function deletePreviewData(overlay: Overlay, repository: Repository, branch: string): void {
  for (const one of previewObjects(overlay, repository, branch)) {
    const { name } = one.metadata;
    if (one.kind === 'Volume') deleteIfUnused(overlay, one);
    else if (one.kind === 'Secret') deleteSecret(overlay, { kind: 'secret.delete', name });
    else if (one.kind === 'Setting') deleteSetting(overlay, { kind: 'setting.delete', name });
  }
}

/** `usedBy` still lists the services that this entry has deleted. */
function deleteIfUnused(overlay: Overlay, volume: Volume): void {
  const { name } = volume.metadata;
  if ([...overlay.services(), ...overlay.jobs()].some(({ spec }) => mountsVolume(spec, name))) return;
  overlay.put('volume', { ...volume, status: { ...volume.status, usedBy: [] } });
  deleteVolume(overlay, { kind: 'volume.delete', name });
}
