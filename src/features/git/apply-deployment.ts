// Applies a commit, and records how its deployment ends (G1, G5 of schema.ts).

import { present } from '../../lib/assert.ts';
import type { ApplyResult, CommitContent, Manifest, ObjectChange } from '../../model/command.ts';
import { obstacleInHolds } from '../../model/holds/admission.ts';
import { scopeOfAppNamed } from '../../model/holds/scope.ts';
import { ownedManifest } from '../../model/manifest/owned.ts';
import { overriddenImageText } from '../../model/services/replaced-images.ts';
import { secretBytesOf } from '../../protocol/api/secrets.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import type { Import } from '../../server/state/apply/kept-values.ts';
import { applyManifests } from '../../server/state/apply/manifest.ts';
import { putSecret } from '../../server/state/apply/secret.ts';
import { restartService } from '../../server/state/apply/service.ts';
import { putSetting } from '../../server/state/apply/setting.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { SectionApplier } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import {
  deletePreviewData,
  deletePreviewWorkloads,
  markPreview,
  refusedOwnership,
} from './apply-ownership.ts';
import { refusedPreview } from './apply-preview.ts';
import { gitLimits } from './limits.ts';
import type { Deployment, Report, Repository } from './schema.ts';
import { boundedMessage, deploymentOf, reportsStatuses, resultOf, wasTried } from './state/deployments.ts';

export function startDeployment(
  overlay: Overlay,
  repository: Repository,
  { target, content }: CommandOf<'deployment.start'>,
  sections: readonly SectionApplier[],
): ApplyResult {
  const { owner, commit, preview = false } = target;
  if (wasTried(repository, owner, commit.id)) return stale(['commit-tried']);
  const held = obstacleInHolds('deployment', scopeOfAppNamed(owner, overlay));
  if (held !== undefined) return stale(held);
  const manifests = content.manifests.map((manifest) => ownedManifest(manifest, owner, commit)); // G3
  const refusal =
    refusedOwnership(overlay, repository, target, content) ??
    putValues(overlay, { owner, manifests }, content) ??
    (preview ? refusedPreview(overlay, owner, manifests) : undefined);
  if (refusal !== undefined) return refusal;
  const { candidates = [], fileKeys = [], files } = content;
  const prune = preview || repository.spec.prune;
  const result = applyManifests(
    overlay,
    { kind: 'manifest.apply', manifests, candidates, fileKeys, prune },
    sections,
  );
  if (result.kind !== 'applied') return result;
  if (deploymentOf(repository, owner)?.retry === true) restartFailed(overlay, result.changes);
  if (preview) markPreview(overlay, repository, target);
  const notes = notesOf(overlay, manifests, content);
  record(overlay, repository, {
    ...target,
    state: 'deploying',
    startedAt: overlay.time,
    rollouts: rolloutsOf(overlay, result.changes),
    ...(notes.length > 0 && { notes: [...notes] }),
    ...(files && { files: [...files] }),
  });
  return result;
}

/** They begin with the images in `manifests` that an update overrides. */
function notesOf(
  overlay: Overlay,
  manifests: readonly Manifest[],
  { notes }: CommitContent,
): readonly string[] {
  const overridden = manifests
    .flatMap(({ services }) => services)
    .flatMap((written) => overriddenImageText(written, overlay.revisionsOf(written.name).at(-1)) ?? []);
  return boundedMessage([...overridden, ...notes].join('\n'))
    .split('\n')
    .filter((line) => line !== '');
}

/** Returns the first refusal. */
function putValues(
  overlay: Overlay,
  from: Import,
  { secrets, settings }: CommitContent,
): ApplyResult | undefined {
  return [
    ...secrets.map((sealed) =>
      putSecret(overlay, { kind: 'secret.put', sealed, bytes: secretBytesOf(sealed.data) }, from),
    ),
    ...settings.map((setting) => putSetting(overlay, { kind: 'setting.put', ...setting }, from)),
  ].find(({ kind }) => kind === 'refused');
}

/** A failed rollout that was not reverted leaves its spec in place, so applying that again starts nothing. */
function restartFailed(overlay: Overlay, changes: readonly ObjectChange[]): void {
  for (const { kind, name } of changes) {
    if (kind === 'Service' && overlay.revisionsOf(name).at(-1)?.result === 'failed')
      restartService(overlay, { kind: 'service.restart', name });
  }
}

/** An unchanged service counts only if its revision has never been rolled out. */
function rolloutsOf(overlay: Overlay, changes: readonly ObjectChange[]): Record<string, number> {
  return Object.fromEntries(
    changes.flatMap(({ kind, name, action }) => {
      const row = kind === 'Service' ? overlay.revisionsOf(name).at(-1) : undefined;
      return row === undefined || (action === 'unchanged' && row.result === 'complete')
        ? []
        : [[name, row.revision]];
    }),
  );
}

export function rejectCommit(
  overlay: Overlay,
  repository: Repository,
  { target, message, losses }: CommandOf<'deployment.reject'>,
): ApplyResult {
  if (wasTried(repository, target.owner, target.commit.id)) return stale(['commit-tried']);
  const { files, accepted } = deploymentOf(repository, target.owner) ?? {};
  return record(overlay, repository, {
    ...target,
    state: 'failed',
    startedAt: overlay.time,
    message,
    ...(files && { files }),
    ...(accepted && { accepted }),
    ...(losses && { losses: [...losses] }),
  });
}

export function finishDeployments(overlay: Overlay, { metadata, status }: Repository): ApplyResult {
  for (const { rollouts, ...deployment } of status.deployments) {
    const result = rollouts && resultOf(rollouts, overlay, (name) => overlay.get('service', name));
    const repository = present(overlay.get('repository', metadata.name), 'a result deletes no repository');
    if (result !== undefined) record(overlay, repository, { ...deployment, ...result });
  }
  return { kind: 'done' };
}

export function removePreview(
  overlay: Overlay,
  repository: Repository,
  { owner, expired }: CommandOf<'preview.remove'>,
): ApplyResult {
  const last = deploymentOf(repository, owner);
  if (last?.preview !== true) return stale(['preview-gone']);
  const { branch, commit, startedAt } = last;
  deletePreviewWorkloads(overlay, repository, branch);
  deletePreviewData(overlay, repository, branch);
  const rest: Deployment = { branch, owner, preview: true, commit, startedAt, state: 'expired' };
  return replace(overlay, repository, owner, expired ? rest : undefined);
}

const eventReasons = { deploying: 'Deploying', deployed: 'Deployed', failed: 'DeploymentFailed' } as const;

function record(
  overlay: Overlay,
  repository: Repository,
  deployment: Deployment & { readonly state: keyof typeof eventReasons },
): ApplyResult {
  const { name, uid } = repository.metadata;
  const { owner, branch, commit, state } = deployment;
  recordEvent(overlay, {
    regarding: { kind: 'Repository', name, uid },
    type: state === 'failed' ? 'Warning' : 'Normal',
    reason: eventReasons[state],
    message: `commit ${commit.id.slice(0, 7)} of ${branch}: ${state}`,
    source: 'rollout',
  });
  return replace(overlay, repository, owner, deployment);
}

/** Replaces or removes the deployment of `owner`, and queues the commit statuses that follow from that (G5). */
function replace(
  overlay: Overlay,
  repository: Repository,
  owner: string,
  next: Deployment | undefined,
): ApplyResult {
  const { deployments, unreported } = repository.status;
  const last = deploymentOf(repository, owner);
  const reports = new Map(unreported.map((one) => [`${one.owner} ${one.commit}`, one]));
  const queue = ({ commit: { id }, branch }: Deployment, result: Report['result']): void =>
    void reports.set(`${owner} ${id}`, { owner, commit: id, result, branch });
  if (last?.state === 'deploying') queue(last, 'superseded');
  if (next?.state === 'deploying') reports.delete(`${owner} ${next.commit.id}`);
  if (next?.state === 'deployed' || next?.state === 'failed') queue(next, next.state);
  return putStatus(overlay, repository, {
    deployments: [...deployments.filter((one) => one !== last), ...(next ? [next] : [])].toSorted(byRank),
    unreported: reportsStatuses(repository) ? [...reports.values()].slice(-gitLimits.unreportedMax) : [],
  });
}

const byRank = (a: Deployment, b: Deployment): number =>
  Number(a.preview === true) - Number(b.preview === true) || (a.owner < b.owner ? -1 : 1);

export function putStatus(
  overlay: Overlay,
  repository: Repository,
  status: Partial<Repository['status']>,
): ApplyResult {
  overlay.put('repository', { ...repository, status: { ...repository.status, ...status } });
  return { kind: 'done' };
}
