// What apply writes for the rules of src/model/security/privileges.ts: the privileges that older objects
// inherit, and the rules for agents.

import { isWithin } from '../../../lib/posix-path.ts';
import type { Metadata } from '../../../model/metadata.ts';
import type { Job, Service } from '../../../model/objects.ts';
import {
  containerMounts,
  grantedMounts,
  guardedDirectories,
  type Inheritance,
  inheritedAnnotation,
  listedDirectories,
  mountRulesOf,
  mountsSetting,
} from '../../../model/security/privileges.ts';
import type { MountRules } from '../../../model/services/container-schema.ts';
import type { Overlay } from '../overlay.ts';
import type { Rows } from '../rows.ts';

type RuleRows = Pick<Rows, 'security' | 'get' | 'all' | 'level'>;

/** The mount rules for a new replica of `owner`. */
export function mountRulesFor(rows: RuleRows, owner: Service | Job): { readonly mountRules?: MountRules } {
  if ((owner.spec.mounts ?? owner.spec.volumes) === undefined || rows.security.cluster?.mode !== 'locked')
    return {};
  const mountRules = mountRulesOf(owner, {
    directories: guardedDirectories(mountsTextIn(rows)),
    writable: rows.level < 6 ? [] : writableAbove(rows, owner),
  });
  return mountRules === undefined ? {} : { mountRules };
}

/** The directories of `orion-mounts`, and the writable grants that have a mount of `owner` below them. */
function writableAbove(rows: RuleRows, { spec }: Service | Job): readonly string[] {
  const setting = mountsTextIn(rows);
  const sources = containerMounts(spec)
    .map(({ source }) => source)
    .filter((source) => isWithin(source, guardedDirectories(setting)));
  if (sources.length === 0) return [];
  const above = grantedMounts([...rows.all('service'), ...rows.all('job')])
    .filter(({ readOnly }) => readOnly !== true)
    .map(({ source }) => source)
    .filter((one) => sources.some((source) => isWithin(source, [one]) && !isWithin(one, [source])));
  return [...new Set([...listedDirectories(setting), ...above])];
}

/**
 * Runs when a cluster becomes secure. It had no developers, but mounts through existing links must keep
 * working.
 */
export function inheritAtLock(overlay: Overlay): void {
  inheritMounts(overlay, guardedDirectories(mountsTextIn(overlay)));
}

export function inheritMounts(overlay: Overlay, within: readonly string[]): void {
  for (const owner of [...overlay.services(), ...overlay.jobs()]) {
    const mounts = containerMounts(owner.spec)
      .filter(({ source }) => isWithin(source, within))
      .map(({ source, readOnly }) => ({ source, readOnly }));
    if (mounts.length === 0) continue;
    const metadata = annotated(owner.metadata, { at: overlay.time, mounts });
    overlay.put(owner.kind === 'Job' ? 'job' : 'service', { ...owner, metadata });
  }
}

export const annotated = (metadata: Metadata, inheritance: Inheritance): Metadata => ({
  ...metadata,
  annotations: { ...metadata.annotations, [inheritedAnnotation]: JSON.stringify(inheritance) },
});

export const mountsTextIn = (rows: Pick<Rows, 'get'>): string | undefined =>
  rows.get('setting', mountsSetting)?.spec.data;
