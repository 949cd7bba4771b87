// The objects that refer to each secret (src/model/security/secret-uses.ts), and the secrets that these reserve for admins.

import { groupBy } from '../../lib/group-by.ts';
import { aiOptionsOf, aiSetting } from '../../model/ai-options.ts';
import { appNameOf } from '../../model/apps.ts';
import { kinds, objectKinds } from '../../model/kinds.ts';
import { dnsSetting, validZones } from '../../model/network/dns-zones.ts';
import type { Setting } from '../../model/objects.ts';
import { otelOptionsOf, otelSetting } from '../../model/otel-options.ts';
import type { Reason } from '../../model/refusals/reason.ts';
import { oidcOptionsOf, oidcSetting } from '../../model/security/oidc-options.ts';
import { isOwnName } from '../../model/security/own-secrets.ts';
import {
  assistantUse,
  canUseSecrets,
  isReserving,
  oidcUse,
  otelUse,
  type SecretUse,
  secretPurposes,
  secretUsesIn,
  zoneUse,
} from '../../model/security/secret-uses.ts';
import { oidcOptionsIn } from './provider-protection.ts';
import type { ObjectRow } from './row.ts';
import type { Rows } from './rows.ts';

function settingUses(setting: Setting): readonly (SecretUse | undefined)[] {
  const { name } = setting.metadata;
  if (name === otelSetting) return [otelUse(otelOptionsOf(setting)?.secret)];
  if (name === aiSetting) return [assistantUse(aiOptionsOf(setting)?.secret)];
  if (name === oidcSetting) return [oidcUse(oidcOptionsOf(setting)?.clientSecret)];
  if (name !== dnsSetting) return [];
  return validZones(setting.spec.data).map((zone) => ('secret' in zone ? zoneUse(zone.secret) : undefined));
}

const hasUses = (kind: ObjectRow['kind']): boolean => kind === 'Setting' || canUseSecrets(kind);

/** Rows never change. */
const known = new WeakMap<ObjectRow, readonly SecretUse[]>();

export function secretUsesOf(row: ObjectRow | undefined): readonly SecretUse[] {
  if (row === undefined || !hasUses(row.kind)) return [];
  const found =
    known.get(row) ??
    (row.kind === 'Setting' ? settingUses(row).filter((one) => one !== undefined) : secretUsesIn(row));
  known.set(row, found);
  return found;
}

export interface SecretUser {
  readonly row: ObjectRow;
  readonly use: SecretUse;
}

const purposes = Object.keys(secretPurposes);

/** In the order of `secretPurposes`, and then by kind and name. */
export const secretUsersIn = (
  rows: Pick<Rows, 'all'>,
  isWanted: (use: SecretUse, row: ObjectRow) => boolean,
): SecretUser[] =>
  objectKinds
    .flatMap((kind): readonly ObjectRow[] => (hasUses(kind) ? rows.all(kinds[kind].table) : []))
    .flatMap((row) => secretUsesOf(row).flatMap((use) => (isWanted(use, row) ? { row, use } : [])))
    .sort((a, b) => purposes.indexOf(a.use.purpose) - purposes.indexOf(b.use.purpose));

/** Looks up the object that reserves a secret for admins. */
export function reservationsIn(rows: Pick<Rows, 'all' | 'get'>): (secret: string) => Reason | undefined {
  let users: ReadonlyMap<string, readonly SecretUser[]> | undefined;
  return (secret) => {
    if (isOwnName(secret)) return ['cluster-itself'];
    const provider = oidcOptionsIn(rows)?.app; // Its secrets include the keys with which it signs logins.
    users ??= groupBy(
      secretUsersIn(rows, (use, row) => isReserving(use) || isOfApp(row, provider)),
      ({ use }) => use.secret,
    );
    const user = users.get(secret)?.[0];
    return user && ['objects', user.row.kind, 1, user.row.metadata.name];
  };
}

const isOfApp = (row: ObjectRow, app: string | undefined): boolean =>
  (row.kind === 'Service' || row.kind === 'Job') && appNameOf(row) === app;

/** The objects outside `app` that use one of its secrets. */
export function sharersOfSecrets(rows: Pick<Rows, 'all'>, app: string): readonly SecretUser[] {
  const own = new Set(secretUsersIn(rows, (_use, row) => isOfApp(row, app)).map(({ use }) => use.secret));
  return secretUsersIn(rows, ({ secret }, row) => own.has(secret) && !isOfApp(row, app));
}
