// Stores the secrets and settings that an imported manifest refers to.
//
// S1. Setting a secret replaces the replicas that use it, and its value cannot be read back. So the user's
//     configuration directory keeps a digest of each value with its version, and an unchanged secret is not set again.
//     A digest in the cluster would let every viewer guess passwords.
// S2. For the same reason, existing values are replaced only after a dry run, which needs the missing ones.
// S3. They are staged: the apply that follows rolls them out together with the manifest, as one revision.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf, OrionError } from '../../../lib/errors.ts';
import type { StoredValue } from '../../../model/commit-plan.ts';
import type { Secret } from '../../../model/objects.ts';
import { secretsOf } from '../../../model/security/secret-references.ts';
import { settingsOf } from '../../../model/services/references.ts';
import { makeDirectories } from '../../../platform/fs/directories.ts';
import { contextFileOf, type Environment } from '../../connection/context-file.ts';
import { listItems } from '../../connection/endpoints.ts';
import { objectName } from '../../kinds.ts';
import { findObject } from '../inspect/observe.ts';
import { ownerOf, programsIn } from './start-owner.ts';

export interface Reporting {
  readonly env: Environment;
  readonly say: (text: string) => void;
}

export interface StoreOptions extends Reporting {
  /** Throws if the cluster would refuse the manifest. */
  readonly dryRun: () => Promise<unknown>;
  /** Reports each value that is set. Default: `say`. */
  readonly detail?: Reporting['say'];
}

interface Imported {
  /** The owner. */
  readonly name: string;
  readonly stored: readonly StoredValue[];
}

export async function storeValues(
  client: OrionClient,
  draft: Imported,
  { dryRun, detail, ...reporting }: StoreOptions,
): Promise<void> {
  if (draft.stored.length === 0) return;
  const existing = await replaceableValues(client, draft);
  const store = async (value: StoredValue): Promise<void> => {
    const isSet = await (value.kind === 'secret'
      ? storeSecret(client, value, reporting)
      : storeSetting(client, value));
    if (isSet) (detail ?? reporting.say)(`${objectName(value.kind, value.name)} set`);
  };
  // S2.
  for (const value of draft.stored) if (!existing.includes(value)) await store(value);
  if (existing.length > 0) await dryRun();
  for (const value of existing) await store(value);
}

/** The values of `draft` that exist. Throws `CONFLICT` for one that is not this project's to replace. */
export async function replaceableValues(
  client: OrionClient,
  draft: Imported,
): Promise<readonly StoredValue[]> {
  const [programs, routes] = await Promise.all([programsIn(client), listItems(client, 'routes')]);
  const others = [...programs, ...routes].filter((one) => ownerOf(one) !== draft.name);
  const existing: StoredValue[] = [];
  for (const value of draft.stored) {
    const { kind, name, isGenerated } = value;
    const known = await findObject(client, kind === 'secret' ? 'secrets' : 'settings', name);
    if (known === undefined || isGenerated) continue;
    const refusal = (reason: string): OrionError =>
      new OrionError(
        'CONFLICT',
        `${objectName(kind, name)} would be overwritten, but ${reason}: choose another name with --name`,
      );
    if (known.kind === 'Secret' && known.spec.generated !== undefined)
      throw refusal('the cluster generated it');
    const user = others.find((one) =>
      one.kind === 'Route'
        ? kind === 'secret' && one.spec.auth === name
        : (kind === 'secret' ? secretsOf : settingsOf)(one.spec).has(name),
    );
    if (user !== undefined) throw refusal(`${objectName(user.kind, user.metadata.name)} uses it`);
    existing.push(value);
  }
  return existing;
}

async function storeSetting(client: OrionClient, { name, data, isGenerated }: StoredValue): Promise<boolean> {
  if ((await findObject(client, 'settings', name))?.spec.data === data) return false;
  try {
    await client.putSetting(name, data, { ifNoneMatch: isGenerated, staged: true });
    return true;
  } catch (error) {
    if (isGenerated && isOrionError(error, 'PRECONDITION_FAILED')) return false;
    throw error;
  }
}

const digestFileOf = ({ metadata: { name, uid, createdAt } }: Secret, env: Environment): string =>
  join(dirname(contextFileOf(env)), 'secret-digests', encodeURIComponent(`${name}.${uid}.${createdAt}`));

const digestOf = ({ spec }: Secret, data: string): string =>
  createHash('sha256').update(`${spec.version} ${data}`).digest('hex');

/** Whether the secret is missing, or the user keeps no digest which shows that it has this value (S1). */
export async function mayChangeSecret(
  client: OrionClient,
  { name, data }: StoredValue,
  env: Environment,
): Promise<boolean> {
  const known = await findObject(client, 'secrets', name);
  if (known === undefined) return true;
  const file = digestFileOf(known, env);
  return !existsSync(file) || readFileSync(file, 'utf8') !== digestOf(known, data);
}

async function storeSecret(
  client: OrionClient,
  value: StoredValue,
  { env, say }: Reporting,
): Promise<boolean> {
  if (!(await mayChangeSecret(client, value, env))) return false;
  const { name, data } = value;
  const secret = await client.putSecret(name, data, { staged: true }); // S3
  const file = digestFileOf(secret, env);
  try {
    makeDirectories(dirname(file), 0o700);
    writeFileSync(file, digestOf(secret, data), { mode: 0o600 });
  } catch (error) {
    say(`warning: the next start will set ${name} again, and replace its replicas: ${messageOf(error)}`);
  }
  return true;
}
