// Keeps the settings and imported secrets that revisions ran with.
//
// K1. A revision runs its copy of a value if it has one, and otherwise the current value.
// K2. A revision copies its settings when the next one begins, or when one of them is staged for the next apply.
// K3. An import that replaces a secret leaves the earlier version to the revisions that use it. That stays sealed, under a name that
//     no user can write, until the last of them is deleted.
// K4. A secret that a user sets or deletes has no earlier versions: they may have leaked.

import type { Manifest } from '../../../model/command.ts';
import type { Secret, Service } from '../../../model/objects.ts';
import type { KeptValues, RevisionRow } from '../../../model/records.ts';
import { earlierSecret, isEarlierSecret } from '../../../model/security/own-secrets.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { keptSecret, keptSetting } from '../../../model/services/kept-values.ts';
import { settingsOf } from '../../../model/services/references.ts';
import { stateLimits } from '../limits.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';
import type { CommandOf } from './validate.ts';

/** The request that brings a value along with manifests. */
export interface Import {
  readonly owner: string | undefined;
  readonly manifests: readonly Manifest[];
}

/** Whether `service` gets a new value with its manifest, so that both are one revision. */
export const awaitsApply = (
  { metadata }: Service,
  staged: true | undefined,
  from: Import | undefined,
): boolean =>
  (staged ?? from?.manifests.some(({ services }) => services.some(({ name }) => name === metadata.name))) ===
  true;

/** K2. Skips a setting that has changed since the revision began. Only a release before 0.4.0 can have lost its text so. */
export function keepSettings(overlay: Overlay, service: string): void {
  for (const row of overlay.revisionsOf(service)) {
    const added = [...settingsOf(row.spec)].flatMap((name) => {
      const setting = row.index === overlay.index ? undefined : overlay.before('setting', name);
      if (setting === undefined || keptSetting(row.kept, name) !== undefined) return [];
      return Number(setting.metadata.resourceVersion) > row.index ? [] : [[name, setting.spec.data] as const];
    });
    if (added.length === 0) continue;
    const settings = { ...row.kept?.settings, ...Object.fromEntries(added) };
    overlay.putRevision({ ...row, kept: { ...row.kept, settings } });
  }
}

/** K3. Call it before `secret` is replaced. False if the cluster has too many earlier versions. */
export function keepSecretVersion(overlay: Overlay, { metadata: { name }, spec }: Secret): boolean {
  const { version, bytes } = spec;
  const sealed = overlay.security.secret(name);
  const rows = allRevisions(overlay).filter(
    (row) => secretsOf(row.spec).has(name) && keptSecret(row.kept, name) === undefined,
  );
  if (rows.length === 0) return true;
  if (sealed === undefined || earlierVersions(overlay).length >= stateLimits.earlierSecretsMax) return false;
  overlay.security.put({ ...sealed, name: earlierSecret(name, version) });
  for (const row of rows) {
    const secrets = { ...row.kept?.secrets, [name]: { version, bytes } };
    overlay.putRevision({ ...row, kept: { ...row.kept, secrets } });
  }
  return true;
}

/** Drops the earlier versions of a secret, since they may have leaked (K4). */
export function forgetSecretVersions(overlay: Overlay, name: string): void {
  const rows = allRevisions(overlay).filter(({ kept }) => keptSecret(kept, name) !== undefined);
  for (const row of rows) overlay.putRevision(withField(row, 'kept', keptWithout(row.kept, 'secrets', name)));
  if (rows.length > 0) dropUnusedVersions(overlay);
}

/** K3. Runs after every command. */
export function dropVersionsOfDeleted(overlay: Overlay): void {
  if (overlay.deletedRevisions.some(({ kept }) => kept?.secrets !== undefined)) dropUnusedVersions(overlay);
}

function dropUnusedVersions(overlay: Overlay): void {
  const needed = new Set(
    allRevisions(overlay)
      .flatMap(({ kept }) => Object.entries(kept?.secrets ?? {}))
      .map(([name, { version }]) => earlierSecret(name, version)),
  );
  for (const row of earlierVersions(overlay)) if (!needed.has(row.name)) overlay.security.delete(row);
}

const allRevisions = (overlay: Overlay): readonly RevisionRow[] =>
  overlay.services().flatMap(({ metadata }) => overlay.revisionsOf(metadata.name));

const earlierVersions = ({ security }: Overlay): ReturnType<Overlay['security']['secrets']> =>
  security.secrets().filter(({ name }) => isEarlierSecret(name));

export const keptWithout = (
  kept: KeptValues | undefined,
  list: keyof KeptValues,
  name: string,
): KeptValues | undefined => keptWhere(kept, (its, other) => its !== list || other !== name);

/** The part of `kept` that the values of a request do not replace. A generated setting replaces none. */
export const keptDespite = (
  kept: KeptValues | undefined,
  { values }: Pick<CommandOf<'manifest.apply'>, 'values'>,
): KeptValues | undefined =>
  keptWhere(
    kept,
    (list, name) =>
      !values?.[list].some((one) => one.name === name && !('isGenerated' in one && one.isGenerated)),
  );

/** The part of `kept` that `spec` uses. */
export function keptFor(kept: KeptValues | undefined, spec: Service['spec']): KeptValues | undefined {
  if (kept === undefined) return undefined;
  const used = { settings: settingsOf(spec), secrets: secretsOf(spec) };
  return keptWhere(kept, (list, name) => used[list].has(name));
}

function keptWhere(
  kept: KeptValues | undefined,
  stays: (list: keyof KeptValues, name: string) => boolean,
): KeptValues | undefined {
  const settings = Object.entries(kept?.settings ?? {}).filter(([name]) => stays('settings', name));
  const secrets = Object.entries(kept?.secrets ?? {}).filter(([name]) => stays('secrets', name));
  if (settings.length + secrets.length === 0) return undefined;
  return {
    ...(settings.length > 0 && { settings: Object.fromEntries(settings) }),
    ...(secrets.length > 0 && { secrets: Object.fromEntries(secrets) }),
  };
}

/** The values of `row` that are different in a revision with `next`, such as `setting/mode`. */
export function changedValues(
  overlay: Overlay,
  row: RevisionRow | undefined,
  next: Pick<RevisionRow, 'spec' | 'kept'>,
): readonly string[] {
  if (row === undefined || (row.kept ?? next.kept) === undefined) return [];
  const textIn = (kept: KeptValues | undefined, name: string): string | undefined =>
    keptSetting(kept, name) ?? overlay.get('setting', name)?.spec.data;
  const versionIn = (kept: KeptValues | undefined, name: string): string | undefined =>
    (keptSecret(kept, name) ?? overlay.get('secret', name)?.spec)?.version;
  const differing = (namesOf: typeof settingsOf, valueIn: typeof textIn): readonly string[] => {
    const before = namesOf(row.spec);
    return [...namesOf(next.spec)]
      .filter((name) => before.has(name) && valueIn(row.kept, name) !== valueIn(next.kept, name))
      .sort();
  };
  return [
    ...differing(settingsOf, textIn).map((name) => `setting/${name}`),
    ...differing(secretsOf, versionIn).map((name) => `secret/${name}`),
  ];
}
