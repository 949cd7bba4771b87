// Creates, updates and deletes backup targets (B3 of schema.ts).

import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import type { ApplyResult, ObjectChange } from '../../model/command.ts';
import { imageSettingsOf, imageVolumesFor } from '../../model/services/image-volumes.ts';
import { forgetLostBackups } from '../../server/state/apply/lost-backups.ts';
import { rootOf } from '../../server/state/apply/outcome.ts';
import { type CommandOf, notFound, refused, unmetPrecondition } from '../../server/state/apply/validate.ts';
import type { SectionApplier } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { markBackupsUnconfirmed, locationIndependentStatus } from './apply-status.ts';
import { backupLimits } from './limits.ts';

/** Sections are applied in any order, so what the request lists counts as existing. */
export const applyTargets: SectionApplier = (overlay, { manifests }) => {
  const changes = new Map<string, ObjectChange>();
  const issues: Issue[] = [];
  const generated = new Set(
    manifests.flatMap(({ sections }) => sections?.secrets ?? []).map(({ name }) => name),
  );
  const listed = new Set(
    manifests.flatMap(({ sections }) => sections?.backupTargets ?? []).map(({ name }) => name),
  );
  for (const [number, { owner, services, sections }] of manifests.entries()) {
    for (const [at, { name, ...spec }] of (sections?.backupTargets ?? []).entries()) {
      const path = `${rootOf(manifests, number)}spec.backupTargets[${at}]`;
      const existing = overlay.get('backupTarget', name);
      const isSame = same(existing?.spec, spec);
      // Several manifests may list the same target, so that each can be applied alone.
      if (existing !== undefined && !isSame && existing.metadata.owner !== owner) {
        const message = `"${name}" belongs to "${existing.metadata.owner}": change it there, or choose another name`;
        issues.push({ path: `${path}.name`, message });
      }
      for (const field of ['password', 'credentials'] as const) {
        const secret = spec[field];
        const message =
          secret === undefined || generated.has(secret) ? undefined : secretProblem(overlay, secret);
        if (message !== undefined) issues.push({ path: `${path}.${field}`, message });
      }
      const metadata = existing?.metadata ?? overlay.metadata({ name, labels: {}, owner });
      const isInPlace = existing?.spec.repository === spec.repository; // B4
      const isFirst = overlay.level >= 6 && overlay.backupTargets().length === 0; // B5
      const kept =
        existing === undefined
          ? isFirst && { isDefault: true as const }
          : locationIndependentStatus(existing);
      overlay.put('backupTarget', {
        kind: 'BackupTarget',
        metadata,
        spec,
        status: isInPlace ? existing.status : { ...kept },
      });
      if (!isInPlace) markBackupsUnconfirmed(overlay, name);
      const action = existing === undefined ? 'created' : isSame ? 'unchanged' : 'updated';
      if (!changes.has(name)) changes.set(name, { kind: 'BackupTarget', name, action });
    }
    const backups = [
      ...(sections?.volumes ?? []).map(({ backup }, at) => ({ backup, field: `volumes[${at}]` })),
      { backup: imageSettingsOf(imageVolumesFor(services))?.backup, field: 'imageVolumes' },
    ];
    for (const { backup, field } of backups) {
      if (
        typeof backup !== 'object' ||
        listed.has(backup.to) ||
        overlay.get('backupTarget', backup.to) !== undefined
      )
        continue;
      const message = `there is no backup target "${backup.to}": add it to spec.backupTargets`;
      issues.push({ path: `${rootOf(manifests, number)}spec.${field}.backup.to`, message });
    }
  }
  if (issues.length > 0) return refused('INVALID', ['backups-unusable'], issues.slice(0, limits.issuesMax));
  if (overlay.backupTargets().length > backupLimits.targetsMax)
    return refused('CONFLICT', ['limit-reached', 'BackupTarget', backupLimits.targetsMax]);
  return { kind: 'applied', changes: [...changes.values()] };
};

function secretProblem(overlay: Overlay, name: string): string | undefined {
  if (overlay.security.cluster?.mode !== 'locked')
    return 'an insecure cluster has no secrets: secure it with `orion cluster lock`';
  const secret = overlay.get('secret', name);
  if (secret === undefined)
    return `there is no secret "${name}": set it first, with \`orion secret set ${name} -f FILE\``;
  return secret.spec.bytes > backupLimits.secretBytesMax
    ? `the secret "${name}" is larger than ${backupLimits.secretBytesMax} bytes`
    : undefined;
}

export function deleteTarget(overlay: Overlay, command: CommandOf<'backupTarget.delete'>): ApplyResult {
  const { name } = command;
  const target = overlay.get('backupTarget', name);
  if (target === undefined) return notFound('BackupTarget', name);
  const unmet = unmetPrecondition(command, target);
  if (unmet !== undefined) return unmet;
  const isFollowed =
    overlay.level < 6 || overlay.volumes().some(({ spec }) => spec.backup?.isDefault === true);
  if (target.status.isDefault === true && isFollowed) return refused('CONFLICT', ['target-is-default', name]);
  const users = usersOf(overlay, name);
  if (users.length > 0) return refused('CONFLICT', ['target-in-use', name, ...users.slice(0, 10)]);
  const service = overlay.services().find(({ spec }) => {
    const backup = imageSettingsOf(spec)?.backup;
    return typeof backup === 'object' && backup.to === name;
  });
  if (service !== undefined)
    return refused('CONFLICT', ['target-of-image-volumes', name, service.metadata.name]);
  overlay.delete(target);
  if (overlay.level >= 6) forgetLostBackups(overlay);
  return { kind: 'deleted' };
}

const usersOf = (overlay: Overlay, target: string): readonly string[] =>
  overlay
    .volumes()
    .filter(
      ({ spec, status: { operation } }) =>
        spec.backup?.to === target ||
        (operation?.source?.kind === 'backup' && operation.source.target === target),
    )
    .map(({ metadata }) => metadata.name);
