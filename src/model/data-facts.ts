// Where the data of a cluster is, as far as the import of a Compose file must know. It is plain data, because for a followed
// repository it travels to an agent.

import { z } from 'zod';
import { appNameOf } from './apps.ts';
import { importLabel } from './import-label.ts';
import { oldestLevel } from './level.ts';
import { defaultAddressIn } from './network/default-address.ts';
import type { Node, Service, Volume } from './objects.ts';
import { isOfPreview } from './preview-mark.ts';
import { activeBindings, keptVolumesOf } from './services/binding.ts';
import { careSchema, storedCareOf } from './services/care.ts';
import { firstNameOf, isFromCompose } from './services/compose-names.ts';
import { hasOneReplica, imageSettingsOf } from './services/image-volumes.ts';
import { layerPathsOf } from './services/layer.ts';
import { volumeNamesOf } from './services/volumes.ts';
import { isSmallCluster, tolerantVoters } from './small-cluster.ts';
import { isTakenOver } from './taken-over.ts';
import {
  adoptedLabel,
  impliedFailoverLabel,
  localPathLabel,
  protectLabel,
  unprotectedLabel,
} from './volumes/conversion.ts';
import { failsOverByItself } from './volumes/policy.ts';
import { isRefillable } from './volumes/returning.ts';

/** The label with which `orion start` of 0.3.0 kept an app on the node that has its files. Its value is the name of that node. */
export const nodeLabel = 'orion/node';

const serviceFactsSchema = z.object({
  name: z.string(),
  app: z.string(),
  mounts: z.array(
    z.object({
      source: z.string(),
      readOnly: z.literal(true).optional(),
      shared: z.literal(true).optional(),
      remote: z.literal(true).optional(),
      optional: z.literal(true).optional(),
      relabel: z.string().optional(),
      propagation: z.string().optional(),
    }),
  ),
  /** Where it has secrets and settings. */
  filePaths: z.array(z.string()),
  volumes: z.array(z.string()),
  /** Where it mounts them. */
  volumeTargets: z.array(z.string()).optional(),
  /** The VOLUMEs of its image that its only replica keeps in the engine. */
  imagePaths: z.array(z.string()),
  /** Its value of {@link nodeLabel}. */
  labelledNode: z.string().optional(),
  /** The node that has its data. */
  node: z.string().optional(),
  /** The node of its app, also if it has no data there. */
  appNode: z.string().optional(),
  /** The name of its first container, if it comes from a Compose file. */
  containerName: z.string().optional(),
  /** The sources of its `mounts` that `x-orion.local` lists. */
  localPaths: z.array(z.string()).optional(),
  isProtected: z.boolean(),
  declinesProtection: z.literal(true).optional(),
  isFailoverImplied: z.literal(true).optional(),
  adoptedOn: z.string().optional(),
  care: careSchema.optional(),
  /** Of its published ports that name none, if it came from an engine. */
  defaultAddress: z.string().optional(),
  optionalDevices: z.array(z.string()).optional(),
  sharesGpu: z.literal(true).optional(),
  everyNode: z.literal(true).optional(),
  /** `no` with `container.retry: false`. */
  restart: z.string().optional(),
  imageVolumes: z.object({ isAutomatic: z.boolean() }).optional(),
});

const volumeFactsSchema = z.object({
  name: z.string(),
  owner: z.string().optional(),
  hasData: z.boolean(),
  /** A conversion may replace that data (N3 of volumes/conversion.ts). */
  isRefillable: z.literal(true).optional(),
  isAutomatic: z.boolean(),
  /** Its owner runs from an imported file. */
  isImported: z.boolean(),
  original: z
    .object({
      app: z.string(),
      node: z.string(),
      path: z.string().optional(),
      engineVolume: z.string().optional(),
      isFile: z.literal(true).optional(),
      links: z.record(z.string(), z.string()).optional(),
      /** The named disk that the user has chosen in the plan. */
      keptDisk: z.string().optional(),
    })
    .optional(),
});

export const dataFactsSchema = z.object({
  /** The cluster keeps its quorum after the loss of any one machine. */
  keepsQuorum: z.boolean(),
  /** It has yet to reach three voters, and suspends automatic failover until then. */
  isSmall: z.literal(true).optional(),
  /** Agents of 0.5.0 plan a commit as for an older cluster unless it is at least 5. */
  level: z.int().optional(),
  services: z.array(serviceFactsSchema),
  volumes: z.array(volumeFactsSchema),
});

export type DataFacts = z.infer<typeof dataFactsSchema>;
export type ServiceFacts = z.infer<typeof serviceFactsSchema>;
export type VolumeFacts = z.infer<typeof volumeFactsSchema>;

export interface DataSources {
  readonly voters: number;
  readonly peers?: number;
  readonly nodes?: readonly Node[];
  readonly services: readonly Service[];
  readonly volumes: readonly Volume[];
}

/** From the response of `GET /api/cluster`. */
export const clusterSizeOf = (
  cluster: { readonly peers: readonly { readonly voter: boolean }[] } | undefined,
): Pick<DataSources, 'voters' | 'peers'> => ({
  voters: cluster?.peers.filter(({ voter }) => voter).length ?? 0,
  peers: cluster?.peers.length ?? 0,
});

/** `app`: only the services of this one are listed. */
export function dataFactsOf(
  { voters, peers = voters, nodes = [], services, volumes }: DataSources,
  app?: string,
): DataFacts {
  const imported = new Set(services.filter(({ metadata }) => importLabel in metadata.labels).map(appNameOf));
  const size = { voters, peers, nodes: nodes.filter((node) => !isTakenOver(node)).length };
  return {
    keepsQuorum: voters >= tolerantVoters,
    ...(isSmallCluster(size) && { isSmall: true }),
    level: oldestLevel,
    services: services.filter((one) => app === undefined || appNameOf(one) === app).map(serviceFactsOf),
    volumes: volumes.map((one) => volumeFactsOf(one, imported)),
  };
}

function serviceFactsOf(service: Service): ServiceFacts {
  const { metadata, spec, status } = service;
  const [binding] = activeBindings(service);
  const labelledNode = spec.placement.labels?.[nodeLabel];
  const node = binding?.node ?? status.volumes?.[0]?.node ?? labelledNode;
  const defaultAddress = defaultAddressIn(metadata.labels);
  const ofImages = imageSettingsOf(spec);
  const care = storedCareOf(service);
  const localPaths = (spec.mounts ?? [])
    .map(({ source }) => source)
    .filter((one) => localPathLabel(one) in metadata.labels);
  return {
    name: metadata.name,
    app: appNameOf(service),
    mounts: (spec.mounts ?? []).map(({ target: _target, ...mount }) => mount),
    filePaths: [...new Set([...(spec.files ?? []).map(({ path }) => path), ...layerPathsOf(spec)])],
    volumes: [...volumeNamesOf(spec)],
    volumeTargets: (spec.volumes ?? []).flatMap(({ target }) => target ?? []),
    imagePaths: binding?.index === 0 && hasOneReplica(spec) ? keptVolumesOf(spec, binding) : [],
    ...(typeof labelledNode === 'string' && { labelledNode }),
    ...(typeof node === 'string' && { node }),
    ...(status.appNode && { appNode: status.appNode.name }),
    ...(isFromCompose(service) &&
      !isOfPreview(service) && {
        containerName: firstNameOf(service),
      }),
    ...(localPaths.length > 0 && { localPaths }),
    isProtected: protectLabel in metadata.labels,
    ...(unprotectedLabel in metadata.labels && { declinesProtection: true }),
    ...(impliedFailoverLabel in metadata.labels && { isFailoverImplied: true }),
    ...(adoptedLabel in metadata.labels && { adoptedOn: metadata.labels[adoptedLabel] }),
    ...(care !== undefined && { care }),
    ...(defaultAddress !== undefined && { defaultAddress }),
    ...(spec.devices && {
      optionalDevices: spec.devices.filter(({ optional }) => optional).map(({ source }) => source),
    }),
    ...(spec.resources.gpuMemory !== undefined && { sharesGpu: true }),
    ...(spec.everyNode === true && { everyNode: true }),
    restart: spec.container?.retry === false ? 'no' : spec.restart,
    ...(ofImages && { imageVolumes: { isAutomatic: failsOverByItself(ofImages) } }),
  };
}

function volumeFactsOf(volume: Volume, imported: ReadonlySet<string>): VolumeFacts {
  const { metadata, spec, status } = volume;
  const { name, owner } = metadata;
  const { app = '', node = '', source, isFile, links, keepsDisk } = status.original ?? {};
  const original = source && {
    app,
    node,
    ...(source.kind === 'path' && { path: source.path }),
    ...(source.kind === 'docker' && { engineVolume: source.volume }),
    ...(isFile && { isFile }),
    ...(links && { links }),
    ...(keepsDisk && spec.disk !== undefined && { keptDisk: spec.disk }),
  };
  return {
    name,
    ...(owner !== undefined && { owner }),
    hasData: status.phase === 'ready',
    ...(isRefillable(volume) && { isRefillable: true }),
    isAutomatic: failsOverByItself(spec),
    isImported: imported.has(owner ?? ''),
    ...(original && { original }),
  };
}
