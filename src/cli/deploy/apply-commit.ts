// Applies the plan of a commit with the user's rights.

import type { Writable } from 'node:stream';
import type { OrionClient } from '../../client/index.ts';
import { lossesText } from '../../importing/losses.ts';
import { OrionError } from '../../lib/errors.ts';
import { type ClusterFacts, clusterFactsOf } from '../../model/commit-plan.ts';
import { clusterSizeOf } from '../../model/data-facts.ts';
import type { Service } from '../../model/objects.ts';
import { rolloutOf } from '../../model/services/rollout.ts';
import { composeDataText, volumesIn } from '../../model/volumes/compose-data.ts';
import type { PlannedCommit } from '../../project/plan.ts';
import type { ApplyResponse } from '../../protocol/api/api.ts';
import { printable } from '../../views/text.ts';
import { findObject } from '../commands/inspect/observe.ts';
import { applyFiles } from '../commands/services/apply.ts';
import { readLosses } from '../commands/services/read-losses.ts';
import { ownerOf, programsIn } from '../commands/services/start-owner.ts';
import { type Reporting, storeValues } from '../commands/services/stored-values.ts';
import { listItems } from '../connection/endpoints.ts';
import { readStackSource } from '../connection/stack-source.ts';
import { objectName } from '../kinds.ts';

export async function readClusterFacts(client: OrionClient, app: string): Promise<ClusterFacts> {
  const [{ mode }, services, settings, volumes, nodes, cluster] = await Promise.all([
    client.security(),
    listItems(client, 'services'),
    listItems(client, 'settings'),
    listItems(client, 'volumes'),
    listItems(client, 'nodes'),
    client.cluster(),
  ]);
  const isSecure = mode === 'locked';
  const stacks = await readStackSource(client, isSecure);
  return clusterFactsOf(app, {
    isSecure,
    services,
    settings,
    volumes,
    nodes,
    stacks,
    ...clusterSizeOf(cluster),
  });
}

/** Throws `CONFLICT` if the next commit of a followed repository would undo a push to `app`. */
export async function assertNotFollowed(client: OrionClient, app: string): Promise<void> {
  if ((await findObject(client, 'repositories', app))?.spec.paused !== false) return;
  throw new OrionError(
    'CONFLICT',
    `${app} follows a repository: push there, or run orion git pause ${app} first`,
  );
}

interface ApplyOptions extends Reporting {
  readonly app: string;
  readonly prune: boolean;
  readonly stderr: Writable;
}

/** Throws `CONFLICT` if the commit would empty a value, replace a mount or miss data of Compose, unless that `isAccepted`. */
export async function checkLosses(
  client: OrionClient,
  { plan, files, unset }: PlannedCommit,
  { app, env, say, isAccepted }: Reporting & { readonly app: string; readonly isAccepted: boolean },
): Promise<void> {
  const [found] =
    plan.basis === 'compose' ? await client.findComposeData(app, volumesIn(files.manifests)) : [];
  if (found !== undefined) {
    const text = printable(composeDataText(app, found));
    if (!isAccepted) throw new OrionError('CONFLICT', `${text} To start without it, push again with -o yes.`);
    say(`warning: ${text}`);
  }
  const losses = await readLosses(
    client,
    { app, stored: plan.values, manifests: files.manifests, unset },
    env,
  );
  if (losses.length === 0) return;
  const text = lossesText(losses).split('\n').map(printable).join('\n');
  if (!isAccepted)
    throw new OrionError('CONFLICT', `${text}\nPush a fix, or push again with -o yes to deploy it as shown.`);
  say(`warning: ${text}`);
}

/** `changed`: the services with a new revision. */
export async function applyCommit(
  client: OrionClient,
  { plan, files }: PlannedCommit,
  { app, prune, stderr, ...reporting }: ApplyOptions,
): Promise<{ readonly response: ApplyResponse; readonly changed: readonly Service[] }> {
  const before = (await programsIn(client)).filter((one) => ownerOf(one) === app);
  const dryRun = (): Promise<unknown> => applyFiles(client, files, { dryRun: true, prune, stderr });
  await storeValues(client, { name: app, stored: plan.values }, { ...reporting, dryRun });
  const response = await applyFiles(client, files, { prune, stderr });
  const listed = new Set(response.changes.map(({ kind, name }) => objectName(kind, name)));
  for (const name of before.map(({ kind, metadata }) => objectName(kind, metadata.name)))
    if (!listed.has(name))
      reporting.say(`note: ${name} is not in the commit, and stays: -o prune deletes it`);
  const revisions = new Map(
    before.flatMap((one) => (one.kind === 'Service' ? [[one.metadata.name, one.status.revision]] : [])),
  );
  const changed: Service[] = [];
  for (const name of files.serviceNames) {
    const service = await client.get('services', name);
    if (service.status.revision !== revisions.get(name)) changed.push(service);
    // Otherwise the earlier failure would reject the push, although its cause may be gone.
    else if (rolloutOf(service, []).state === 'failed') changed.push(await client.restart(name));
  }
  return { response, changed };
}

/** Undefined if the cluster cannot validate the manifests, because it lacks values that they refer to. */
export async function dryRunCommit(
  client: OrionClient,
  { plan, files }: PlannedCommit,
  { prune, say, stderr }: ApplyOptions,
): Promise<ApplyResponse | undefined> {
  const missing: string[] = [];
  for (const { kind, name } of plan.values)
    if ((await findObject(client, `${kind}s`, name)) === undefined) missing.push(objectName(kind, name));
  if (missing.length === 0) return applyFiles(client, files, { dryRun: true, prune, stderr });
  say(`would set ${missing.join(', ')}, and then deploy ${files.serviceNames.join(', ')} (dry run)`);
  return undefined;
}
