// Plans the deployment of a commit: by the given files, else by its orion.yaml, else by its Compose file, else as `orion start` would.
//
// D1. It reads nothing outside the checkout (checkout.ts), and no environment.
// D2. The plan does not depend on the path of the checkout, which is temporary and on no node.
// D3. A commit with nothing to deploy is an error, because an empty plan would prune the app.
// D4. The app owns everything, whatever `metadata.name` says, so a commit cannot change another app.

import { readdirSync, realpathSync, statSync } from 'node:fs';
import { join, relative as relativePath } from 'node:path';
import { Readable } from 'node:stream';
import { remoteCluster } from '../importing/compose/translate/app.ts';
import { defaultPortOf } from '../importing/default-port.ts';
import { documentOfDraft, editsOf, type ManifestDraft, programsOf, summaryOf } from '../importing/draft.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import type { Manifest } from '../model/command.ts';
import {
  type ClusterFacts,
  type CommitPlan,
  planLimits,
  type StoredValue,
  type UnsetUse,
} from '../model/commit-plan.ts';
import type { Commit } from '../model/commit.ts';
import { renderManifests } from '../model/manifest/manifest.ts';
import { ownedManifest } from '../model/manifest/owned.ts';
import { withRoutesOfFile } from '../model/manifest/single.ts';
import { isHttpPort } from '../model/network/port-schemes.ts';
import { assertInCheckout, inCheckout } from './checkout.ts';
import { type Definition, definitionBy, detectDefinition } from './definition.ts';
import { labelAsImported } from './detect/origin.ts';
import { isContainer, type Program } from './detect/program.ts';
import { type PublishedPort, startedService } from './detect/service.ts';
import { ManifestFiles } from './manifest-file.ts';
import type { UploadedArchive } from './mounted-archives.ts';

export interface PlanRequest {
  /** The checkout. */
  readonly root: string;
  /** The directory of the app, relative to `root`. */
  readonly path: string;
  readonly app: string;
  readonly commit: Commit;
  readonly cluster: ClusterFacts;
  /** For a Compose file. */
  readonly variables?: Readonly<Record<string, string>> | undefined;
  /** The files to deploy from, relative to `path`. Empty: they are detected. */
  readonly files?: readonly string[] | undefined;
  /** The user chooses `files` with an option of `git push`, not of `orion git follow`. */
  readonly isPush?: boolean;
  /** As `orion start --port`. */
  readonly publish?: PublishedPort | undefined;
  /** As `orion start --yes`. */
  readonly ignoresEdits?: boolean;
}

export interface PlannedCommit {
  readonly plan: CommitPlan;
  /** The plan's manifests and archives. They read from the checkout, and the caller releases them. */
  readonly files: ManifestFiles;
  /** The content of `plan.archives`. */
  readonly archives: readonly UploadedArchive[];
  readonly unset: readonly UnsetUse[];
}

interface Content {
  readonly files: ManifestFiles;
  readonly notes: readonly string[];
  readonly values?: readonly StoredValue[];
  readonly basis?: CommitPlan['basis'];
  readonly unset?: readonly UnsetUse[];
}

type Project = Content & { readonly definedBy: readonly string[] };

const context = { stdin: Readable.from([]), stderr: process.stderr, env: {} };

/** Throws an OrionError for the author of the commit. Its paths are relative to the repository. */
export async function planCommit(request: PlanRequest): Promise<PlannedCommit> {
  const root = realpathSync.native(request.root);
  const relative = (text: string): string => text.replaceAll(`${root}/`, '').replaceAll(root, '.');
  let project: Project | undefined;
  try {
    project = await inCheckout(root, () => projectIn(join(root, request.path, '.'), request));
    const { notes, values = [], basis, unset = [], definedBy } = project;
    const files = project.files.map(({ manifest, file }) => ({
      manifest: ownedManifest(manifest, request.app, request.commit), // D4
      file: relative(file),
    }));
    if (files.manifests.every(isEmpty))
      throw new OrionError('INVALID', 'the manifest lists nothing to deploy');
    const outgoing = files.outgoing(request.cluster);
    const archives = [...files.archives, ...outgoing.archives];
    const manifests = renderManifests(outgoing.manifests);
    assertPortable(manifests, root);
    const plan = {
      manifests,
      archives: archives.map(({ source: { digest, bytes } }) => ({ digest, bytes })),
      values: [...values],
      ...(basis && { basis }),
      ...(request.files && { files: [...definedBy], unset: [...unset] }),
      notes: notes
        .slice(-planLimits.notesMax) // The urgent ones are last.
        .map((note) => relative(note).slice(0, planLimits.noteCharsMax)),
    };
    return { plan, files, archives, unset };
  } catch (error) {
    project?.files.release();
    throw isOrionError(error) ? new OrionError(error.code, relative(error.message), { cause: error }) : error;
  }
}

async function projectIn(directory: string, request: PlanRequest): Promise<Project> {
  assertInCheckout(directory);
  if (statSync(directory, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new OrionError('USAGE', `the commit has no directory ${directory}`);
  if (readdirSync(directory).every((name) => name === '.git'))
    throw new OrionError('USAGE', 'the commit has no files');
  const { cluster, files: kept = [] } = request;
  if (kept.length === 0) return projectBy(detectDefinition(directory, cluster), directory, request);
  const definition = definitionBy(kept, directory, `choose another file with ${choiceOf(['FILE'], request)}`);
  const project = await projectBy(definition, directory, request);
  const found = detectQuietly(directory, cluster);
  if (found.every((file) => kept.includes(file))) return project;
  const note = `it is deployed from ${kept.join(', ')}. To use ${found.join(', ')} instead: ${choiceOf(found, request)}`;
  return { ...project, notes: [...project.notes, note] };
}

/** How the user chooses `files`. */
const choiceOf = (files: readonly string[], { app, isPush }: PlanRequest): string =>
  isPush === true
    ? `${files.map((file) => `-o file=${file}`).join(' ')} in the next push`
    : `orion git follow ${app} ${files.map((file) => `--file ${file}`).join(' ')}`;

/** A file that is not deployed must not fail the commit. */
function detectQuietly(directory: string, cluster: ClusterFacts): readonly string[] {
  try {
    return detectDefinition(directory, cluster)?.files ?? [];
  } catch (error) {
    if (isOrionError(error)) return [];
    throw error;
  }
}

async function projectBy(
  definition: Definition | undefined,
  directory: string,
  request: PlanRequest,
): Promise<Project> {
  if (definition === undefined) {
    throw new OrionError(
      'USAGE',
      'orion does not know how to run this commit: add an orion.yaml (orion init writes one), a Compose file, a Dockerfile or a Procfile',
    );
  }
  const definedBy = definition.files;
  if (definition.kind === 'program') return { ...(await started(definition.program, request)), definedBy };
  const paths = definedBy.map((name) => join(directory, name));
  const [file = ''] = paths;
  if (request.publish !== undefined)
    throw new OrionError('USAGE', `${file} decides the ports: publish the port there`);
  if (definition.kind === 'manifest')
    return { files: await ManifestFiles.read(paths, context), notes: [], definedBy };
  const { app, cluster, variables, files: kept = [] } = request;
  const options = { name: app, profiles: [], env: {}, variables, environment: undefined };
  if (definition.kind === 'processes') {
    const { draftOfFile } = await import('./other-tools/convert-file.ts');
    const draft = await draftOfFile(file, { ...options, cluster });
    return { ...(await imported(draft, file, request)), values: draft.stored, definedBy };
  }
  const { importCompose } = await import('./other-tools/compose/compose.ts');
  // At first, COMPOSE_FILE may name other files.
  const files = kept.length > 0 ? paths : undefined;
  const draft = importCompose([directory], { ...options, files }, remoteCluster(cluster));
  return {
    ...(await imported(draft, file, request)),
    values: draft.stored,
    basis: 'compose',
    unset: draft.unset,
    definedBy: draft.files.map((one) => relativePath(directory, one)),
  };
}

async function imported(draft: ManifestDraft, file: string, request: PlanRequest): Promise<Content> {
  const notes = summaryOf(draft);
  const edits = editsOf(draft);
  // A deployment keeps only the beginning of a long message.
  const refusal = (reason: string): OrionError =>
    new OrionError('USAGE', [reason, ...(edits.length > 0 ? edits : notes)].join('\n  '));
  if (programsOf(draft).length === 0) throw refusal(`nothing in ${file} can be started`);
  if (request.ignoresEdits !== true && edits.length > 0) {
    const choice = request.files?.length ? `, and choose it with ${choiceOf(['orion.yaml'], request)}` : '';
    throw refusal(
      `${file} needs an edit: change it, or commit the result of orion import as orion.yaml${choice}`,
    );
  }
  labelAsImported(draft);
  return { files: await ManifestFiles.of(documentOfDraft(draft), context), notes };
}

async function started(program: Program, { app, cluster, publish }: PlanRequest): Promise<Content> {
  // The first commits of a server may not listen yet.
  const detectsPort = (cluster.service?.spec.ports.length ?? 0) === 0;
  const port = publish ?? (detectsPort ? defaultPort(program, app, cluster) : undefined);
  const wishes = { name: app, publish: port, replicas: undefined, env: {}, detectsPort };
  const { manifest, notes } = startedService(program, wishes, cluster.service);
  const whole = cluster.service && withRoutesOfFile(manifest, cluster.service, cluster.routes ?? []);
  return {
    files: await ManifestFiles.of(whole ?? manifest, context),
    notes: [`${app} runs ${program.description}`, ...notes],
    basis: 'detected',
  };
}

/** Unlike a process, a container is reachable from other machines only at a published port. So a web server gets one. */
function defaultPort(program: Program, app: string, cluster: ClusterFacts): PublishedPort | undefined {
  const { port } = program;
  if (!isContainer(program) || port === undefined || (port !== 'PORT' && !isHttpPort(port))) return undefined;
  return { outer: defaultPortOf(app, cluster), inner: undefined };
}

/** An empty manifest would prune the app (D3). */
const isEmpty = ({ services, jobs = [], routes = [], sections = {} }: Manifest): boolean =>
  [services, jobs, routes, ...Object.values(sections)].flat().length === 0;

/** Refuses a path into the checkout that a file has computed, such as from `__dirname` in an ecosystem file (D2). */
function assertPortable(manifests: string, root: string): void {
  const value = manifests.split('"').find((text) => text.includes(root));
  if (value === undefined) return;
  throw new OrionError(
    'INVALID',
    `"${value}" is written as an absolute path into the checkout, which no node has`,
  );
}
