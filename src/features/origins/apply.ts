// Replaces the archives of mounted files by newer ones from their origins (schema.ts).

import type { ApplyResult } from '../../model/command.ts';
import type { ServiceSpec } from '../../model/objects.ts';
import { originsOf } from '../../model/services/mounted-files.ts';
import { isActiveReplica } from '../../model/services/replica.ts';
import { repeatRevision } from '../../server/state/apply/revision.ts';
import { unopenable } from '../../server/state/apply/secret.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import type { OriginCommand } from './schema.ts';

export const originState = {
  appliers: { 'service.refreshFiles': refreshFiles },
} satisfies FeatureState<OriginCommand>;

function refreshFiles(overlay: Overlay, { name, changes }: CommandOf<'service.refreshFiles'>): ApplyResult {
  const service = overlay.get('service', name);
  if (service === undefined) return stale(`service "${name}" is gone`);
  const { spec, status } = service;
  const changeOf = (target: string, digest: string): (typeof changes)[number] | undefined =>
    changes.find((one) => one.target === target && one.replaces === digest);
  const changed = originsOf(service, spec).filter(({ target, digest }) => changeOf(target, digest));
  if (changed.length < changes.length) return stale(`service "${name}" has other files`);
  for (const key of changes.flatMap((one) => one.key ?? [])) {
    const refusal = unopenable(overlay, key);
    if (refusal !== undefined) return refusal;
    overlay.security.put({ kind: 'SealedSecret', ...key });
  }

  const refreshed = <Spec extends Pick<ServiceSpec, 'mountedFiles'>>(one: Spec): Spec => ({
    ...one,
    mountedFiles: one.mountedFiles?.map((mount) => ({
      ...mount,
      files: changeOf(mount.target, mount.files.digest)?.files ?? mount.files,
    })),
  });
  for (const row of overlay.revisionsOf(name))
    // O2
    if (row.spec.mountedFiles !== undefined) overlay.putRevision({ ...row, spec: refreshed(row.spec) });
  const origins = (status.site?.origins ?? []).map((origin) => {
    const change = changeOf(origin.target, origin.digest);
    return change === undefined
      ? origin
      : Object.assign({}, origin, { path: change.path, digest: change.files.digest });
  });
  const after = {
    ...service,
    spec: refreshed(spec),
    status: { ...status, site: { ...status.site, origins } },
  };
  const isAway = overlay
    .assignmentsOfService(name)
    .some((one) => isActiveReplica(one) && changed.some(({ node }) => node !== one.spec.node));
  // A step would run again.
  if (isAway && spec.restart !== 'never') repeatRevision(overlay, after); // O3
  else overlay.put('service', after);
  return { kind: 'done' };
}
