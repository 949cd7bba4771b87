// The schema of orion.yaml: the permitted values, the default and the meaning of each key.
// `orion explain config` and the OpenAPI document show the descriptions. Cross-field rules are in rules.ts.

import { z } from 'zod';
import { limits } from '../../lib/limits.ts';
import { commitSchema } from '../commit.ts';
import { jobShape } from '../jobs/job-schema.ts';
import { modelLimits } from '../limits.ts';
import { labelsSchema } from '../metadata.ts';
import { nameSchema } from '../name-schema.ts';
import { publishedPortSchema } from '../network/published-port-schema.ts';
import { serviceSpecSchema, sharedWithJobs } from '../objects.ts';
import { manifestPlacementShape } from '../scheduling/placement-schema.ts';
import { shellVariablePattern } from '../services/container-options.ts';
import { containerSchema } from '../services/container-schema.ts';
import { checkSchema, healthSchema } from '../services/health.ts';
import { hookActionSchema, hooksSchema } from '../services/hooks.ts';
import { metricsSchema } from '../services/metrics-schema.ts';
import { modelSchema } from '../services/model-schema.ts';
import { resourceLimitsSchema } from '../services/resource-limits.ts';
import { sourceSchema } from '../services/source-schema.ts';
import { writtenUpdateSchema } from '../services/update-schema.ts';
import { imageVolumesSchema } from '../volumes/manifest-schema.ts';
import { manifestFileSchema } from './files.ts';
import { manifestMountSchema } from './mounts.ts';
import { manifestRouteSchema } from './route-schema.ts';
import { sectionShape } from './sections.ts';
import { splitShellWords } from './shell-words.ts';
import {
  containerVariablePattern,
  describedAs,
  notWritable,
  sizeSchema,
  textSchema,
  variableHint,
  withoutProto,
} from './values.ts';

const commandForm = 'a string, or a list of strings: [node, server.js]';

const commandSchema = z
  .union([z.string(), z.array(textSchema).min(1, 'a command names at least a program')], {
    error: commandForm,
  })
  .transform((command, context) => {
    if (typeof command !== 'string') return command;
    const split = splitShellWords(command);
    if (split.kind === 'unterminated') {
      context.addIssue({ code: 'custom', message: `the quote ${split.quote} is never closed` });
      return z.NEVER;
    }
    if (split.words.length === 0 || split.words.some((word) => notWritable.test(word))) {
      context.addIssue({ code: 'custom', message: 'a command names at least a program, and holds no NUL' });
      return z.NEVER;
    }
    return [...split.words];
  });

const envValueSchema = z.union([z.string(), z.number(), z.boolean()], {
  error: ({ input }) =>
    input === null
      ? 'it is empty: write "" for an empty string, or remove it'
      : 'must be a string: write it in quotes',
});

const variableError = { error: ({ input }: { readonly input?: unknown }) => variableHint(String(input)) };

export const envNameSchema = z.string().regex(shellVariablePattern, variableError);

/** rules.ts restricts the names further for programs that are not containers. */
const envSchema = withoutProto.pipe(
  z.record(z.string().regex(containerVariablePattern, variableError), envValueSchema),
);

const cpuSchema = z
  .number('a number of cores, such as 0.5, or thousandths of one, such as 500m')
  .min(0)
  .max(1_000_000)
  .refine((cores) => Math.abs(cores * 1_000 - Math.round(cores * 1_000)) < 1e-6, {
    message: 'cpu is counted in steps of 0.001 cores',
  })
  .transform((cores) => Math.round(cores * 1_000) / 1_000);

const labels = withoutProto.pipe(labelsSchema);

/** The fields of a stored service. A manifest takes most of them in the same form, with defaults or more ways to write them. */
const stored = serviceSpecSchema.shape;

const manifestCheckSchema = z.strictObject({
  ...checkSchema.shape,
  command: describedAs(checkSchema.shape.command, commandSchema.optional()),
});

const manifestActionsSchema = z
  .array(
    z.strictObject({
      ...hookActionSchema.shape,
      command: describedAs(hookActionSchema.shape.command, commandSchema.optional()),
    }),
  )
  .max(modelLimits.hookActionsMax)
  .optional();

export const manifestPortSchema = z.strictObject({
  ...stored.ports.element.shape,
  publish: describedAs(publishedPortSchema.shape.port, publishedPortSchema.shape.port),
  count: publishedPortSchema.shape.count,
  protocol: z.enum(['tcp', 'udp']).optional().describe('Protocol of this port. Absent: tcp.'),
  address: publishedPortSchema.shape.address,
  proxyProtocol: describedAs(stored.ports.element.shape.proxyProtocol, z.boolean().optional()),
});

export const manifestServiceSchema = z.strictObject({
  name: nameSchema.describe('Name of the service in the cluster: no other manifest may use it.'),
  path: textSchema
    .refine((path) => path.startsWith('/'), { message: 'must be an absolute path on the node' })
    .describe(
      'Working directory on the node, absolute. The CLI resolves it relative to the manifest, whose directory is the default.',
    ),
  source: describedAs(
    stored.source,
    z
      .union([z.string(), sourceSchema], {
        error: 'a directory, or the URL of a git repository with #REVISION',
      })
      .optional()
      .transform((source, context) => {
        if (typeof source !== 'string') return source;
        // The CLI replaces this field with an archive.
        const message =
          'a directory is packed by `orion apply`; over the API, upload its archive and write { digest, bytes }';
        context.addIssue({ code: 'custom', message });
        return z.NEVER;
      }),
  ),
  build: stored.build,
  runtime: stored.runtime,
  runtimeVersion: stored.runtimeVersion,
  image: stored.image,
  dockerfile: stored.dockerfile,
  container: describedAs(
    stored.container,
    containerSchema
      .extend({
        shmSize: describedAs(
          containerSchema.shape.shmSize,
          sizeSchema.refine((bytes) => bytes > 0, 'must be above 0').optional(),
        ),
      })
      .optional(),
  ),
  devices: stored.devices,
  renamed: stored.renamed,
  mounts: z
    .array(manifestMountSchema)
    .optional()
    .describe(
      'Volumes, and for containers and WebAssembly programs also directories of the node. Containers also mount local files.',
    ),
  static: stored.static,
  wasm: stored.wasm,
  entry: describedAs(stored.entry, textSchema.min(1).optional()),
  command: commandSchema
    .optional()
    .describe('Program and arguments, run without a shell. A string is split by shell quoting rules.'),
  args: describedAs(stored.args, z.array(textSchema).default([])),
  replicas: stored.replicas.max(limits.replicasMax).default(1),
  everyNode: stored.everyNode,
  ports: z
    .array(manifestPortSchema)
    .default([])
    .describe(
      'Ports that each replica listens on; the variable PORT holds the first. `8080` is short for a fixed port: the first is named http, others port-8080.',
    ),
  env: envSchema
    .default({})
    .describe(
      'Environment variables, as a map or a list of KEY=value. Numbers and booleans are taken as written. `${settings.NAME}` anywhere in a value stands for that setting, `${secrets.NAME}` for that secret, `$${settings.` and `$${secrets.` for the literal text.',
    ),
  envFile: z
    .union([z.string(), z.array(z.string())], { error: 'the path of a file, or a list of paths' })
    .optional()
    .transform((file, context) => {
      if (file === undefined) return undefined;
      // The CLI moves its variables into `env`.
      const message = 'only the command line reads files: write its variables under env';
      context.addIssue({ code: 'custom', message });
      return z.NEVER;
    })
    .describe(
      'A file with more variables, such as .env, relative to the manifest. With several files, the last one wins. `env` takes precedence.',
    ),
  files: z
    .array(manifestFileSchema)
    .default([])
    .describe(
      'Settings and secrets that are written to files, readable only by their owner, before each start of a replica. A file with `name` is a large one that nodes fetch by digest, such as model weights.',
    ),
  resources: describedAs(
    stored.resources,
    z
      .strictObject({
        cpu: cpuSchema
          .default(0)
          .describe('Cores, in steps of 0.001, or `500m` for thousandths; 0 reserves nothing.'),
        memory: sizeSchema
          .default(0)
          .describe('Bytes, or a number with Ki, Mi, Gi or Ti; 0 reserves nothing.'),
        gpuMemory: sizeSchema
          .optional()
          .describe('Memory on one GPU, such as 6Gi. Other replicas may share that GPU.'),
        limits: describedAs(
          stored.resources.shape.limits,
          z
            .strictObject({
              cpu: describedAs(resourceLimitsSchema.shape.cpu, cpuSchema.optional()),
              memory: describedAs(resourceLimitsSchema.shape.memory, sizeSchema.optional()),
            })
            .optional(),
        ),
      })
      .prefault({}),
  ),
  labels: labels.default({}).describe('Labels, for use in selectors.'),
  placement: describedAs(
    stored.placement,
    z
      .strictObject({
        labels: describedAs(stored.placement.shape.labels, labels.default({})),
        strategy: stored.placement.shape.strategy.default('spread'),
        ...manifestPlacementShape,
      })
      .prefault({}),
  ),
  restart: stored.restart.default('always'),
  stop: describedAs(
    stored.stop,
    z
      .strictObject({
        signal: stored.stop.shape.signal
          .optional()
          .describe("Signal that stops a replica. Absent: its image's STOPSIGNAL, or SIGTERM."),
        graceSeconds: stored.stop.shape.graceSeconds.default(10),
      })
      .prefault({}),
  ),
  health: describedAs(
    stored.health,
    z
      .strictObject({
        ...healthSchema.shape,
        ready: describedAs(healthSchema.shape.ready, manifestCheckSchema.optional()),
        live: describedAs(healthSchema.shape.live, manifestCheckSchema.optional()),
      })
      .optional(),
  ),
  networks: stored.networks,
  reachable: stored.reachable,
  priority: stored.priority,
  dependsOn: describedAs(stored.dependsOn, z.array(nameSchema).max(32).optional()),
  waitFor: stored.waitFor,
  restartWith: describedAs(stored.restartWith, z.array(nameSchema).max(32).optional()),
  onIsolation: describedAs(stored.onIsolation, z.enum(['keep', 'stop']).optional()),
  rollout: stored.rollout,
  update: describedAs(stored.update, writtenUpdateSchema.optional()),
  scale: stored.scale,
  model: describedAs(
    stored.model,
    modelSchema
      .extend({ names: describedAs(modelSchema.shape.names, modelSchema.shape.names.default([])) })
      .optional(),
  ),
  metrics: describedAs(
    stored.metrics,
    metricsSchema.extend({ path: metricsSchema.shape.path.default('/metrics') }).optional(),
  ),
  hooks: describedAs(
    stored.hooks,
    z
      .strictObject({
        beforeStart: describedAs(hooksSchema.shape.beforeStart, manifestActionsSchema),
        afterDeploy: describedAs(hooksSchema.shape.afterDeploy, manifestActionsSchema),
        onFailure: describedAs(hooksSchema.shape.onFailure, manifestActionsSchema),
      })
      .optional(),
  ),
});

export const manifestJobSchema = z.strictObject({
  name: nameSchema.describe('Name of the job in the cluster: no other manifest may use it.'),
  ...manifestServiceSchema.pick({ ...sharedWithJobs, labels: true, envFile: true }).shape,
  ...jobShape,
});

export const manifestSchema = z.strictObject({
  apiVersion: z.literal('orion/v1').describe('Version of the manifest format.'),
  kind: z.literal('Config').describe('A list of services, routes to them, and jobs.'),
  metadata: z
    .strictObject({
      name: nameSchema.describe(
        'Owner of the services, routes and jobs below: no other manifest touches them.',
      ),
      description: z.string().optional().describe('Free text; orion does not interpret it.'),
      commit: commitSchema
        .optional()
        .describe('The commit that this manifest came from. New revisions and changed jobs record it.'),
    })
    .describe('Identifies the manifest.'),
  spec: z
    .strictObject({
      together: z
        .boolean()
        .optional()
        .describe(
          'true: the services and jobs form an app. They run on one node, and move and fail over as one.',
        ),
      services: z
        .array(manifestServiceSchema)
        .max(limits.manifestServicesMax)
        .describe(
          'The services to run. `[]` with --prune removes all that this owner applied before. Optional if there are `jobs`.',
        ),
      routes: z
        .array(manifestRouteSchema)
        .max(limits.routesMax)
        .optional()
        .describe('Which hosts and paths lead to which services, on ports 80 and 443 of every node.'),
      jobs: z
        .array(manifestJobSchema)
        .max(limits.manifestServicesMax)
        .optional()
        .describe('Programs that run to completion: on demand, on a schedule or by a trigger.'),
      imageVolumes: imageVolumesSchema
        .optional()
        .describe(
          'Each VOLUME of an image that has no mount becomes a volume with these settings, in services with one replica. `off`: it stays in the engine. Default: on for new services.',
        ),
      ...sectionShape,
    })
    .describe('The desired state.'),
});
