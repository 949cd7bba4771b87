// Input and result of planning the deployment of a commit (src/cli/deploy). Both are plain data, because for a followed
// repository they travel between the leader and an agent.

import { z } from 'zod';
import { limits } from '../lib/limits.ts';
import { dataFactsOf, dataFactsSchema, type DataSources } from './data-facts.ts';
import { definingFilesSchema } from './defining-files.ts';
import { nameSchema } from './name-schema.ts';
import { servicePorts } from './network/published-ports.ts';
import { stackFactsOf, stackFactsSchema, type StackSource } from './network/stack-facts.ts';
import { routeSchema, serviceSchema, type Setting } from './objects.ts';
import { mayHaveEngine } from './scheduling/node.ts';
import { sourceSchema } from './services/source-schema.ts';

/** The planner exits with this status, EX_TEMPFAIL, if its machine is at fault and not the commit. */
export const machineFaultStatus = 75;

export const planLimits = {
  archivesMax: 256,
  valuesMax: 256,
  notesMax: 64,
  noteCharsMax: 1_000,
  unsetMax: 4_096,
} as const;

/** A value of a Compose service that depends on variables which are not set, or an `env_file` that is missing. */
const unsetUseSchema = z.strictObject({
  program: z.string(),
  field: z.enum([
    'env',
    'env_file',
    'image',
    'command',
    'health',
    'label',
    'port',
    'mount',
    'build_arg',
    'file',
  ]),
  /** The name of the variable, label, build argument or `env_file`; or the port, or the path of the mount or file, in the container. */
  key: z.string(),
  variables: z.array(z.string()),
  /** One of them has no default. */
  isEmpty: z.boolean(),
  /** The value has a password that does not depend on them. */
  hasOwnPassword: z.literal(true).optional(),
  /** Of a mount whose source begins with its only variable: the rest of that source. */
  suffix: z.string().optional(),
});

export type UnsetUse = z.infer<typeof unsetUseSchema>;

export const clusterFactsSchema = z.object({
  isSecure: z.boolean(),
  /** No node runs containers. */
  lacksEngine: z.literal(true).optional(),
  /** The service with the app's name. A commit without a manifest keeps its replicas, variables, ports and routes. */
  service: serviceSchema.optional(),
  routes: z.array(routeSchema).optional(),
  /** Names of the settings and volumes that an earlier commit may have created. */
  settings: z.array(z.string()),
  volumes: z.array(z.string()),
  /** The directories of nodes that the app mounts. */
  mountSources: z.array(z.string()),
  /** The published and fixed ports of all services. `stacks` has the whole of a range. */
  takenPorts: z.array(z.int()).optional(),
  stacks: stackFactsSchema.optional(),
  data: dataFactsSchema.optional(),
});

export type ClusterFacts = z.infer<typeof clusterFactsSchema>;

/** A value that must be in the cluster before the manifests are applied. */
export const storedValueSchema = z.strictObject({
  kind: z.enum(['secret', 'setting']),
  name: nameSchema,
  data: z.string().max(limits.settingBytesMax),
  /** A random value, which must never replace an earlier one. */
  isGenerated: z.literal(true).optional(),
});

export type StoredValue = z.infer<typeof storedValueSchema>;

export const commitPlanSchema = z.strictObject({
  /** For `parseManifests`, as JSON. Each has the app as its owner, and carries the commit. */
  manifests: z.string().max(limits.commandBytesMax),
  archives: z.array(sourceSchema.omit({ git: true })).max(planLimits.archivesMax),
  values: z.array(storedValueSchema).max(planLimits.valuesMax),
  notes: z.array(z.string().max(planLimits.noteCharsMax)).max(planLimits.notesMax),
  /** What the plan was made from. Absent for an orion.yaml, a Procfile or a PM2 file. */
  basis: z.enum(['compose', 'detected']).optional(),
  /** Both only if the request has `files`. */
  files: definingFilesSchema.optional(),
  unset: z.array(unsetUseSchema).max(planLimits.unsetMax).optional(),
});

export type CommitPlan = z.infer<typeof commitPlanSchema>;

type Named = { readonly metadata: { readonly name: string } };

/** Imported names begin with the app's, of which a shortened name keeps at least this much. */
const prefixChars = 48;

export function clusterFactsOf(
  app: string,
  cluster: DataSources & {
    readonly isSecure: boolean;
    readonly settings: readonly Setting[];
    readonly stacks?: StackSource | undefined;
  },
): ClusterFacts {
  const namesOf = (objects: readonly Named[]): string[] =>
    objects.map(({ metadata }) => metadata.name).filter((name) => name.startsWith(app.slice(0, prefixChars)));
  const services = cluster.services.filter(({ metadata }) => metadata.owner === app);
  const service = services.find(({ metadata }) => metadata.name === app);
  const routes = (cluster.stacks?.routes ?? []).filter(({ metadata }) => metadata.owner === app);
  const stacks =
    cluster.stacks && stackFactsOf(cluster.stacks, cluster.services, cluster.nodes ?? [], cluster.settings);
  const data = dataFactsOf(cluster, app);
  return {
    ...(data !== undefined && { data }),
    isSecure: cluster.isSecure,
    ...(stacks && { stacks }),
    ...(!mayHaveEngine(cluster.nodes ?? []) && { lacksEngine: true }),
    ...(service !== undefined && { service }),
    ...(service !== undefined && routes.length > 0 && { routes }),
    settings: namesOf(cluster.settings),
    takenPorts: cluster.services
      .flatMap(({ spec }) => servicePorts(spec))
      .flatMap(({ publish, port }) => [publish ?? [], port ?? []].flat()),
    volumes: namesOf(cluster.volumes),
    mountSources: services.flatMap(({ spec }) => spec.mounts ?? []).map(({ source }) => source),
  };
}
