// Makes every check of a project's start while its containers still run. It changes nothing.
//
// It takes the steps of the real start, as if the containers had stopped and the cluster had the machine's ports, and lets the cluster
// try the apply and the conversion. So a new refusal of `orion start` is in the plan, too.

import type { OrionClient } from '../../../client/index.ts';
import { documentOfDraft, editsOf, namedPath } from '../../../importing/draft.ts';
import type { Neighbours } from '../../../importing/other-users.ts';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import type { StoredValue } from '../../../model/commit-plan.ts';
import { requestFor } from '../../../model/manifest/manifest.ts';
import { isOpenNode } from '../../../model/scheduling/node.ts';
import { labelAsImported } from '../../../project/detect/origin.ts';
import { ManifestFiles } from '../../../project/manifest-file.ts';
import type { Terminal } from '../../output/terminal.ts';
import { ComposeStart } from '../services/start-compose.ts';
import { assertSameProject, programsIn } from '../services/start-owner.ts';
import { replaceableValues } from '../services/stored-values.ts';
import { diskOf } from './host/written-file.ts';
import { assertConvertible, assertIsolable } from './preparation.ts';
import type { Subject } from './relations.ts';

export interface Rehearsal {
  readonly client: OrionClient;
  readonly terminal: Terminal;
  readonly node: string;
  /** The setting `orion-hosts` as it will be. */
  readonly hosts: string | undefined;
}

/** Why the start would be refused. Empty if it would not. Throws if the cluster cannot say. */
export async function refusalsOf(
  subject: Subject,
  neighbours: Neighbours,
  rehearsal: Rehearsal,
): Promise<readonly string[]> {
  try {
    await assertIsolable(rehearsal.client, rehearsal.node, subject.draft);
    await assertConvertible(rehearsal.client, rehearsal.node, subject);
    // One that has begun is stopped already, and its conversion may be in flight.
    return subject.isBegun ? [] : await rehearse(subject, neighbours, rehearsal);
  } catch (error) {
    if (!isOrionError(error, 'CONFLICT', 'INVALID', 'MALFORMED', 'USAGE', 'TOO_LARGE', 'FORBIDDEN'))
      throw error;
    return error.message.replace(/\.? Nothing was changed\.$/, '').split('\n');
  }
}

async function rehearse(
  { project }: Subject,
  neighbours: Neighbours,
  { client, terminal, node, hosts }: Rehearsal,
): Promise<readonly string[]> {
  const { paths, options } = project;
  const running = project.containers.filter(({ isRunning }) => isRunning);
  const assumed = {
    disk: diskOf(project),
    hosts,
    stopped: [...running.map(({ name }) => name), ...(neighbours.bound ?? [])],
    freePorts: running.flatMap(({ ports }) => ports.map(({ published }) => published)),
  };
  const request = {
    paths,
    options: { ...options, adapts: true, isPlan: true },
    protect: true,
    move: false,
    yes: true,
  };
  const compose = await ComposeStart.read(client, { ...request, neighbours, assumed }, terminal);
  await compose.plan();
  const { draft, conversion } = compose;
  const edits = editsOf(draft);
  if (edits.length > 0) return edits;
  // The dry run of the apply does not know that the data will be here.
  if ((conversion ?? compose.bindTo) !== undefined && !isOpenNode(await client.get('nodes', node)))
    return [`its data is on ${node}, which is cordoned or down: see \`orion describe node ${node}\``];
  await assertSameProject(client, draft, { programs: await programsIn(client), isNamed: false });
  await replaceableValues(client, draft);
  const unplaced = await tryApply(client, compose, terminal);
  if (conversion !== undefined) await client.convert(draft.name, conversion, { dryRun: true });
  return unplaced;
}

/** The real start stores each value by itself, so together they may exceed one request. */
function fitted(values: readonly StoredValue[]): StoredValue[] {
  const charsMax = limits.bodyBytesMax / 2;
  if (JSON.stringify(values).length <= charsMax) return [...values];
  const filler = 'x'.repeat(charsMax / 2 / values.length);
  return values.map((one) => (one.data.length > filler.length ? { ...one, data: filler } : one));
}

/** Returns why the app would get no node. Its secrets and settings are in the same request, since they are not stored yet. */
async function tryApply(
  client: OrionClient,
  { draft, bindTo }: ComposeStart,
  { context }: Terminal,
): Promise<readonly string[]> {
  labelAsImported(draft);
  let files: ManifestFiles | undefined;
  try {
    files = await ManifestFiles.of(documentOfDraft(draft), context);
    const isSecure = files.hasMountedFiles && (await client.security()).mode === 'locked';
    const { text: manifests } = requestFor(files.outgoing({ isSecure }).manifests);
    const { placement = [] } = await client.deploy(
      { manifests, values: fitted(draft.stored) },
      { dryRun: true, bindTo },
    );
    const reasons = placement.flatMap(({ node, reason }) => (node === null ? (reason ?? []) : []));
    return [...new Set(reasons)].map((reason) => `it would not start: ${reason}`);
  } catch (error) {
    if (!isOrionError(error) || error.issues.length === 0) throw error;
    const lines = error.issues.map(({ path, message }) => `${namedPath(draft, path)}: ${message}`);
    throw new OrionError(error.code, lines.join('\n'), { cause: error });
  } finally {
    files?.release();
  }
}
