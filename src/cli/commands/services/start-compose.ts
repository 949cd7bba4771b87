// What `orion start` does for a Compose file besides applying a manifest: it looks at the cluster before the import,
// and stores the secrets and settings that the manifest refers to.
//
// S1. Setting a secret replaces the replicas that use it, and its value cannot be read back. So the user's
//     configuration directory keeps a digest of each value with its version, and an unchanged secret is not set again.
//     A digest in the cluster would let every viewer guess passwords.

import { createHash } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { dirname, join } from 'node:path';
import type { OrionClient } from '../../../client/index.ts';
import { isOrionError, messageOf } from '../../../lib/errors.ts';
import type { Node, Secret } from '../../../model/objects.ts';
import { makeDirectories } from '../../../platform/fs/directories.ts';
import { contextFileOf, type Environment } from '../../connection/context-file.ts';
import { objectName } from '../../kinds.ts';
import { type ComposeDraft, importCompose } from '../../project/import/compose/compose.ts';
import type { LoadOptions } from '../../project/import/compose/load/project.ts';
import type { Cluster, Stored } from '../../project/import/compose/translate/app.ts';
import { findObject } from '../inspect/observe.ts';

/** Keeps an app on the node that has its files. The value is the name of that node. */
const nodeLabel = 'orion/node';

/** Imports a Compose project for the cluster of `client`. */
export async function importFor(
  client: OrionClient,
  paths: readonly string[],
  options: LoadOptions,
): Promise<ComposeDraft> {
  const [{ mode }, settings, services, nodes] = await Promise.all([
    client.security(),
    client.listAll('settings'),
    client.listAll('services'),
    client.listAll('nodes'),
  ]);
  return importCompose(paths, options, {
    isSecure: mode === 'locked',
    settings: new Set(settings.items.map(({ metadata }) => metadata.name)),
    mountSources: new Set(
      services.items.flatMap(({ spec }) => spec.mounts ?? []).map(({ source }) => source),
    ),
    localNodes: localNodesOf(nodes.items),
  });
}

function localNodesOf(nodes: readonly Node[]): Cluster['localNodes'] {
  const own = new Set(
    Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
  );
  const local = nodes.filter(({ status }) => own.has(status.address) || status.address.startsWith('127.'));
  const [first] = local;
  if (first === undefined) return { kind: 'none' };
  return local.length === nodes.length
    ? { kind: 'all' }
    : { kind: 'some', labels: { [nodeLabel]: first.metadata.name } };
}

interface Reporting {
  readonly env: Environment;
  readonly say: (text: string) => void;
}

/** Gives the cluster what the manifest of `draft` refers to. */
export async function prepareCluster(
  client: OrionClient,
  draft: ComposeDraft,
  reporting: Reporting,
): Promise<void> {
  const placements = draft.services.map(
    (service) => service.get('placement') as { labels?: Record<string, string> } | undefined,
  );
  const node = placements.map((placement) => placement?.labels?.[nodeLabel]).find(Boolean);
  if (node !== undefined && (await client.get('nodes', node)).metadata.labels[nodeLabel] !== node) {
    await client.label(node, { [nodeLabel]: node });
  }
  for (const value of draft.stored) {
    const isSet = await (value.kind === 'secret'
      ? storeSecret(client, value, reporting)
      : storeSetting(client, value));
    if (isSet) reporting.say(`${objectName(value.kind, value.name)} set`);
  }
}

async function storeSetting(client: OrionClient, { name, data, isGenerated }: Stored): Promise<boolean> {
  if ((await findObject(client, 'settings', name))?.spec.data === data) return false;
  try {
    await client.putSetting(name, data, { ifNoneMatch: isGenerated });
    return true;
  } catch (error) {
    if (isGenerated && isOrionError(error, 'PRECONDITION_FAILED')) return false;
    throw error;
  }
}

/** S1. */
async function storeSecret(
  client: OrionClient,
  { name, data }: Stored,
  { env, say }: Reporting,
): Promise<boolean> {
  const directory = join(dirname(contextFileOf(env)), 'secret-digests');
  const fileOf = ({ metadata }: Secret): string =>
    join(directory, encodeURIComponent(`${name}.${metadata.uid}.${metadata.createdAt}`));
  const digestOf = ({ spec }: Secret): string =>
    createHash('sha256').update(`${spec.version} ${data}`).digest('hex');
  const known = await findObject(client, 'secrets', name);
  if (
    known !== undefined &&
    existsSync(fileOf(known)) &&
    readFileSync(fileOf(known), 'utf8') === digestOf(known)
  )
    return false;
  const secret = await client.putSecret(name, data);
  try {
    makeDirectories(directory, 0o700);
    writeFileSync(fileOf(secret), digestOf(secret), { mode: 0o600 });
  } catch (error) {
    say(`warning: the next start will set ${name} again, and replace its replicas: ${messageOf(error)}`);
  }
  return true;
}
