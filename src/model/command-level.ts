// The feature level that a command needs. A peer proposes it only at that level, because a peer of the previous release would apply
// it differently (L3 of level.ts).

import type { CommandBody, Manifest } from './command.ts';
import { programsIn } from './jobs/jobs.ts';
import { keptAddressLevel } from './network/kept-address.ts';
import { lanLevel } from './network/lan.ts';
import { rangeLevel } from './network/port-ranges.ts';
import { namesAddresses } from './network/shared-networks.ts';
import { newOptionOf } from './scheduling/older-agents.ts';
import { rebalanceLevel } from './scheduling/rebalance.ts';
import { waitForLevel } from './services/dependencies.ts';
import { imageVolumesLevel } from './services/image-volumes.ts';
import { hasLayer, layerLevel } from './services/layer.ts';
import { siteLevel } from './services/site-schema.ts';
import { sharingLevel } from './volumes/conversion.ts';
import { weakSyncLevel } from './volumes/mirrors.ts';
import { fenceSettingOf, sparingLevel } from './volumes/spared.ts';

export interface LevelNeed {
  readonly level: number;
  /** The subject of a sentence. */
  readonly feature: string;
}

/** Undefined if every level that this build runs at will do. */
export function levelNeededBy(body: CommandBody): LevelNeed | undefined {
  if (body.kind === 'address.keep') return { level: keptAddressLevel, feature: 'A kept address' };
  if (
    body.kind === 'volume.convert' &&
    body.volumes.some((one) => (one.sharedWith ?? one.links) !== undefined)
  )
    return { level: sharingLevel, feature: 'The conversion of a shared directory' };
  if (body.kind === 'volume.convert' && body.protects !== undefined)
    return { level: sharingLevel, feature: 'The protection of a running app' };
  if (body.kind.startsWith('rebalance.'))
    return { level: rebalanceLevel, feature: 'A rebalance by the cluster' };
  if (body.kind === 'manifest.apply') return levelOfManifests(body.manifests);
  return body.kind === 'deployment.start' ? levelOfManifests(body.content.manifests) : undefined;
}

function levelOfManifests(manifests: readonly Manifest[]): LevelNeed | undefined {
  const specs = manifests.flatMap(({ services }) => services).map(({ spec }) => spec);
  if (specs.some(({ imageVolumes }) => imageVolumes === 'off'))
    return { level: imageVolumesLevel, feature: '`imageVolumes: off`' };
  const volumes = [
    ...manifests.flatMap(({ sections }) => sections?.volumes ?? []),
    ...specs.flatMap(({ imageVolumes }) => (typeof imageVolumes === 'object' ? imageVolumes : [])),
  ];
  if (volumes.some((one) => fenceSettingOf(one) !== undefined))
    return { level: sparingLevel, feature: '`failover.fence`' };
  if (volumes.some(({ weakSync }) => weakSync !== undefined))
    return { level: weakSyncLevel, feature: '`weakSync`' };
  if (specs.some(hasLayer)) return { level: layerLevel, feature: 'The layer of an adopted container' };
  if (specs.some(({ waitFor }) => waitFor !== undefined))
    return { level: waitForLevel, feature: '`waitFor`' };
  if (specs.some(namesAddresses))
    return { level: siteLevel, feature: 'A subnet or an address in `networks`' };
  const programs = manifests.flatMap(programsIn).map(({ spec }) => spec);
  if (programs.some(({ mountedFiles = [] }) => mountedFiles.some(({ privileged }) => privileged)))
    return { level: siteLevel, feature: 'A mount with `privileged`' };
  const option = programs.map(newOptionOf).find(Boolean);
  if (option !== undefined) return { level: lanLevel, feature: `\`container.${option}\`` };
  const hasRange = specs.some(({ publish = {} }) =>
    Object.values(publish).some(({ count }) => count !== undefined),
  );
  return hasRange ? { level: rangeLevel, feature: 'A range of ports' } : undefined;
}
