// The shared networks of a service in an apply (src/model/network/shared-networks.ts).

import { MiB } from '../../../lib/limits.ts';
import type { ApplyResult, ManifestService } from '../../../model/command.ts';
import { importLabel } from '../../../model/import-label.ts';
import { asService, jobNameOf } from '../../../model/jobs/jobs.ts';
import { type NetworkName, sharedNetworkLimits } from '../../../model/network/shared-network-schema.ts';
import {
  canShare,
  isDotted,
  networkKeyOf,
  networkNamesOf,
  wantedNames,
} from '../../../model/network/shared-networks.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { sharedBytesOf } from '../shared-networks.ts';
import { withField } from '../with-field.ts';
import { currentOf } from './revision.ts';
import { refused } from './validate.ts';

/** A file that release 0.4.0 has imported lacks the fields of strict isolation, and must not open a service that has them. */
export function keepIsolation(existing: Service, { labels, spec }: ManifestService): ServiceSpec {
  const { reachable, networks: before = [] } = existing.spec;
  if (reachable === undefined || spec.reachable !== undefined) return spec;
  if (!Object.hasOwn(labels, importLabel) || !canShare(spec)) return spec;
  const internal = before.filter((one) => one.internal);
  const networks =
    spec.networks?.map((one) =>
      internal.some(({ name }) => name === one.name) ? { ...one, internal: true as const } : one,
    ) ?? internal.filter(({ name }) => networkKeyOf(name) === `${spec.app}_default`);
  return { ...spec, reachable, ...(networks.length > 0 && { networks }) };
}

/**
 * Before level 4, an import left out the networks of a project and its labels for Traefik. The same project stays unchanged, and
 * gets both with its next revision.
 */
export function absorbNetworks(
  overlay: Overlay,
  existing: Service,
  { labels, spec }: ManifestService,
): ServiceSpec {
  if (spec.networks === undefined || existing.spec.networks !== undefined) return spec;
  if (spec.reachable !== undefined && overlay.level < 6) return spec;
  if (!Object.hasOwn(labels, importLabel) || (currentOf(overlay, existing)?.level ?? 0) >= 4) return spec;
  const isSame = same(asImportedBefore(existing.spec), asImportedBefore(spec));
  return isSame && keepsLabels(existing.spec, spec)
    ? withField(existing.spec, 'imageVolumes', spec.imageVolumes)
    : spec;
}

function asImportedBefore(whole: ServiceSpec): object {
  const { networks: _networks, imageVolumes: _imageVolumes, container, ...spec } = whole;
  const labels = Object.entries(container?.labels ?? {}).filter(([name]) => !/^traefik\./i.test(name));
  return { ...spec, container: { ...container, labels: Object.fromEntries(labels) } };
}

/** An app with its own proxy has always kept its labels, so a difference in them is a change. */
const keepsLabels = (before: ServiceSpec, after: ServiceSpec): boolean =>
  Object.keys(before.container?.labels ?? {}).every((name) => !/^traefik\./i.test(name)) ||
  same(before.container?.labels, after.container?.labels);

/** Records since when, and by whom, a service has each of its names (W2, W3). `before`: the service before the apply. */
export function recordNetworkNames(overlay: Overlay, name: string, before: Service | undefined): void {
  const service = overlay.get('service', name);
  if (service === undefined) return;
  const held = new Map(before && networkNamesOf(before).map((one) => [`${one.network} ${one.name}`, one]));
  const names = wantedNames(name, service.spec).map((wanted): NetworkName => {
    const known = held.get(`${wanted.network} ${wanted.name}`);
    // An admin's apply approves the names of a developer.
    const byDeveloper = overlay.byDeveloper && (known === undefined || known.byDeveloper === true);
    const { network, name: host } = wanted;
    const own = { network, name: host, since: known?.since ?? overlay.index };
    return byDeveloper ? Object.assign(own, { byDeveloper }) : own;
  });
  const { spec, status } = service;
  const isImplied = (spec.networks ?? status.networkNames) === undefined;
  const needsRecord = !isImplied || names.some((one) => one.byDeveloper === true || isDotted(one.name));
  if (!needsRecord || same(status.networkNames, names)) return;
  overlay.put('service', { ...service, status: { ...status, networkNames: names } });
}

/** Called after the other writes of the request. One that does not add to the excess passes. */
export function refusedNetworks(overlay: Overlay): ApplyResult | undefined {
  const { rowBytesMax } = sharedNetworkLimits;
  const bytes = sharedBytesOf(overlay.services(), overlay);
  if (bytes <= rowBytesMax) return undefined;
  const before = ({ metadata: { name } }: Service): Service | readonly Service[] => {
    const job = jobNameOf(name);
    const row = job === undefined ? overlay.before('service', name) : overlay.before('job', job);
    return row?.kind === 'Job' ? asService(row) : (row ?? []);
  };
  const rows = { membersOf: (app: string) => overlay.membersOf(app).flatMap(before) };
  if (bytes <= sharedBytesOf(overlay.services().flatMap(before), rows)) return undefined;
  return refused('CONFLICT', ['too-many-network-names', rowBytesMax / MiB]);
}
