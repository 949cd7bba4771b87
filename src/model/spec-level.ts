// The feature level that the fields of a service need (level.ts).

import { type CommandBody, commandLevels } from './command.ts';
import { isInterval } from './jobs/cron-forms.ts';
import { firstLevel } from './level.ts';
import { sectionsLevel } from './manifest/sections.ts';
import { routeLevel } from './network/route-schema.ts';
import type { JobSpec, ServiceSpec } from './objects.ts';
import type { Placement } from './scheduling/placement-schema.ts';
import { appOptionsOf, shellVariablePattern } from './services/container-options.ts';
import type { Mount } from './services/container-schema.ts';
import { isComponent, isFirstRuntime } from './services/runtime-names.ts';
import type { ListedVolume } from './volumes/manifest-schema.ts';

/** Fields that the first release does not know. */
const fieldLevels = {
  health: 2,
  onIsolation: 2,
  dependsOn: 2,
  rollout: 2,
  priority: 2,
  everyNode: 2,
  hooks: 2,
  scale: 2,
  secrets: 2,
  publish: 2,
  source: 2,
  build: 2,
  runtimeVersion: 2,
  image: 2,
  container: 2,
  mounts: 2,
  static: 2,
  stopped: 2,
  app: 3,
  volumes: 3,
  devices: 3,
  renamed: 3,
  dockerfile: 3,
  metrics: 3,
  namedFiles: 3,
  model: 3,
  wasm: 3,
  mountedFiles: 4,
  imageVolumes: 4,
  networks: 4,
  restartWith: 4,
  update: 4,
  reachable: 5,
} as const satisfies Partial<Record<keyof ServiceSpec, number>>;

/** Of runtimes that the first release does not know. */
const runtimesLevel = 2;

/** Of `spec.routes` and `spec.jobs`. */
const listsLevel = 2;

/** Fields that jobs had not from the start. */
const jobLevels = {
  app: 3,
  volumes: 3,
  devices: 3,
  renamed: 3,
  dependsOn: 3,
  dockerfile: 3,
  mountedFiles: 4,
} as const satisfies Partial<Record<keyof JobSpec, number>>;

/** Older peers cannot compute the ticks of `@every`. */
const scheduleLevel = ({ schedule = [] }: JobSpec): number => (schedule.some(isInterval) ? 3 : firstLevel);

/** Of `orion restart --pull`. */
const pullLevel = 3;

const volumeLevels = { manyWriters: 4, disk: 4, sync: 4, size: 4, cache: 5 } as const;

const backupLevel = ({ backup }: ListedVolume): number =>
  typeof backup === 'object' && backup.keep === 'off' ? 4 : firstLevel;

const manifestLevels = { commit: 3 } as const;

const placementLevels = {
  where: 2,
  spreadBy: 2,
  plugin: 2,
  apart: 2,
  gpus: 2,
  rebalance: 3,
} as const satisfies Partial<Record<keyof Placement, number>>;

const resourcesLevels = { limits: 2, gpuMemory: 3 } as const satisfies Partial<
  Record<keyof ServiceSpec['resources'], number>
>;

const portLevels = { proxyProtocol: 3 } as const;

const rolloutLevels = { drainSeconds: 3 } as const;

const networkLevels = { internal: 5 } as const;

const publishLevels = { address: 3 } as const;

const mountLevels = {
  shared: 3,
  remote: 4,
  optional: 5,
  relabel: 5,
  propagation: 5,
} as const satisfies Partial<Record<keyof Mount, number>>;

const levelIn = (part: object, levels: Readonly<Record<string, number>>): number =>
  Math.max(
    firstLevel,
    ...Object.entries(levels).map(([field, level]) => (Object.hasOwn(part, field) ? level : firstLevel)),
  );

const containerLevels = { healthcheck: 3, substitute: 4, executable: 4, retry: 4, shares: 5 } as const;

const deviceLevels = { optional: 5 } as const;

const containerLevel = ({
  mounts = [],
  devices = [],
  container = {},
}: Pick<ServiceSpec, 'mounts' | 'devices' | 'container'>): number =>
  mounts.reduce(
    (level, mount) => Math.max(level, levelIn(mount, mountLevels)),
    Math.max(levelIn(container, containerLevels), ...devices.map((one) => levelIn(one, deviceLevels))),
  );

/** Of the container options for apps, and of variables such as `cluster.size`. */
const appOptionsLevel = (spec: ServiceSpec | JobSpec): number =>
  appOptionsOf(spec).length > 0 ||
  Object.keys({ ...spec.env, ...spec.secrets?.env }).some((name) => !shellVariablePattern.test(name))
    ? 3
    : firstLevel;

const specLevel = (spec: ServiceSpec): number =>
  Math.max(
    levelIn(spec, fieldLevels),
    levelIn(spec.imageVolumes ?? {}, volumeLevels),
    levelIn(spec.placement, placementLevels),
    levelIn(spec.resources, resourcesLevels),
    levelIn(spec.rollout ?? {}, rolloutLevels),
    ...spec.ports.map((port) => levelIn(port, portLevels)),
    ...Object.values(spec.publish ?? {}).map((port) => levelIn(port, publishLevels)),
    ...(spec.networks ?? []).map((network) => levelIn(network, networkLevels)),
    containerLevel(spec),
    appOptionsLevel(spec),
    isFirstRuntime(spec.runtime) ? firstLevel : runtimesLevel,
    isComponent(spec) ? fieldLevels.wasm : firstLevel,
  );

/** Of an apply that also stores secrets and settings. */
const valuesLevel = 3;
const modelKeyLevel = 3;
const runInputLevel = 3;
/** Of a failover in which volumes start empty. */
const emptiedLevel = 4;
const bindToLevel = 4;
export const stagedLevel = 4;
const repositoryFilesLevel = 4;

/** The active level from which on `body` may stand in the log. */
export function levelOf(body: CommandBody): number {
  const hasValues = body.kind === 'manifest.apply' && body.values !== undefined;
  const ofKind = hasValues ? valuesLevel : commandLevels[body.kind];
  if (body.kind === 'service.restart' && body.pull === true) return pullLevel;
  if (body.kind === 'token.create' && body.role === 'model') return modelKeyLevel;
  if (body.kind === 'job.run' && body.input !== undefined) return runInputLevel;
  if (body.kind === 'invite.create' && body.invite.isWitness === true) return commandLevels['node.witness'];
  if ('staged' in body) return stagedLevel;
  if ('emptied' in body) return emptiedLevel;
  if (body.kind === 'repository.put' && body.spec.files !== undefined) return repositoryFilesLevel;
  if (body.kind === 'deployment.start')
    return Math.max(
      ofKind,
      levelOf({ kind: 'manifest.apply', manifests: body.content.manifests, prune: false }),
    );
  if (body.kind !== 'manifest.apply') return ofKind;
  if (body.bindTo !== undefined) return bindToLevel;
  const specs = body.manifests.flatMap(({ services }) => services.map(({ spec }) => spec));
  const ofLists = body.manifests.some(({ routes, jobs }) => (routes ?? jobs) !== undefined)
    ? Math.max(listsLevel, ofKind)
    : ofKind;
  const ofJobs = body.manifests
    .flatMap(({ jobs = [] }) => jobs)
    .reduce(
      (level, { spec }) =>
        Math.max(
          level,
          levelIn(spec, jobLevels),
          levelIn(spec.resources, resourcesLevels),
          scheduleLevel(spec),
          appOptionsLevel(spec),
          containerLevel(spec),
        ),
      ofLists,
    );
  const ofRoutes = body.manifests
    .flatMap(({ routes = [] }) => routes)
    .reduce((level, { spec }) => Math.max(level, routeLevel(spec)), ofKind);
  const ofSections = body.manifests.map(({ sections }) =>
    Math.max(
      sectionsLevel(sections),
      ...(sections?.channels ?? []).map((one) => levelIn(one, { gotify: 4 })),
      ...(sections?.volumes ?? []).map((one) => Math.max(levelIn(one, volumeLevels), backupLevel(one))),
    ),
  );
  const ofManifests = body.manifests.map((manifest) => levelIn(manifest, manifestLevels));
  return specs.reduce(
    (level, spec) => Math.max(level, specLevel(spec)),
    Math.max(ofJobs, ofRoutes, ...ofSections, ...ofManifests),
  );
}
