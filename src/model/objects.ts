// The objects of the API, as docs/reference/http-api/objects.md describes them. The state stores them in the same form.
// Types are inferred from the schemas, so that they always agree.

import { z } from 'zod';
import { mergeParts } from '../lib/merge-parts.ts';
import { commitSchema } from './commit.ts';
import * as features from './features.ts';
import {
  jobShape,
  jobStatusSchema,
  runSpecSchema,
  runStatusSchema,
  workloadRunSchema,
} from './jobs/job-schema.ts';
import { conditionSchema, objectHead, timestampSchema, timeZonesSchema } from './metadata.ts';
import { nameSchema } from './name-schema.ts';
import { nodeLansSchema } from './network/lan-schema.ts';
import { nodeProxySchema } from './network/network-rows.ts';
import { firewallSchema } from './network/port-facts-schema.ts';
import { portSchema, publishedPortSchema } from './network/published-port-schema.ts';
import { routeSpecSchema } from './network/route-schema.ts';
import { reachableSchema } from './network/segment-schema.ts';
import {
  engineNetworksSchema,
  exposedPortsSchema,
  networkNamesSchema,
  networksSchema,
} from './network/shared-network-schema.ts';
import { appNodeSchema, joinedAppsSchema } from './scheduling/app-schema.ts';
import {
  diskFactsSchema,
  gpuSchema,
  runtimeVersionSchema,
  syncSupportSchema,
} from './scheduling/machine-facts.ts';
import { nodePathsSchema } from './scheduling/path-schema.ts';
import { placementSchema } from './scheduling/placement-schema.ts';
import { keyLimitsSchema } from './security/key-limits.ts';
import { randomRecipeSchema } from './security/random-schema.ts';
import { tokenRoles } from './security/roles.ts';
import {
  containerSchema,
  devicesSchema,
  mountRulesSchema,
  mountSchema,
} from './services/container-schema.ts';
import { bindingsSchema, leftDataSchema, replicaDataSchema } from './services/data-schema.ts';
import { dockerfileSchema } from './services/dockerfile-schema.ts';
import { fallbackSchema } from './services/fallback-schema.ts';
import { formerDefaultsSchema } from './services/former-defaults-schema.ts';
import { healthSchema } from './services/health.ts';
import { hookRunSchema, hooksSchema } from './services/hooks.ts';
import {
  imageIdSchema,
  leftUpdatesSchema,
  replicaImageSchema,
  replicaPinSchema,
  taggedSchema,
} from './services/image-pin.ts';
import { leaseShape, nodeLeaseShape } from './services/lease-schema.ts';
import { metricsSchema } from './services/metrics-schema.ts';
import { modelSchema } from './services/model-schema.ts';
import { mountedFilesSchema } from './services/mounted-files-schema.ts';
import { digestsSchema, namedFilesSchema } from './services/named-file-schema.ts';
import { prefetchedSchema } from './services/prefetched.ts';
import { rehearsalStatusSchema } from './services/rehearsal-schema.ts';
import { resourceLimitsSchema } from './services/resource-limits.ts';
import { rolloutPolicySchema } from './services/rollout-schema.ts';
import { runtimeNames } from './services/runtime-names.ts';
import { scaleSchema } from './services/scaling.ts';
import { siteSchema } from './services/site-schema.ts';
import { sourceSchema } from './services/source-schema.ts';
import { staticSchema } from './services/static-schema.ts';
import { stopCauseSchema } from './services/stop-cause.ts';
import { imageVariantSchema, pushedImageSchema } from './services/stored-image.ts';
import { updatePolicySchema, updateStatusSchema } from './services/update-schema.ts';
import {
  deletedVolumesSchema,
  neededDisksSchema,
  needsSyncSchema,
  needsWriteThroughSchema,
  placedVolumesSchema,
  volumeClaimsSchema,
  volumeMountSchema,
} from './services/volume-schema.ts';
import { wasmSchema } from './services/wasm-schema.ts';
import { rolloutKeepSchema } from './volumes/keep-schema.ts';
import { namedDiskSchema, nodePlacesSchema } from './volumes/place-schema.ts';
import { volumeSettingsSchema } from './volumes/spec-schema.ts';

export const runtimeSchema = z.enum(runtimeNames);

/** Signals with which a workload may be asked to stop. */
const signalSchema = z.enum(['SIGTERM', 'SIGINT', 'SIGQUIT', 'SIGHUP', 'SIGUSR1', 'SIGUSR2']);

const workloadShape = {
  path: z
    .string()
    .describe(
      'Absolute working directory: on the node, within `source`, or within the image of a container.',
    ),
  runtime: runtimeSchema.describe('The runtime for `entry`, or `command` for a standalone program.'),
  entry: z
    .string()
    .optional()
    .describe('File that the runtime runs, relative to `path`. Exactly one of `entry` and `command`.'),
  command: z.array(z.string()).min(1).optional().describe('Program and arguments, never through a shell.'),
  args: z.array(z.string()).describe('Further arguments.'),
  ports: z
    .array(
      z.strictObject({
        name: nameSchema.describe('The variable PORT_<NAME> contains its number.'),
        port: portSchema
          .optional()
          .describe('A fixed port on the node. Default: the agent chooses a free one for each replica.'),
        target: portSchema
          .optional()
          .describe('Port on which the program in a container listens. Absent: the one in PORT.'),
        proxyProtocol: z
          .literal(true)
          .optional()
          .describe('Each connection begins with a PROXY protocol header (version 1) that names the client.'),
      }),
    )
    .describe('Ports that each replica listens on; the variable PORT holds the first.'),
  env: z
    .record(z.string(), z.string())
    .describe('Environment variables. In a service, `${settings.NAME}` is replaced by that setting.'),
  resources: z
    .strictObject({
      cpu: z.number().min(0).describe('Cores, in steps of 0.001; 0 reserves nothing.'),
      memory: z.int().min(0).describe('Bytes; 0 reserves nothing.'),
      gpuMemory: z.int().min(1).optional().describe('Bytes on one GPU, which other replicas may share.'),
      limits: resourceLimitsSchema
        .optional()
        .describe('The most that a replica may use. Default: unlimited.'),
    })
    .describe('Reservations and limits of each replica.'),
  restart: z.enum(['always', 'on-failure', 'never']).describe('When to restart a replica that has exited.'),
  stop: z
    .strictObject({
      signal: signalSchema.describe('The signal that stops a replica.'),
      overridesImage: z
        .literal(true)
        .optional()
        .describe(
          "The manifest of a container names SIGTERM. Absent: SIGTERM stands for the image's STOPSIGNAL.",
        ),
      graceSeconds: z.int().min(0).max(3_600).describe('Seconds until the replica is killed.'),
    })
    .describe('How a replica is stopped.'),
  source: sourceSchema
    .optional()
    .describe('Files that the cluster distributes. Absent: they must exist on each node.'),
  build: z
    .string()
    .min(1)
    .optional()
    .describe('A shell command that builds these files, once per version and node.'),
  runtimeVersion: z
    .string()
    .regex(/^\d{1,4}(\.\d{1,6}){0,2}$/, 'expected a version, such as 22 or 22.11')
    .optional()
    .describe("Version of the runtime, such as 22. Default: the node's default version."),
  image: z.string().min(1).optional().describe('Image of the container.'),
  dockerfile: dockerfileSchema
    .optional()
    .describe('Builds the image from `source`, instead of `image`. A manifest may give just the path.'),
  container: containerSchema.optional().describe('Further options of the container.'),
  mounts: z
    .array(mountSchema)
    .min(1)
    .optional()
    .describe('Directories of the node to mount into a container or a WebAssembly program.'),
  volumes: z
    .array(volumeMountSchema)
    .min(1)
    .optional()
    .describe('Volumes that it mounts. A manifest lists them in `mounts`.'),
  mountedFiles: mountedFilesSchema,
  static: staticSchema.optional().describe('How the files of a static site are served.'),
  wasm: wasmSchema.optional().describe('Options of a WebAssembly component that serves HTTP.'),
  devices: devicesSchema,
  namedFiles: namedFilesSchema,
  renamed: z
    .record(nameSchema, nameSchema)
    .optional()
    .describe(
      'Services and volumes by the names that the program uses for them: in ORION_URL_*, ORION_VOLUME_* and, in a container, NAME.orion. Previews set it.',
    ),
  app: nameSchema
    .optional()
    .describe('Its app, whose services and jobs share one node: the name of a manifest with `together`.'),
};

const fileShape = {
  setting: z.string().describe('Name of the setting.'),
  path: z.string().describe('The file that it is written to.'),
};

const secretFileShape = {
  secret: z.string().describe('Name of the secret.'),
  path: z.string().describe('The file that it is written to.'),
};

/** What a replica runs: everything an agent needs to start it, the settings that it uses filled in. */
export const workloadSchema = z.strictObject({
  ...workloadShape,
  level: z
    .int()
    .min(3)
    .optional()
    .describe(
      'Feature level at which its revision or attempt was created, whose defaults apply. Absent: below 3.',
    ),
  servesModel: z.literal(true).optional().describe('Its service has `model`.'),
  run: workloadRunSchema.optional().describe('Present in the attempts of a job.'),
  usedSecrets: z
    .strictObject({
      env: z
        .record(
          z.string(),
          z.array(z.union([z.string(), z.strictObject({ secret: secretFileShape.secret })])),
        )
        .describe('Variables, each as a sequence of texts and secret names.'),
      files: z.array(z.strictObject(secretFileShape)).describe('Files, each with one secret.'),
      versions: z.record(z.string(), z.string()).describe('Version of each secret, by its name.'),
      bytes: z.int().describe('Bytes that they add to the message to its agent.'),
    })
    .optional()
    .describe('The secrets that it uses, and where, without their values.'),
  files: z
    .array(z.strictObject({ ...fileShape, data: z.string().describe('The value of the setting.') }))
    .optional()
    .describe('Files written before the replica starts; paths are as in a service.'),
});

export const serviceSpecSchema = z.strictObject({
  // A change of any of it, and of the settings that it names (references.ts), is a new revision.
  ...workloadShape,
  files: z
    .array(z.strictObject(fileShape))
    .optional()
    .describe("Settings to write to files. Relative paths start at the service's `path`."),
  replicas: z.int().min(0).describe('Number of replicas. 0 with `everyNode`.'),
  placement: placementSchema.describe('The nodes that may run its replicas.'),
  // Absent, the defaults apply.
  secrets: z
    .strictObject({
      env: z
        .record(z.string(), z.string())
        .optional()
        .describe('Additional variables, in which `${secrets.NAME}` is replaced by that secret.'),
      files: z
        .array(z.strictObject(secretFileShape))
        .min(1)
        .optional()
        .describe("Additional files, each with one secret. Relative paths start at the service's `path`."),
    })
    .optional()
    .describe('Variables and files with secrets. A manifest lists them in `env` and `files`.'),
  publish: z
    .record(z.string(), publishedPortSchema)
    .optional()
    .describe('Ports on which every node serves it, by name. A manifest lists them in `ports`.'),
  networks: networksSchema,
  reachable: reachableSchema,
  health: healthSchema.optional().describe('How agents check its replicas.'),
  everyNode: z
    .boolean()
    .optional()
    .describe('One replica on each node that `placement` permits, instead of `replicas`.'),
  priority: z
    .int()
    .min(-1_000)
    .max(1_000)
    .optional()
    .describe('A replica that fits on no node preempts replicas with a lower priority. Default: 0.'),
  dependsOn: z
    .array(nameSchema)
    .min(1)
    .max(32)
    .optional()
    .describe(
      'Services that must be available before its first replicas, or a run, start. In an app, one with `restart: never` must have exited with status 0.',
    ),
  waitFor: z
    .record(nameSchema, z.enum(['started', 'settled']))
    .optional()
    .describe(
      'Dependencies that need not be ready. started: it only has to have started. settled: it may also have failed, or fail its ready check.',
    ),
  restartWith: z
    .array(nameSchema)
    .min(1)
    .max(32)
    .optional()
    .describe(
      'Members of its app, out of `dependsOn`. It is restarted after a rollout or a restart has replaced their replicas.',
    ),
  onIsolation: z
    .literal('stop')
    .optional()
    .describe(
      'stop: a node that lost contact stops its replicas before they are replaced. Absent: they keep running.',
    ),
  stopped: z
    .literal(true)
    .optional()
    .describe('No replica runs until it is started again; `replicas` stays as it is.'),
  rollout: rolloutPolicySchema.optional().describe('How a new revision replaces the one before.'),
  hooks: hooksSchema.optional().describe('Actions that run before a replica starts and after a rollout.'),
  scale: scaleSchema.optional().describe('Scales the number of replicas by load.'),
  model: modelSchema.optional().describe('Offers it as a model on the routes that have `models`.'),
  metrics: metricsSchema.optional().describe('Where Prometheus scrapes its replicas, through the API.'),
  update: updatePolicySchema
    .optional()
    .describe(
      'Whether newer images are reported or applied. Absent: notify, and off for a revision from before 0.4.0.',
    ),
  imageVolumes: z
    .union([z.literal('off'), volumeSettingsSchema])
    .optional()
    .describe(
      'Of a container: `spec.imageVolumes` of its manifest, or the default that it got. Absent: off. A change creates no revision.',
    ),
});

export const serviceSchema = z.strictObject({
  ...objectHead('Service'),
  spec: serviceSpecSchema.describe('The desired state.'),
  status: z
    .strictObject({
      observedGeneration: z
        .int()
        .min(0)
        .describe('The generation that the conditions Placed and Progressing refer to.'),
      revision: z
        .int()
        .min(1)
        .describe(
          'Version of the workload, from 1. A change of only `replicas` or `placement` creates no revision.',
        ),
      commit: commitSchema.optional().describe('The commit of the current revision, if it came from git.'),
      desired: z.int().min(0).describe('Desired number of replicas.'),
      nodes: z
        .array(
          z.strictObject({
            name: z.string().describe('Its name.'),
            index: z.int().min(0).describe('Index of its replica.'),
            isDown: z.literal(true).optional().describe('The node is down, so it needs no replica.'),
          }),
        )
        .optional()
        .describe('With `everyNode`: the nodes that its placement permits.'),
      bindings: bindingsSchema,
      appNode: appNodeSchema,
      joinedApps: joinedAppsSchema,
      leasesShares: z
        .literal(true)
        .optional()
        .describe(
          'Its replica gets a lease if it writes to a share. Absent: it has none, or the cluster is small.',
        ),
      listensForDns: z
        .literal(true)
        .optional()
        .describe("Its container has listened on port 53 of the node's network."),
      networkNames: networkNamesSchema,
      site: siteSchema,
      timeZones: timeZonesSchema,
      formerDefaults: formerDefaultsSchema,
      homeFirewall: firewallSchema
        .optional()
        .describe('The rules for its ports on the node where it was adopted, once that has been removed.'),
      pushedImage: pushedImageSchema,
      prefetched: prefetchedSchema,
      volumes: placedVolumesSchema,
      disks: neededDisksSchema,
      needsSync: needsSyncSchema,
      needsWriteThrough: needsWriteThroughSchema,
      running: z.int().min(0).describe('Replicas last reported running.'),
      ready: z.int().min(0).describe('Running replicas of the current revision, on nodes that are ready.'),
      rollout: z
        .strictObject({
          since: timestampSchema.describe('Time of the request.'),
          paused: z.literal(true).optional().describe('No more replicas are replaced.'),
          promoted: z.literal(true).optional().describe('The rollout no longer waits for the canary.'),
        })
        .optional()
        .describe('Actions requested for the current rollout, if any.'),
      fallback: fallbackSchema.optional(),
      update: updateStatusSchema.optional().describe('Newer images, and the updates of its app.'),
      rehearsal: rehearsalStatusSchema.optional().describe('The rehearsals of its app.'),
      resumesOn: z
        .array(z.string())
        .optional()
        .describe('Nodes on which it may start despite a cordon, until its app runs again.'),
      hooks: z
        .array(hookRunSchema)
        .optional()
        .describe('Runs of `afterDeploy` and `onFailure` that have not ended. Absent: none.'),
      conditions: z
        .array(conditionSchema)
        .describe(
          'Available: enough replicas run; Placed: each has a node; Progressing: the state of the rollout; Spread: false while replicas share a node although another has returned.',
        ),
    })
    .describe('The observed state.'),
});

const nodeStateSchema = z.enum(['ready', 'unknown', 'down']);

/** What a node has, or what its assignments reserve. */
export const resourcesSchema = z.strictObject({
  cpu: z.number().min(0).describe('Cores.'),
  memory: z.int().min(0).describe('Bytes.'),
});

const nodeSchema = z.strictObject({
  ...objectHead('Node'),
  spec: z
    .strictObject({
      schedulable: z.boolean().optional().describe('Whether it takes new replicas. Absent: true.'),
      labels: z
        .record(z.string(), z.string())
        .optional()
        .describe('Labels set by users; they take precedence over those of its agent.'),
      drain: z
        .strictObject({
          since: timestampSchema.describe('Start of the drain.'),
          deadline: timestampSchema
            .optional()
            .describe('When remaining replicas are stopped. Absent: they run until they can move.'),
          forWitness: z.literal(true).optional().describe('It becomes a witness once it is empty.'),
        })
        .optional()
        .describe('Its replicas move to other nodes. Absent: they stay.'),
      moves: z
        .array(
          z.strictObject({
            turn: z.int().min(0).describe('Its place among the moves of all nodes.'),
            service: z.string().describe('Name of the service.'),
            index: z.int().min(0).describe('Replica index, from 0.'),
            to: z.string().describe('The node of its replacement.'),
            app: z.string().exactOptional().describe('Its app, which moves as a whole.'),
            assignment: z
              .string()
              .exactOptional()
              .describe('The one that is replaced. Absent: it has not begun.'),
          }),
        )
        .optional()
        .describe('The replicas that a rebalance has yet to move off it. Absent: none.'),
      witness: z.literal(true).optional().describe('Its machine only votes, and gets no work or data.'),
      trusted: z
        .boolean()
        .optional()
        .describe('Set by `orion node trust` and `untrust`. Absent: `status.defaultTrust` decides.'),
      disks: z.array(namedDiskSchema).optional().describe('Set by `orion node disk add`. Absent: none.'),
    })
    .describe('The desired state.'),
  status: z
    .strictObject({
      state: nodeStateSchema.describe(
        'ready: its agent is connected; unknown: no recent contact; down: no contact for so long that its replicas were rescheduled.',
      ),
      address: z.string().describe('Where its services are reached.'),
      capacity: resourcesSchema
        .extend({
          gpus: z.array(gpuSchema).min(1).optional().describe('Its GPUs, if any.'),
        })
        .describe('Its resources, as detected by its agent.'),
      allocated: resourcesSchema.describe('Resources reserved by its replicas.'),
      runtimes: z.array(runtimeSchema).describe('The available runtimes.'),
      lacks: z
        .array(z.string())
        .optional()
        .describe('Features that its agent cannot offer, because it is not root.'),
      git: z.boolean().optional().describe('Whether git is installed, for followed repositories.'),
      sync: syncSupportSchema.optional().describe('Whether it can have synchronous volumes.'),
      isolationProblem: z.string().optional().describe('Why it cannot enforce strict isolation.'),
      isStrict: z
        .literal([true, 'default'])
        .optional()
        .describe(
          'Isolation is strict, so it gets an isolated app only if it can enforce that. default: the setting is absent.',
        ),
      isOutdated: z
        .literal(true)
        .optional()
        .describe(
          "Its agent is below the cluster's feature level, and would not apply the defaults of that.",
        ),
      engineProblem: z
        .string()
        .optional()
        .describe('Why its agent cannot use the container engine that is installed.'),
      runtimeVersions: z.array(runtimeVersionSchema).optional().describe('The versions of these runtimes.'),
      arch: z.string().optional().describe('CPU architecture, such as x64 or arm64.'),
      disks: z.array(diskFactsSchema).min(1).optional().describe('Its disks, if its agent detected any.'),
      devices: z.array(z.string()).optional().describe('Its device files, and links to them.'),
      paths: nodePathsSchema,
      capabilities: z.array(z.string()).optional().describe('Capabilities of its agent.'),
      labels: z
        .record(z.string(), z.string())
        .optional()
        .describe('Labels from its agent: its architecture, and those with which it was started.'),
      leaving: z
        .literal(true)
        .optional()
        .describe('Its machine shuts down: its replicas move, and it takes none until its agent returns.'),
      defaultTrust: z
        .enum(['voter', 'inherited', 'none'])
        .optional()
        .describe(
          'Why it is trusted without `spec.trusted`. voter: its peer is one; inherited: it existed at the upgrade to feature level 4, or when the cluster was locked; none: it is not. Absent in an insecure cluster.',
        ),
      removing: z
        .literal(true)
        .optional()
        .describe('It was removed by force, and is deleted once its replicas may be replaced.'),
      returnedAt: timestampSchema.optional().describe('When it last came back after being down.'),
      ...nodeLeaseShape,
      leftData: leftDataSchema,
      leftUpdates: leftUpdatesSchema,
      deletedVolumes: deletedVolumesSchema,
      places: nodePlacesSchema,
      files: digestsSchema.optional().describe('SHA-256 of each named file that it has. Absent: none.'),
      resumable: z
        .array(z.string())
        .optional()
        .describe(
          'Services and jobs that may start despite its cordon, because a failed move or a restore stopped them.',
        ),
      engineNetworks: engineNetworksSchema,
      lans: nodeLansSchema,
      proxy: nodeProxySchema
        .optional()
        .describe('The proxy of its machine. Absent: none runs, since no service has ports.'),
      conditions: z
        .array(conditionSchema)
        .describe(
          'Ready: whether its agent is connected; Drained: the progress of a drain, and what blocks it; Proxy: what its proxy cannot serve; DiskSpace: present while its disk is full; Reachable: present while a port between it and other machines is blocked.',
        ),
    })
    .describe('The observed state.'),
});

const assignmentStateSchema = z.enum([
  'pending',
  'starting',
  'running',
  'stopping',
  'exited',
  'failed',
  'lost',
]);

/**
 * One report of an agent about one replica. The agent's messages, the command `assignment.report` and the status of an assignment
 * derive from it.
 */
export const replicaReportShape = {
  state: assignmentStateSchema.exclude(['pending', 'lost']),
  sequence: z.int().min(1),
  pid: z.int().optional().describe('Process id.'),
  startedAt: timestampSchema.optional().describe('Start time of the process.'),
  finishedAt: timestampSchema.optional().describe('When it ended; only for attempts of jobs.'),
  ready: z
    .boolean()
    .optional()
    .describe(
      'Result of its readiness check. Absent: its agent does not report it, and a running replica counts as ready.',
    ),
  ports: z.record(z.string(), z.int()).describe('Its ports by name.'),
  restarts: z.int().min(0).describe('Number of restarts.'),
  exitCode: z.int().optional().describe('Exit code of its last process.'),
  preparation: z
    .enum(['progressing', 'done'])
    .optional()
    .describe('progressing: its download, pull or build advances; done: it is held, and ready to start.'),
  image: replicaImageSchema.optional().describe('The image of its container.'),
  exposed: exposedPortsSchema,
  data: replicaDataSchema
    .optional()
    .describe('Data that it keeps on its node. Present once a replica with mounts or an image has started.'),
  reason: z
    .string()
    .optional()
    .describe(
      'An upper-case code, such as CRASH_LOOP, UNHEALTHY, NOT_READY, SPAWN_FAILED, HOOK_FAILED, STOPPED, OOM, EXITED, EXIT_UNKNOWN, SET_NOT_SAVED, VOLUME_MISSING, NODE_DOWN.',
    ),
  message: z.string().optional().describe('A description of the failure, with its last log lines.'),
};

const assignmentSchema = z.strictObject({
  ...objectHead('Assignment', "`name` is the assignment's id."),
  spec: z
    .strictObject({
      service: z
        .string()
        .describe('Name of the service of which it is a replica; `job/NAME` for an attempt of a job.'),
      serviceUid: z
        .string()
        .describe(
          'Distinguishes the service from a deleted one of the same name. For an attempt: the uid of its run.',
        ),
      revision: z.int().min(1).describe("The service's revision that it runs, or the number of the attempt."),
      index: z.int().min(0).describe('Which replica it is, from 0.'),
      node: z.string().describe('Where it runs.'),
      desired: z.enum(['running', 'stopped']).describe('The desired state of the replica.'),
      stopCause: stopCauseSchema.optional(),
      workload: workloadSchema.describe('The workload that it runs.'),
      health: healthSchema.optional().describe('Its health checks. Absent: the defaults.'),
      replaces: z
        .string()
        .optional()
        .describe('The assignment of the same revision that it replaces, while that one exists.'),
      successor: z
        .string()
        .optional()
        .describe('The assignment that replaces it: this one stops once that one is ready.'),
      tentative: z
        .literal(true)
        .optional()
        .describe(
          'The replica that it replaces has returned with its node. The first of them that serves stays.',
        ),
      spreadAttempts: z
        .record(z.string(), timestampSchema)
        .optional()
        .describe('By node: when the leader last began to move it there, to spread its service.'),
      evicted: z
        .literal(true)
        .optional()
        .describe('Evicted from its node: its agent stops it, and it does not run again.'),
      onIsolation: z.literal('stop').optional().describe('As in its service.'),
      ...leaseShape,
      hooks: hooksSchema.optional().describe('Hooks that its agent runs before it starts.'),
      held: z
        .literal(true)
        .optional()
        .describe('Its agent prepares it, but starts it only after the replica that it replaces has ended.'),
      trial: z
        .enum(['planned', 'requested'])
        .optional()
        .describe(
          'It is held, only prepares the target of a move, and never starts. requested: a user asked for the move.',
        ),
      unbound: z.literal(true).optional().describe('Set by `orion unbind`: its data binds nothing any more.'),
      builder: z.string().optional().describe('The node that builds its image, while it waits for that.'),
      buildFailure: z.string().optional().describe('Why its image could not be built. It never starts.'),
      storedImage: imageVariantSchema
        .optional()
        .describe('Its image, if the cluster stores it. It overrides `pin`.'),
      pin: replicaPinSchema.optional().describe('The image of its revision. Absent: it resolves the tag.'),
      fallbackImage: imageIdSchema
        .optional()
        .describe('The image that it runs if its node cannot pull the tag.'),
      needsExactImage: z
        .literal(true)
        .optional()
        .describe(
          'It has data. If its node lacks `pin` or `fallbackImage`, it waits instead of running the tag there.',
        ),
      knownTag: taggedSchema
        .optional()
        .describe(
          'Id of the image that had the tag on its node. If a user has moved the tag, it overrides `pin`.',
        ),
      mustNotRestart: z
        .literal(true)
        .optional()
        .describe(
          'A later image has run on its data and has failed. It keeps running, but does not start again.',
        ),
      pullsImage: z.literal(true).optional().describe('It pulls the tag even if its node has it.'),
      mountRules: mountRulesSchema
        .optional()
        .describe('Rules that its agent enforces for its mounts, if any.'),
      volumes: volumeClaimsSchema,
      asksForVolumes: z
        .literal(true)
        .optional()
        .describe(
          'Before it starts, its agent asks for a volume for each VOLUME of the image without a mount.',
        ),
      keep: rolloutKeepSchema.optional().describe('The data that its agent keeps before its first start.'),
      knownData: replicaDataSchema
        .optional()
        .describe('Data that earlier replicas left on its node. It does not start if any of it is missing.'),
      gpus: z
        .array(z.string())
        .min(1)
        .optional()
        .describe('Ids of its GPUs. They are exclusive, unless it has `resources.gpuMemory`.'),
      fence: z
        .int()
        .min(1)
        .optional()
        .describe(
          'Increases with each placement; the variable ORION_FENCE. Absent: placed by release 0.1.0.',
        ),
    })
    .describe('The desired state.'),
  status: z
    .strictObject({
      ...replicaReportShape,
      state: assignmentStateSchema.describe('As last reported by its agent; lost: its node is down.'),
      sequence: z
        .int()
        .min(0)
        .describe('Sequence number of the last applied report; older ones are ignored. 0 before the first.'),
      progressAt: timestampSchema
        .optional()
        .describe(
          'When its preparation last advanced, or it was released. The deadline of a rollout counts from then.',
        ),
      crashes: z
        .array(
          z.strictObject({
            at: timestampSchema.describe('When it was restarted.'),
            reason: z
              .string()
              .optional()
              .describe('Absent for the first of a series, which may have exited with 0.'),
          }),
        )
        .optional()
        .describe('Its last restarts, up to 3, oldest first. Absent: none.'),
      readySince: timestampSchema.optional().describe('When it became ready. Absent while it is not.'),
    })
    .describe('The last report of its agent.'),
});

const settingSchema = z.strictObject({
  ...objectHead('Setting'),
  spec: z.strictObject({ data: z.string().describe('The value.') }).describe('The desired state.'),
  status: z.strictObject({ timeZones: timeZonesSchema }).describe('Empty, unless its value is a schedule.'),
});

const eventSchema = z.strictObject({
  ...objectHead(
    'Event',
    '`name` is derived from the object, reason and message, so a repetition updates the same event.',
  ),
  spec: z
    .strictObject({
      regarding: z
        .strictObject({
          kind: z.string().describe('Its kind.'),
          name: z.string().describe('Its name.'),
          uid: z.string().describe('Its uid.'),
        })
        .describe('The affected object.'),
      type: z.enum(['Normal', 'Warning']).describe('Warning if it may need attention.'),
      reason: z.string().describe('One word in CamelCase, for programs.'),
      message: z.string().describe('One sentence, for people.'),
      source: z
        .enum(['scheduler', 'rollout', 'node', 'agent', 'peer'])
        .describe('The component that reported it.'),
    })
    .describe('What happened.'),
  status: z
    .strictObject({
      count: z.int().min(1).describe('Number of occurrences.'),
      firstSeen: timestampSchema.describe('First occurrence.'),
      lastSeen: timestampSchema.describe('Last occurrence.'),
    })
    .describe('Its occurrences.'),
});

const tokenSchema = z.strictObject({
  ...objectHead('Token'),
  spec: z
    .strictObject({
      role: z.enum(tokenRoles).describe('The role that it grants.'),
      expiresAt: timestampSchema.optional().describe('Expiry time. Absent: valid until it is revoked.'),
      ...keyLimitsSchema.shape,
    })
    .describe('Its role, expiry and limits. The token itself is not stored.'),
  status: z.strictObject({}).describe('Always empty.'),
});

const secretSchema = z.strictObject({
  ...objectHead('Secret'),
  spec: z
    .strictObject({
      version: z.string().describe('Changes each time the secret is set.'),
      bytes: z.int().min(0).describe('Its length.'),
      generated: randomRecipeSchema
        .optional()
        .describe('How `spec.secrets` generated it. Absent: a user set it.'),
    })
    .describe('Its version and size. The value cannot be read back.'),
  status: z.strictObject({}).describe('Always empty.'),
});

export const routeSchema = z.strictObject({
  ...objectHead('Route'),
  spec: routeSpecSchema.describe('The desired state.'),
  status: z
    .strictObject({
      appliedWith: z
        .array(z.string())
        .optional()
        .describe(
          'Services and jobs of its file. An apply that has one of them, but not this route, deletes it.',
        ),
    })
    .describe('Where it came from.'),
});

/** Fields of a service that a job has, too, stored and in manifests. */
export const sharedWithJobs = {
  path: true,
  source: true,
  build: true,
  runtime: true,
  runtimeVersion: true,
  image: true,
  dockerfile: true,
  container: true,
  mounts: true,
  devices: true,
  renamed: true,
  entry: true,
  command: true,
  args: true,
  env: true,
  files: true,
  resources: true,
  placement: true,
  stop: true,
  dependsOn: true,
} as const;

const jobSchema = z.strictObject({
  ...objectHead('Job', 'Its name, labels and versions.'),
  spec: serviceSpecSchema
    .pick({ ...sharedWithJobs, secrets: true, volumes: true, mountedFiles: true, app: true })
    .extend(jobShape)
    .describe('The program, and when it runs.'),
  status: jobStatusSchema.describe('Its runs and ticks so far.'),
});

const runSchema = z.strictObject({
  ...objectHead('Run', '`name` is JOB-NUMBER; the labels are those of the job.'),
  spec: runSpecSchema.describe('Its job, cause and input.'),
  status: runStatusSchema.describe('Its progress and result.'),
});

export type Runtime = z.infer<typeof runtimeSchema>;
export type Workload = z.infer<typeof workloadSchema>;
export type ServiceSpec = z.infer<typeof serviceSpecSchema>;
export type Service = z.infer<typeof serviceSchema>;
export type NodeState = z.infer<typeof nodeStateSchema>;
export type Resources = z.infer<typeof resourcesSchema>;
export type Node = z.infer<typeof nodeSchema>;
export type AssignmentState = z.infer<typeof assignmentStateSchema>;
export type Assignment = z.infer<typeof assignmentSchema>;
export type ReplicaReport = Readonly<z.infer<z.ZodObject<typeof replicaReportShape>>>;
export type Setting = z.infer<typeof settingSchema>;
export type Event = z.infer<typeof eventSchema>;
export type Token = z.infer<typeof tokenSchema>;
export type Plugin = ObjectOf['Plugin'];
export type Secret = z.infer<typeof secretSchema>;
export type Route = z.infer<typeof routeSchema>;
export type Certificate = ObjectOf['Certificate'];
export type Volume = ObjectOf['Volume'];
export type Backup = ObjectOf['Backup'];
export type BackupTarget = ObjectOf['BackupTarget'];
export type Channel = ObjectOf['Channel'];
export type Image = ObjectOf['Image'];
export type Release = ObjectOf['Release'];
export type Repository = ObjectOf['Repository'];
export type SharedAddress = ObjectOf['Address'];
export type Job = z.infer<typeof jobSchema>;
export type JobSpec = Job['spec'];
export type Run = z.infer<typeof runSchema>;

/** By kind (kinds.ts). */
export const objectSchemas = {
  Service: serviceSchema,
  Node: nodeSchema,
  Assignment: assignmentSchema,
  Setting: settingSchema,
  Event: eventSchema,
  Token: tokenSchema,
  Secret: secretSchema,
  Route: routeSchema,
  Job: jobSchema,
  Run: runSchema,
  ...mergeParts(features, 'objects'),
};

export type ObjectOf = {
  readonly [Kind in keyof typeof objectSchemas]: z.infer<(typeof objectSchemas)[Kind]>;
};

/** Any object of the API. */
export type OrionObject = ObjectOf[keyof ObjectOf];
