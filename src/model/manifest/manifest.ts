// Validates orion.yaml and normalises it into the form that commands carry.
//
// M1. Input without an effect is rejected: an unknown key is an error with its path and line.
// M2. All errors are reported at once.
// M3. The normal form is itself a manifest: the output of `renderManifests` parses to the same value.
// M4. No string contains NUL or an unpaired surrogate, which a process or the log cannot represent.

import type { z } from 'zod';
import { isOrionError, type Issue, OrionError } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { utf8Bytes } from '../../lib/utf8.ts';
import type { Manifest, ManifestJob, ManifestService } from '../command.ts';
import { compactYaml } from '../documents/compact-yaml.ts';
import { type DocumentFormat, parseDocuments, type SourceDocument } from '../documents/document.ts';
import { issueMessage } from '../documents/issue-message.ts';
import { modelLimits } from '../limits.ts';
import { storedPorts, writtenPorts } from '../network/published-ports.ts';
import { type JobSpec, type ServiceSpec, sharedWithJobs } from '../objects.ts';
import { storedPlacement } from '../scheduling/placement.ts';
import { storedFields, writtenFields } from '../security/secret-references.ts';
import { normalPath } from '../services/binding.ts';
import { type Check, checkDefaults, type Health, startSecondsDefault } from '../services/health.ts';
import { imageVolumesFor, withoutImageMounts } from '../services/image-volumes.ts';
import { isExternalModel } from '../services/models.ts';
import { rolloutDefaults } from '../services/rollout-policy.ts';
import { scaleDefaults } from '../services/scaling.ts';
import { storedStop, writtenStop } from '../services/stop-signal.ts';
import { storedUpdate } from '../services/update-schema.ts';
import { storedContainer, storedDevice } from './containers.ts';
import { filesWithPaths, storedNamedFiles, withWrittenFiles } from './files.ts';
import { foreignKind, foreignProgram, formFor } from './foreign-files.ts';
import { longFormOf } from './forms.ts';
import { storedHooks } from './hooks.ts';
import { storedJobFields } from './jobs.ts';
import { type LocalReader, resolveLocalFields } from './local-fields.ts';
import { storedMounts, withWrittenMounts } from './mounts.ts';
import { resolveRouteFiles, storedRoute, writtenRoute } from './routes.ts';
import { issueAt, programsOf, ruleIssues } from './rules.ts';
import { manifestJobSchema, manifestSchema, manifestServiceSchema } from './schema.ts';
import { sectionsIn } from './sections.ts';
import { hasOwnFiles } from './workload-rules.ts';

/** Leaves room for the command around it. */
const manifestBytesMax = (limits.commandBytesMax / 4) * 3;

export interface ParseOptions extends LocalReader {
  /** What a service's `path` (undefined: it has none) stands for; absent, it must be there and absolute. */
  readonly resolvePath?: (path: string | undefined) => string;
  /** The text of the file that a route names as its error page; absent, the text itself stands there. Throws an OrionError. */
  readonly readPage?: (path: string) => string;
}

/**
 * The manifests in `source`, normalised: one for each document of a YAML stream, or for each item of a list. Throws
 * MALFORMED (no YAML or JSON), INVALID (with every issue; where there are several documents its path begins with the
 * document's number, as `[1].spec`) or TOO_LARGE (more documents or services than one request may hold, or aliases that
 * make more of it than a command holds).
 */
export function parseManifests(
  source: string,
  format: DocumentFormat,
  options: ParseOptions = {},
): readonly Manifest[] {
  return readManifests(source, format, options).map(({ manifest }) => manifest);
}

/** A manifest, and the document that it was read from. */
export interface SourceManifest {
  readonly manifest: Manifest;
  readonly document: SourceDocument;
}

/** As {@link parseManifests}, for callers that report line numbers later. */
export function readManifests(
  source: string,
  format: DocumentFormat,
  { resolvePath, readPage, ...local }: ParseOptions,
): readonly SourceManifest[] {
  const documents = documentsOf(source, format);
  if (documents.length > modelLimits.manifestDocumentsMax) {
    const message = `There are ${documents.length} documents, and one request holds at most ${modelLimits.manifestDocumentsMax}: split the text.`;
    throw new OrionError('TOO_LARGE', message);
  }
  refuseForeign(documents);
  const issues: Issue[] = [];
  const read: SourceManifest[] = [];
  for (const written of documents) {
    const { document, issues: ofShortForms } = longFormOf(written, knownKeys);
    const ofForms = [
      ...ofShortForms,
      ...resolveRouteFiles(document, readPage),
      ...resolveLocalFields(document, local),
    ];
    if (resolvePath !== undefined) resolvePaths(document.value, resolvePath);
    const parsed = manifestSchema.safeParse(document.value, { error: inWords });
    const others = [...(parsed.success ? [] : schemaIssues(parsed.error, document)), ...ruleIssues(document)];
    const isReported = ({ path }: Issue): boolean =>
      ofForms.some((reported) => isWithin(path, reported.path));
    issues.push(...ofForms, ...others.filter((issue) => !isReported(issue)));
    if (!parsed.success || issues.length > 0) continue;
    const { metadata, spec } = parsed.data;
    const { routes = [], jobs = [], imageVolumes } = spec;
    const sections = sectionsIn(spec);
    const inApp = <T extends ManifestService | ManifestJob>(member: T): T =>
      spec.together === true && !('everyNode' in member.spec)
        ? { ...member, spec: { ...member.spec, app: metadata.name } }
        : member;
    const withSettings = (service: ManifestService): ManifestService =>
      imageVolumes !== undefined && service.spec.runtime === 'container'
        ? { ...service, spec: { ...service.spec, imageVolumes } }
        : service;
    read.push({
      manifest: {
        owner: metadata.name,
        services: spec.services.map(normalised).map(inApp).map(withSettings),
        ...(routes.length > 0 && { routes: routes.map(storedRoute) }),
        ...(jobs.length > 0 && { jobs: jobs.map(normalisedJob).map(inApp) }),
        ...(sections !== undefined && { sections }),
        ...(metadata.commit !== undefined && { commit: metadata.commit }),
      },
      document,
    });
  }
  if (issues.length > 0) {
    throw new OrionError('INVALID', 'The manifest is not valid: fix the listed errors and apply it again.', {
      issues: issues.slice(0, limits.issuesMax),
    });
  }
  assertFits(read.map(({ manifest }) => manifest));
  return read;
}

/** Throws MALFORMED; INVALID for a program that holds a configuration. */
function documentsOf(source: string, format: DocumentFormat): readonly SourceDocument[] {
  try {
    return parseDocuments(source, format);
  } catch (error) {
    const kind = isOrionError(error, 'MALFORMED') ? foreignProgram(source) : undefined;
    throw kind === undefined ? error : new OrionError('INVALID', formFor(kind), { cause: error });
  }
}

/** Throws INVALID where one of `documents` is of another program, with the form of a manifest. */
function refuseForeign(documents: readonly SourceDocument[]): void {
  const kinds = documents.map(({ value }) => foreignKind(value));
  const first = kinds.findIndex((kind) => kind !== undefined);
  const kind = kinds[first];
  if (kind === undefined) return;
  const issues = documents.flatMap((document, at) =>
    kinds[at] === undefined ? [] : [issueAt(document, [], `this is ${kinds[at]}`)],
  );
  throw new OrionError('INVALID', formFor(kind, documents[first]?.value), {
    issues: documents.length === 1 ? [] : issues,
  });
}

/** Throws TOO_LARGE. */
function assertFits(manifests: readonly Manifest[]): void {
  const services = manifests.reduce((sum, manifest) => sum + manifest.services.length, 0);
  if (services > limits.manifestServicesMax) {
    const message = `There are ${services} services, and one request holds at most ${limits.manifestServicesMax}: split them.`;
    throw new OrionError('TOO_LARGE', message);
  }
  const bytes = utf8Bytes(JSON.stringify(manifests));
  if (bytes > manifestBytesMax) {
    const message = `With its defaults and aliases written out, the manifest has ${bytes} bytes, and one request holds at most ${manifestBytesMax}: split it.`;
    throw new OrionError('TOO_LARGE', message);
  }
}

/** Manifests as orion.yaml in JSON, with every default written out: an object, or a list of several. */
export function renderManifests(manifests: readonly Manifest[]): string {
  return JSON.stringify(documentsFor(manifests));
}

/**
 * The body of a request that applies `manifests`: JSON, or YAML with aliases where JSON would be too large for one. So every text that
 * a peer takes can be sent in its normal form, too. Throws TOO_LARGE.
 */
export function requestFor(manifests: readonly Manifest[]): {
  readonly text: string;
  readonly format: 'json' | 'yaml';
} {
  const json = renderManifests(manifests);
  if (utf8Bytes(json) <= limits.bodyBytesMax) return { text: json, format: 'json' };
  const text = compactYaml(documentsFor(manifests));
  const bytes = utf8Bytes(text);
  if (bytes <= limits.bodyBytesMax) return { text, format: 'yaml' };
  const message = `The manifests make a request of ${bytes} bytes, and one has at most ${limits.bodyBytesMax}: apply them in parts.`;
  throw new OrionError('TOO_LARGE', message);
}

function documentsFor(manifests: readonly Manifest[]): object {
  const [first] = manifests;
  return first !== undefined && manifests.length === 1 ? documentOf(first) : manifests.map(documentOf);
}

/** The document that says what `manifest` holds. */
export function documentOf({ owner, services, routes, jobs, sections, commit }: Manifest): object {
  return {
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: owner, ...(commit !== undefined && { commit }) },
    spec: {
      ...togetherFor([...services, ...(jobs ?? [])]),
      services: services.map(({ name, labels, spec }) => ({ name, labels, ...askedIn(spec) })),
      ...(routes !== undefined && { routes: routes.map(writtenRoute) }),
      ...(jobs !== undefined && {
        jobs: jobs.map(({ name, labels, spec }) => ({ name, labels, ...askedInJob(spec) })),
      }),
      ...imageVolumesFor(services),
      ...sections,
    },
  };
}

/** `spec.together` of a manifest that lists `members`. */
export const togetherFor = (
  members: readonly { readonly spec: Pick<ServiceSpec, 'app'> }[],
): { readonly together?: true } =>
  members.some(({ spec }) => spec.app !== undefined) ? { together: true } : {};

/** The fields of `spec` as a manifest has them. */
export function askedIn(spec: ServiceSpec): object {
  if (isExternalModel(spec)) return { model: spec.model };
  const {
    replicas,
    env,
    files,
    namedFiles,
    secrets,
    ports,
    publish,
    stopped: _stopped,
    app: _app,
    imageVolumes: _imageVolumes,
    ...rest
  } = withoutImageMounts(spec);
  const fields = {
    ...withWrittenMounts(rest),
    stop: writtenStop(spec),
    ports: writtenPorts({ ports, publish }),
    ...withWrittenFiles({ ...writtenFields({ env, files, secrets }), namedFiles }),
  };
  return rest.everyNode === true ? fields : { replicas, ...fields };
}

/** The same for a job. */
export function askedInJob({ env, files, secrets, app: _app, ...rest }: ManifestJob['spec']): object {
  return { ...withWrittenMounts(rest), stop: writtenStop(rest), ...writtenFields({ env, files, secrets }) };
}

function resolvePaths(value: unknown, resolvePath: (path: string | undefined) => string): void {
  for (const { fields: service } of programsOf(value)) {
    const path = service['path'];
    if (path !== undefined && typeof path !== 'string') continue;
    Object.assign(service, {
      path: hasOwnFiles(service) ? normalPath(path) : resolvePath(path),
    });
  }
}

function normalised(service: z.infer<typeof manifestServiceSchema>): ManifestService {
  const {
    name,
    labels,
    env,
    files,
    entry,
    command,
    ports,
    placement,
    resources: { limits: most, gpuMemory = 0, ...reserved },
    health,
    onIsolation,
    dependsOn = [],
    waitFor = {},
    restartWith = [],
    rollout,
    update,
    scale,
    model,
    priority,
    everyNode,
    replicas,
    hooks,
    mounts = [],
    container,
    devices = [],
    stop,
    envFile: _,
    ...rest
  } = service;
  return {
    name,
    labels,
    spec: {
      ...rest,
      ...(entry === undefined ? {} : { entry }),
      ...(command === undefined ? {} : { command }),
      stop: storedStop(stop, rest.runtime),
      ...storedPorts(ports),
      ...storedFields({
        env: Object.fromEntries(Object.entries(env).map(([key, value]) => [key, String(value)])),
        files: filesWithPaths(files),
      }),
      ...storedNamedFiles(files),
      placement: storedPlacement(placement),
      resources: {
        ...reserved,
        ...(gpuMemory > 0 && { gpuMemory }),
        ...ownPart('limits', most && withoutDefaults(most, {})),
      },
      ...ownPart(
        'health',
        health && withoutDefaults(healthWithout(health), { startSeconds: startSecondsDefault }),
      ),
      ...(dependsOn.length > 0 && { dependsOn: [...new Set(dependsOn)] }),
      ...(Object.keys(waitFor).length > 0 && { waitFor }),
      ...(restartWith.length > 0 && { restartWith: [...new Set(restartWith)] }),
      ...(onIsolation === 'stop' && { onIsolation }),
      ...ownPart('rollout', rollout && withoutDefaults(rollout, rolloutDefaults)),
      ...ownPart('update', update && storedUpdate(update)),
      ...ownPart('scale', scale && withoutDefaults(scale, scaleDefaults)),
      ...ownPart(
        'model',
        model && { ...model, names: model.names.length === 0 ? [name] : [...new Set(model.names)] },
      ),
      replicas: everyNode === true ? 0 : replicas,
      ...ownPart('everyNode', everyNode === true ? everyNode : undefined),
      ...ownPart('priority', priority === 0 ? undefined : priority),
      ...ownPart('hooks', storedHooks(hooks)),
      ...ownPart('container', container && storedContainer(container)),
      ...(devices.length > 0 && { devices: devices.map(storedDevice) }),
      ...storedMounts(mounts),
    },
  };
}

/** The fields that a job shares with services are stored in the same way. */
function normalisedJob(job: z.infer<typeof manifestJobSchema>): ManifestJob {
  const { name, labels, spec } = normalised({ ...job, replicas: 1, ports: [], restart: 'never' });
  const shared = Object.entries(spec).filter(
    ([key]) => ['secrets', 'volumes', 'mountedFiles'].includes(key) || Object.hasOwn(sharedWithJobs, key),
  );
  return { name, labels, spec: { ...(Object.fromEntries(shared) as JobSpec), ...storedJobFields(job) } };
}

/** `fields` without those that are absent, or say what applies anyway; undefined when nothing is left. */
function withoutDefaults<T extends object>(fields: T, defaults: Partial<T>): T | undefined {
  const own = Object.entries(fields).filter(
    ([key, value]) => value !== undefined && value !== defaults[key as keyof T],
  );
  return own.length === 0 ? undefined : (Object.fromEntries(own) as T);
}

function healthWithout({ ready, live, startSeconds }: Health): Health {
  return { ready: checkWithout(ready), live: checkWithout(live), startSeconds };
}

const checkWithout = (check: Check | undefined): Check | undefined =>
  check && withoutDefaults(check, checkDefaults);

const ownPart = <Key extends string, T>(key: Key, part: T | undefined): { readonly [K in Key]?: T } =>
  part === undefined ? {} : ({ [key]: part } as { readonly [K in Key]?: T });

const knownKeys = {
  metadata: new Set(Object.keys(manifestSchema.shape.metadata.shape)),
  service: new Set(Object.keys(manifestServiceSchema.shape)),
  job: new Set(Object.keys(manifestJobSchema.shape)),
};

const isWithin = (path: string, outer: string): boolean =>
  path.startsWith(outer) && ['', '.', '['].includes(path.charAt(outer.length));

/** What is expected where a value has the wrong type, for people who write YAML. */
const typeWords: Readonly<Record<string, string>> = {
  string: 'a text',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'a map of keys and values',
  record: 'a map of keys and values',
};

const numberText = /^-?\d{1,15}(\.\d{1,15})?$/;
/** The texts that would have each type without their quotes. */
const quotable: Readonly<Record<string, RegExp>> = {
  number: numberText,
  int: numberText,
  boolean: /^(true|false)$/,
};

export function inWords(issue: z.core.$ZodRawIssue): string | undefined {
  const { code, input } = issue;
  if (input === undefined) {
    if (code === 'invalid_type') return 'it is required';
    if (code !== 'invalid_value') return undefined;
    return `it is required: ${issue.values.map((value) => JSON.stringify(value)).join(', ')}`;
  }
  if (code !== 'invalid_type') return undefined;
  const expected = typeWords[issue.expected] ?? issue.expected;
  if (input === null)
    return (issue.path ?? []).length === 0 ? 'it is empty' : `it is empty: write ${expected}`;
  if (typeof input === 'string' && (quotable[issue.expected]?.test(input) ?? false))
    return `${expected} is expected here, not a text: write ${input} without quotes`;
  return `${expected} is expected here, not ${typeWords[Array.isArray(input) ? 'array' : typeof input] ?? 'this'}`;
}

export function schemaIssues(error: z.ZodError, document: SourceDocument): readonly Issue[] {
  return error.issues.slice(0, limits.issuesMax).flatMap((issue) => {
    if (issue.code === 'unrecognized_keys') {
      const keys = issue.keys.slice(0, limits.issuesMax);
      return keys.map((key) => issueAt(document, [...issue.path, key], unknownKey(key)));
    }
    return [issueAt(document, issue.path, issueMessage(issue))];
  });
}

/** What other programs call a key that orion has, too. */
const otherNames: Readonly<Record<string, string>> = {
  environment: 'env',
  volumes: 'mounts',
  port: 'ports',
  cmd: 'command',
  cron: 'schedule',
  timezone: 'timeZone',
  script: 'entry',
  instances: 'replicas',
  scale: 'replicas',
  cwd: 'path',
  working_dir: 'path',
  workingDir: 'path',
  cpu: 'resources.cpu',
  memory: 'resources.memory',
  gpuMemory: 'resources.gpuMemory',
};

function unknownKey(key: string): string {
  const meant = Object.hasOwn(otherNames, key) ? otherNames[key] : undefined;
  return meant === undefined ? 'unknown key' : `unknown key; did you mean ${meant}?`;
}
