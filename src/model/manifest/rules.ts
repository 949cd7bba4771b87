// Cross-field rules of a manifest, which its schema cannot express.
// They run on the raw value even if it has other errors, so that all errors are reported at once. Fields of the wrong
// type are skipped here; the schema reports them.

import type { Issue } from '../../lib/errors.ts';
import { limits } from '../../lib/limits.ts';
import { utf8Bytes } from '../../lib/utf8.ts';
import { type SourceDocument } from '../documents/document.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import { pathText } from '../documents/value-path.ts';
import { urlVariableOf } from '../network/service-address.ts';
import { shellVariablePattern } from '../services/container-options.ts';
import { malformedReference, partsOf } from '../services/reference-parts.ts';
import { limitIssues } from '../services/resource-limits.ts';
import { scaleIssues } from '../services/scaling.ts';
import { appIssues } from './app-rules.ts';
import { containerIssues, type Surroundings } from './containers.ts';
import { fileIssues } from './files.ts';
import { hookIssues } from './hooks.ts';
import { jobIssues } from './jobs.ts';
import { gpuMemoryIssues, modelIssues } from './model-rules.ts';
import { mountIssues } from './mounts.ts';
import { routeIssues } from './route-rules.ts';
import {
  everyNodeIssues,
  healthIssues,
  metricsIssues,
  rolloutIssues,
  updateIssues,
} from './service-rules.ts';
import { containerVariablePattern, notWritable, variableHint } from './values.ts';
import { workloadIssues } from './workload-rules.ts';

/** An agent uses these variables to find the processes that it started, even after it restarts. */
const supervisionEnv: ReadonlySet<string> = new Set(['ORION_AGENT_ID', 'ORION_ASSIGNMENT_ID']);

/**
 * The variables that the agent sets for every workload. Workloads with ports also get `PORT` and
 * `PORT_<NAME>`.
 */
const toldEnv = [
  'ORION_MANAGED',
  'ORION_SERVICE_NAME',
  'ORION_REPLICA_ID',
  'ORION_REPLICA_INDEX',
  'ORION_NODE_ID',
];

export const agentVariables: readonly string[] = [...supervisionEnv, ...toldEnv];

/** Every broken rule, with its path and line. */
export function ruleIssues(document: SourceDocument): readonly Issue[] {
  return [
    ...programLists.flatMap((list) =>
      duplicateIssues(listOf(document.value, list), ['spec', list], document),
    ),
    ...programsOf(document.value).flatMap((program) => programIssues(program, document)),
    ...appIssues(document.value, programsOf(document.value)).map(({ path, message }) =>
      issueAt(document, path, message),
    ),
    ...routesOf(document.value).flatMap((route, index) =>
      (isRaw(route) ? routeIssues(route) : []).map(({ path, message }) =>
        issueAt(document, ['spec', 'routes', index, ...path], message),
      ),
    ),
  ];
}

/** An issue located at `path` in the text. */
export function issueAt(document: SourceDocument, path: readonly PropertyKey[], message: string): Issue {
  const line = document.lineOf(path);
  return { path: pathText([...document.root, ...path]), ...(line === undefined ? {} : { line }), message };
}

const programLists = ['services', 'jobs'] as const;

/** A service or job as written in a manifest. */
interface Program {
  readonly path: readonly ['spec', (typeof programLists)[number], number];
  readonly fields: Raw;
}

/** A list in the `spec` of an unvalidated manifest. */
function listOf(value: unknown, key: string): readonly unknown[] {
  const list = isRaw(value) && isRaw(value['spec']) ? value['spec'][key] : undefined;
  return Array.isArray(list) ? list : [];
}

/** The services and jobs of an unvalidated manifest. */
export const programsOf = (value: unknown): readonly Program[] =>
  programLists.flatMap((list) =>
    listOf(value, list).flatMap((fields, index): Program[] =>
      isRaw(fields) ? [{ path: ['spec', list, index], fields }] : [],
    ),
  );

export const routesOf = (value: unknown): readonly unknown[] => listOf(value, 'routes');

const surroundingsOf = (value: unknown, { everyNode }: Raw): Surroundings => ({
  isTogether:
    everyNode !== true && isRaw(value) && isRaw(value['spec']) && value['spec']['together'] === true,
  services: listOf(value, 'services').filter(isRaw),
});

function programIssues({ path, fields: service }: Program, document: SourceDocument): readonly Issue[] {
  const issues: Issue[] = [];
  const add = (field: readonly PropertyKey[], message: string): void => {
    issues.push(issueAt(document, [...path, ...field], message));
  };
  const { env, files, ports, runtime } = service;
  const around = surroundingsOf(document.value, service);
  const portList: readonly unknown[] = Array.isArray(ports) ? ports : [];
  issues.push(...duplicateIssues(portList, [...path, 'ports'], document));
  const fixed = new Set<unknown>();
  for (const [at, port] of portList.entries()) {
    if (!isRaw(port) || port['port'] === undefined) continue;
    if (fixed.has(port['port'])) add(['ports', at, 'port'], 'another port of this service has this number');
    fixed.add(port['port']);
  }
  issues.push(...duplicateIssues(Array.isArray(files) ? files : [], [...path, 'files'], document));
  const taken = new Set<string>();
  for (const [at, file] of (Array.isArray(files) ? files : []).entries()) {
    const place = isRaw(file) ? placeOf(service['path'], file['path']) : undefined;
    if (place === undefined) continue;
    if (taken.has(place)) add(['files', at, 'path'], 'another file of this service has this path');
    taken.add(place);
  }
  if (isRaw(env)) {
    const reported = new Set([
      ...toldEnv,
      ...portVariables(portList, around),
      ...urlVariables(service['dependsOn']),
    ]);
    for (const [name, value] of Object.entries(env)) {
      const problem = supervisionEnv.has(name)
        ? 'agents set this variable, and find the processes of a replica by it'
        : reported.has(name)
          ? 'orion sets this variable for each replica: a value from here would never reach it'
          : (nameProblem(name, runtime) ?? envProblem(name, value) ?? secretProblem(name, value));
      if (problem !== undefined) add(['env', name], problem);
    }
  }
  for (const { path: field, message } of [
    ...fileIssues(service, path[1] === 'jobs'),
    ...workloadIssues(service),
    ...mountIssues(service),
    ...containerIssues(service, around),
    ...(path[1] === 'jobs' ? jobIssues(service) : []),
    ...healthIssues(service),
    ...metricsIssues(service),
    ...rolloutIssues(service),
    ...updateIssues(service),
    ...everyNodeIssues(service),
    ...limitIssues(service),
    ...scaleIssues(service),
    ...modelIssues(service),
    ...gpuMemoryIssues(service),
    ...hookIssues(service),
  ])
    add(field, message);
  return issues;
}

/** The location at which a service's file is written. */
function placeOf(servicePath: unknown, filePath: unknown): string | undefined {
  if (typeof servicePath !== 'string' || typeof filePath !== 'string') return undefined;
  return (filePath.startsWith('/') ? filePath : `${servicePath}/${filePath}`).replaceAll(/\/+/g, '/');
}

/** In an app, a port with a `target` has no variable: its program chooses the number, as under Compose. */
function portVariables(ports: readonly unknown[], { isTogether }: Surroundings): readonly string[] {
  return ports.flatMap((port, at) => {
    if (!isRaw(port) || (isTogether && port['target'] !== undefined)) return [];
    const named = `PORT_${String(port['name']).toUpperCase().replaceAll('-', '_')}`;
    return at === 0 ? ['PORT', named] : [named];
  });
}

/** The schema reports the names that not even a container may have. */
const nameProblem = (name: string, runtime: unknown): string | undefined =>
  runtime === 'container' || shellVariablePattern.test(name) || !containerVariablePattern.test(name)
    ? undefined
    : variableHint(name);

const urlVariables = (dependsOn: unknown): readonly string[] =>
  Array.isArray(dependsOn) ? dependsOn.map((service) => urlVariableOf(String(service))) : [];

function envProblem(name: string, value: unknown): string | undefined {
  if (typeof value !== 'string') return undefined;
  if (notWritable.test(value)) return 'it holds NUL or half of a surrogate pair';
  const malformed = malformedReference(value);
  if (malformed !== undefined) return malformed;
  const bytes = utf8Bytes(name) + 1 + utf8Bytes(value);
  if (bytes > limits.environmentBytesMax) return `NAME=value is above ${limits.environmentBytesMax} bytes`;
  return undefined;
}

/** Names that some shells do not let a script set. A shell puts secrets into variables (agent/secrets/opening.ts). */
export const shellNames =
  /^(BASH.*|DIRSTACK|E?UID|FUNCNAME|GROUPS|IFS|LINENO|OPTARG|OPTIND|PPID|RANDOM|SECONDS|SHELLOPTS|_)$/;

const secretProblem = (name: string, value: unknown): string | undefined =>
  typeof value === 'string' &&
  shellNames.test(name) &&
  partsOf(value, true).some(({ kind }) => kind === 'secret')
    ? 'shells use this variable, so it cannot hold a secret: choose another name'
    : undefined;

function duplicateIssues(
  items: readonly unknown[],
  path: readonly PropertyKey[],
  document: SourceDocument,
): readonly Issue[] {
  const seen = new Set<unknown>();
  const issues: Issue[] = [];
  for (const [index, item] of items.entries()) {
    if (!isRaw(item) || item['name'] === undefined) continue;
    if (seen.has(item['name'])) issues.push(issueAt(document, [...path, index, 'name'], 'duplicate name'));
    seen.add(item['name']);
  }
  return issues;
}
