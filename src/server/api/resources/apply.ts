// `POST /api/apply`: applies manifests atomically. `POST /api/deploy` does so together with secrets and settings.

import type { FastifyReply } from 'fastify';
import { assert } from '../../../lib/assert.ts';
import { isOrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { appNameOf } from '../../../model/apps.ts';
import type { CommandBody, CommandResult, Manifest } from '../../../model/command.ts';
import { verdictUnder } from '../../../model/holds/admission.ts';
import { holdOfService } from '../../../model/holds/hold.ts';
import { programsIn } from '../../../model/jobs/jobs.ts';
import { mistakesIn, mistakeText } from '../../../model/manifest/mistakes.ts';
import { originsIn, withoutOrigins } from '../../../model/manifest/mounted-archives.ts';
import { archivesOf } from '../../../model/services/mounted-files.ts';
import { siteLevel } from '../../../model/services/site-schema.ts';
import { volumeNamesOf } from '../../../model/services/volumes.ts';
import { sharedDirectoryOf, writersWarningsOf } from '../../../model/volumes/writers.ts';
import type { ApplyResponse } from '../../../protocol/api/api.ts';
import type { ArchiveName } from '../../../protocol/api/archives.ts';
import type { Applied } from '../../peer/control-plane.ts';
import { isPartial } from '../../state/apply/removed-routes.ts';
import { rowsOf } from '../../state/rows.ts';
import { isStrict } from '../../state/segments.ts';
import type { View } from '../../state/view.ts';
import type { Bodies } from '../bodies.ts';
import { restrictedRoleOf } from '../callers.ts';
import { accepted, sendJson } from '../context.ts';
import { type Call, handle, type Handler } from '../handle.ts';
import { type BodyText, bodyTextOf, flag, leftMs } from '../request.ts';
import { manifestSpec } from '../spec/objects.ts';
import { submit } from '../submit.ts';
import { diffOf, valueDiffOf } from './diff.ts';
import { sealFileKeys } from './file-keys.ts';
import { isolationWarnings } from './isolation-notices.ts';
import { keepWarnings } from './keep-warnings.ts';
import { networkWarnings, nodeNetworkWarnings } from './network-warnings.ts';
import { routesWithoutCa, stayingRoutes } from './route-warnings.ts';
import { candidatesFor } from './secrets.ts';
import { versionWarnings } from './version-warnings.ts';

type ApplyCommand = Extract<CommandBody, { readonly kind: 'manifest.apply' }>;
/** `body` has the manifests. */
type Content = Pick<ApplyCommand, 'values' | 'isNew'> & { readonly body: BodyText };

export const applyRoutes: readonly Handler[] = [
  handle(manifestSpec.apply, (call) => apply(call, async () => ({ body: bodyTextOf(call.request) }))),
  handle(manifestSpec.deploy, (call) => apply(call, () => readDeployment(call))),
];

async function readDeployment({ context, request, readBody }: Call<string, 'DeployBody'>): Promise<Content> {
  const { manifests, values, isNew } = await readBody();
  const secrets = values
    .filter(({ kind }) => kind === 'secret')
    .map(({ name, data }) => context.registrar.sealSecret(name, Buffer.from(data)));
  const settings = values
    .filter(({ kind }) => kind === 'setting')
    .map(({ name, data, isGenerated = false }) => ({ name, data, isGenerated }));
  return {
    body: { ...bodyTextOf(request), text: manifests, format: 'yaml' },
    values: { secrets, settings },
    isNew,
  };
}

/** How long the warnings of an apply wait for this peer's state. */
const catchUpMs = 500;

async function apply(call: Call, read: () => Promise<Content>): Promise<FastifyReply> {
  const { context, request, reply, view } = call;
  const query = call.readQuery();
  const dryRun = flag(query, 'dryRun');
  const prune = flag(query, 'prune');
  const bindTo = query['bindTo'];
  const preconditions = call.readPreconditions();
  const { body, ...more } = await read();
  const parsed = await context.bodies.manifests(body);
  const isDeveloper = restrictedRoleOf(request.raw) !== undefined;
  const origins = isDeveloper || view.level < siteLevel ? [] : originsIn(parsed);
  const { manifests, ...fileKeys } = await sealFileKeys(withoutOrigins(parsed), {
    view: context.unredactedView,
    registrar: context.registrar,
    openSecret: (use) => context.registrar.openSecret(use),
    archives: context.ports.archives,
    catchUp: () => context.controlPlane.readBarrier(),
    isDeveloper,
  });
  const command: ApplyCommand = {
    kind: 'manifest.apply',
    manifests,
    prune,
    ...(bindTo !== undefined && { bindTo }),
    ...candidatesFor(view, context.registrar, manifests),
    ...fileKeys,
    ...(origins.length > 0 && { origins }),
    ...preconditions,
    ...more,
  };
  if (dryRun) return sendJson(reply, 200, await tried(call, command, body));
  await context.ports.archives.ensure(archivesIn(command), leftMs(body) - limits.commitReserveMs);
  const { index, result } = await submit(context, request, command);
  const located = await withLines(context.bodies, body, result);
  const response = responseOf('accepted', { index, result: located });
  // A follower may not have applied the entry yet. The apply has succeeded even if it cannot catch up.
  if (isStrict(view) && view.appliedIndex < index)
    await context.controlPlane.readBarrier(Math.min(catchUpMs, leftMs(body))).catch(() => undefined);
  const warnings = [
    ...stopped(view, response),
    ...routeWarnings(view, command, response),
    ...volumeWriterWarnings(view, manifests),
    ...keepWarnings(view, index, (volume) => context.ports.addVolumeReports(volume, view)),
    ...networkWarnings(view, manifests),
    ...nodeNetworkWarnings(view, manifests),
    ...isolationWarnings(view, manifests),
    ...versionWarnings(view, manifests, index),
    ...directoryWriterWarnings(manifests),
    ...mistakesOf(command),
  ];
  return sendJson(reply, 202, warnings.length === 0 ? response : { ...response, warnings });
}

/** Lists each archive once. */
export function archivesIn({ manifests }: Pick<ApplyCommand, 'manifests'>): readonly ArchiveName[] {
  const sources = manifests.flatMap(programsIn).flatMap(({ spec }) => archivesOf(spec));
  return [...new Map(sources.map((source) => [source.digest, source])).values()];
}

/** Adds manifest lines to the issues that apply found, unless looking them up takes too long. */
async function withLines(bodies: Bodies, body: BodyText, result: CommandResult): Promise<CommandResult> {
  if (result.kind !== 'refused' || result.issues.length === 0) return result;
  const paths = result.issues.map(({ path }) => path);
  const lines = await bodies.lines(body, paths).catch((error: unknown) => {
    if (isOrionError(error, 'BUSY')) return [];
    throw error;
  });
  const issues = result.issues.map((issue, at) => {
    const line = lines[at];
    return line === undefined ? issue : { ...issue, line };
  });
  return { ...result, issues };
}

async function tried(
  { context: { controlPlane, bodies, planner, turns }, request, view }: Call,
  command: ApplyCommand,
  body: BodyText,
): Promise<ApplyResponse> {
  const {
    result,
    changes,
    revisions = [],
  } = await controlPlane.dryRun(command, leftMs(body), restrictedRoleOf(request.raw));
  const located = await withLines(bodies, body, result);
  const response = responseOf('dryRun', { index: view.appliedIndex, result: located });
  const { placement, warnings } = await turns.run(planner.dryRun(changes));
  return {
    ...response,
    diff: [...diffOf(changes), ...revisions.flatMap(({ row }) => valueDiffOf(view, row))],
    placement,
    warnings: [
      ...warnings,
      ...stopped(view, response),
      ...routeWarnings(view, command, response),
      ...directoryWriterWarnings(command.manifests),
      ...mistakesOf(command),
    ],
  };
}

/** Services and jobs that do not run as applied yet: an apply starts none, and may have to wait for an undo. */
const stopped = (view: View, { changes }: ApplyResponse): readonly string[] =>
  changes.flatMap(({ kind, name, action }) => {
    if (action === 'deleted') return [];
    const job = kind === 'Job' ? view.table('job').get(name) : undefined;
    if (job?.status.stopped !== undefined)
      return `job "${name}" is stopped and stays so: \`orion start app/${appNameOf(job)}\` runs it`;
    const service = kind === 'Service' ? view.services.get(name) : undefined;
    if (service?.spec.stopped === true)
      return `service "${name}" is stopped and stays so: \`orion start ${name}\` runs it`;
    const hold = service && action !== 'unchanged' ? holdOfService(service) : undefined;
    return verdictUnder(hold, 'edit') === 'wait' ? `service "${name}" changes after ${hold?.title}` : [];
  });

const routeWarnings = (view: View, command: ApplyCommand, response: ApplyResponse): readonly string[] => [
  ...idleRoutes(view, response),
  ...(isPartial(command) ? [] : stayingRoutes(view, command.manifests, response)),
  ...routesWithoutCa(view, command.manifests),
  ...plainModelRoutes(command),
];

/** Routes that lose their service: those of other owners, which stay. */
export function idleRoutes(view: View, { changes }: ApplyResponse): readonly string[] {
  const gone = changes.filter(({ action }) => action === 'deleted');
  const isGone = (kind: 'Service' | 'Route', name: string | undefined): boolean =>
    gone.some((one) => one.kind === kind && one.name === name);
  if (!gone.some(({ kind }) => kind === 'Service')) return [];
  return [...view.table('route').values()].flatMap(({ metadata: { name }, spec }) =>
    isGone('Service', spec.service) && !isGone('Route', name)
      ? [`route "${name}" returns 503 from now on: its service "${spec.service}" is deleted`]
      : [],
  );
}

const plainModelRoutes = ({ manifests }: ApplyCommand): readonly string[] =>
  manifests
    .flatMap(({ routes = [] }) => routes)
    .filter(({ spec }) => spec.models !== undefined && spec.tls === 'off')
    .map(
      ({ name }) =>
        `route "${name}" serves models without TLS, so keys and prompts are not encrypted: add tls: auto`,
    );

/** Warns of several writers on one volume. `view` is the state after the apply. */
function volumeWriterWarnings(view: View, manifests: readonly Manifest[]): readonly string[] {
  const names = new Set(manifests.flatMap(programsIn).flatMap(({ spec }) => volumeNamesOf(spec)));
  return [...names].flatMap((name) => {
    const volume = view.table('volume').get(name);
    return volume === undefined ? [] : writersWarningsOf(volume, rowsOf(view));
  });
}

const directoryWriterWarnings = (manifests: readonly Manifest[]): readonly string[] =>
  manifests
    .flatMap(({ services }) => services)
    .flatMap(({ name, spec }) => {
      const directory = (spec.scale?.max ?? spec.replicas) > 1 ? sharedDirectoryOf(spec) : undefined;
      return directory === undefined
        ? []
        : `replicas of service "${name}" that run on one node all write to ${directory}, which corrupts the data of most programs: set placement.apart, or mark the mount as shared if that is intended`;
    });

const mistakesOf = ({ manifests }: ApplyCommand): readonly string[] =>
  manifests.flatMap(mistakesIn).slice(0, limits.issuesMax).map(mistakeText);

export function responseOf(status: ApplyResponse['status'], applied: Applied): ApplyResponse {
  const result = accepted(applied.result);
  assert(result.kind === 'applied', 'a manifest is applied or refused');
  return { status, resourceVersion: String(applied.index), changes: result.changes };
}
