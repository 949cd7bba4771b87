// Records newer archives of mounted files from their origins (schema.ts).

import type { ApplyResult } from '../../model/command.ts';
import { originsOf } from '../../model/services/mounted-files.ts';
import { isActiveReplica, isTrial } from '../../model/services/replica.ts';
import type { Origin } from '../../model/services/site-schema.ts';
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
  const changeOf = (origin: Origin): (typeof changes)[number] | undefined =>
    changes.find(({ target, replaces }) => target === origin.target && replaces === digestOf(origin));
  const changed = originsOf(service, spec).filter(changeOf);
  if (changed.length < changes.length) return stale(`service "${name}" has other files`);
  for (const key of changes.flatMap((one) => one.key ?? [])) {
    const refusal = unopenable(overlay, key);
    if (refusal !== undefined) return refusal;
    overlay.security.put({ kind: 'SealedSecret', ...key });
  }
  const refreshed = (origin: Origin): Origin => {
    const change = changeOf(origin);
    return change === undefined ? origin : { ...origin, path: change.path, current: change.files }; // O2
  };
  const site = { ...status.site, origins: (status.site?.origins ?? []).map(refreshed) };
  const after = { ...service, status: { ...status, site } };
  const isInVolume = changes.some((one) => one.isInVolume);
  const hasCopy = overlay
    .assignmentsOfService(name)
    .filter((one) => isActiveReplica(one) && !isTrial(one))
    .some((one) => isInVolume || changed.some(({ node }) => node !== one.spec.node));
  // A step would run again.
  if (hasCopy && spec.restart !== 'never') repeatRevision(overlay, after); // O3
  else overlay.put('service', after);
  return { kind: 'done' };
}

const digestOf = ({ current, digest }: Origin): string => current?.digest ?? digest;
