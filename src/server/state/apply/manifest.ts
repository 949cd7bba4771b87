// Applies a manifest atomically, in one entry, or refuses all of it.
// M1. A service belongs to the owner that applied it first; no other owner's manifest touches it.
// M2. A repeated manifest changes nothing, whatever the order of its keys. It only clears the notice of a
//     failed rollout (R6 of revision.ts).
// M3. Only owners named in the request are pruned.
// M4. Every setting and secret that a service uses exists, and is within the limits.
// M5. A manifest asks for the current settings and secrets, also after an undo. An edit, which has a
//     precondition, changes what runs, and keeps the values that it does not bring.
// M6. A possible fix of a failed service begins a revision, so that the earlier failure no longer counts.

import type { Issue } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { appNameOf } from '../../../model/apps.ts';
import type { ApplyResult, Manifest, ManifestService, ObjectChange } from '../../../model/command.ts';
import { importLabel } from '../../../model/import-label.ts';
import { serviceNameOf } from '../../../model/jobs/jobs.ts';
import { reachableWrittenLabel } from '../../../model/network/segments.ts';
import { namesAddresses } from '../../../model/network/shared-networks.ts';
import type { Service, ServiceSpec } from '../../../model/objects.ts';
import { composeDefaultsLabel, withFormerDefaults } from '../../../model/services/compose-defaults.ts';
import { containerNameLabel } from '../../../model/services/compose-names.ts';
import type { SectionApplier } from '../feature.ts';
import type { Overlay } from '../overlay.ts';
import { same } from '../same.ts';
import { withField } from '../with-field.ts';
import { refusedApps } from './app.ts';
import { updateSupervision } from './assignment.ts';
import { bindNew } from './bind-to.ts';
import { takeLeftData } from './binding.ts';
import { commitAfter } from './commit.ts';
import { dependencyIssues } from './dependencies.ts';
import { startsAgain } from './ended-services.ts';
import { storeFileKeys } from './file-keys.ts';
import { forgetDefaults, keepDefaults, settleNetworks } from './former-defaults.ts';
import { withImageDefault, withImageMounts } from './image-volumes.ts';
import { imageForEdit } from './inherited-image.ts';
import { refusedIsolation } from './isolation.ts';
import { applyJob, refusedJobs, removeJob } from './job.ts';
import { changedValues, keptDespite } from './kept-values.ts';
import { leaveUpdates } from './left-updates.ts';
import { refusedModels } from './models.ts';
import { absorbNetworks, keepIsolation, recordNetworkNames, refusedNetworks } from './networks.ts';
import { outcomeOf, prunedBy, rootOf } from './outcome.ts';
import { portIssues } from './ports.ts';
import { isPartial, removedRoutes, routeStatusIn } from './removed-routes.ts';
import { refusedRenames } from './renames.ts';
import { mayFix, retryFailedDependents } from './retries.ts';
import {
  absorbStopMark,
  acceptRevert,
  beginRevision,
  currentOf,
  hasSameRevision,
  reviseValues,
  predatesLevel4,
  syncCurrentRevision,
} from './revision.ts';
import { applyRoute, refusedRoutes } from './route.ts';
import { keepScale } from './scaling.ts';
import { removeService } from './service.ts';
import { recordOrigins, takeFormerAddresses } from './site.ts';
import { keepStopped } from './stopping.ts';
import { imageOfNewService, withUpdatedImage } from './updated-image.ts';
import { useIssues } from './uses.ts';
import { type CommandOf, refused, unmetPrecondition } from './validate.ts';
import { storeValues } from './values.ts';
import { refusedWriters } from './writers.ts';

export function applyManifests(
  overlay: Overlay,
  command: CommandOf<'manifest.apply'>,
  sectionAppliers: readonly SectionApplier[],
): ApplyResult {
  const { manifests, prune } = command;
  const listedTwice = findListedTwice(manifests);
  if (listedTwice.length > 0) return refused('INVALID', ['service-listed-twice'], listedTwice);
  const foreign = findForeign(overlay, manifests);
  if (foreign.length > 0) return refused('CONFLICT', ['other-owner', 'Service'], foreign);
  const unmet = unmetForOne(overlay, command) ?? refusedAsNew(overlay, command);
  if (unmet !== undefined) return unmet;
  const changes: ObjectChange[] = [];
  for (const applySection of [storeValues, storeFileKeys, ...sectionAppliers]) {
    const result = applySection(overlay, command);
    if (result.kind === 'refused') return result;
    changes.push(...result.changes);
  }
  const unusable = findUnusable(overlay, manifests);
  if (unusable.length > 0) return refused('INVALID', ['settings-unusable'], unusable);
  const unstartable = dependencyIssues(overlay, manifests, (number) => rootOf(manifests, number));
  if (unstartable.length > 0) return refused('INVALID', ['service-never-starts'], unstartable);
  const refusal =
    unreachableIn(overlay, command) ??
    refusedJobs(overlay, command) ??
    refusedRenames(overlay, command) ??
    refusedModels(overlay, command);
  if (refusal !== undefined) return refusal;
  const edit = isEdit(overlay, command) ? command : undefined;
  for (const manifest of manifests) {
    for (const wanted of manifest.services) {
      forgetDefaults(overlay, wanted, edit !== undefined);
      const before = overlay.get('service', wanted.name);
      const action = applyService(overlay, manifest, wanted, edit);
      const hasMoved = recordOrigins(overlay, wanted.name, before, command.origins ?? []);
      changes.push({ kind: 'Service', name: wanted.name, action: hasMoved ? 'updated' : action });
      recordNetworkNames(overlay, wanted.name, before);
    }
  }
  for (const { owner, routes = [], jobs = [], commit } of manifests) {
    const status = isPartial(command) ? undefined : routeStatusIn(overlay, manifests, owner);
    for (const route of routes) changes.push(applyRoute(overlay, owner, route, status));
    for (const job of jobs) changes.push(applyJob(overlay, owner, job, commit));
  }
  if (prune) changes.push(...pruneOwners(overlay, manifests));
  for (const route of removedRoutes(overlay, command)) {
    overlay.delete(route);
    changes.push({ kind: 'Route', name: route.metadata.name, action: 'deleted' });
  }
  retryFailedDependents(overlay, changes); // M6
  settleNetworks(
    overlay,
    manifests.flatMap(({ services }) => services),
  );
  // After pruning, so that a renamed service finds the data left under its old name.
  for (const { kind, name, action } of changes) {
    if (action === 'created' && kind !== 'Route')
      takeLeftData(overlay, kind === 'Job' ? serviceNameOf(name) : name);
  }
  return (
    bindNew(overlay, command) ??
    refusedApps(overlay, manifests) ??
    refusedNetworks(overlay) ??
    refusedIsolation(overlay, manifests) ??
    refusedWriters(overlay, manifests) ?? { kind: 'applied', changes }
  );
}

/** M5. Below level 6, a request that brings values counts as a manifest. */
const isEdit = (overlay: Overlay, { ifMatch, values }: CommandOf<'manifest.apply'>): boolean =>
  ifMatch !== undefined && (overlay.level >= 6 || !(values?.secrets.length || values?.settings.length));

/** Checks ports and routes. Most requests have neither, and skip the comparison with all other services. */
function unreachableIn(overlay: Overlay, command: CommandOf<'manifest.apply'>): ApplyResult | undefined {
  if (!command.manifests.some(hasPortsOrRoutes)) return undefined;
  const outcome = outcomeOf(overlay, command);
  const conflicts = portIssues(outcome);
  if (conflicts.length === 0) return refusedRoutes(overlay, outcome);
  return refused('INVALID', ['port-taken'], conflicts);
}

const hasPortsOrRoutes = ({ services, routes }: Manifest): boolean =>
  routes !== undefined ||
  services.some(
    ({ spec }) => spec.publish !== undefined || spec.ports.some(({ port }) => port !== undefined),
  );

function findListedTwice(manifests: readonly Manifest[]): Issue[] {
  const seen = new Set<string>();
  const issues: Issue[] = [];
  for (const [number, { owner, services }] of manifests.entries()) {
    for (const [position, { name }] of services.entries()) {
      if (seen.has(name)) {
        issues.push({
          path: `${rootOf(manifests, number)}spec.services[${position}].name`,
          message: `"${owner}" lists "${name}", which stands in this request already`,
        });
      }
      seen.add(name);
    }
  }
  return issues;
}

/** Finds the services that belong to another owner (M1). */
function findForeign(overlay: Overlay, manifests: readonly Manifest[]): Issue[] {
  const issues: Issue[] = [];
  for (const [number, { owner, services }] of manifests.entries()) {
    for (const [position, { name }] of services.entries()) {
      const existing = overlay.get('service', name);
      if (existing === undefined || existing.metadata.owner === owner) continue;
      issues.push({
        path: `${rootOf(manifests, number)}spec.services[${position}].name`,
        message: `"${name}" belongs to "${existing.metadata.owner}", not to "${owner}"`,
      });
    }
  }
  return issues;
}

/** Preconditions refer to one object, so a client that edits a service, job or route applies it alone. */
function unmetForOne(overlay: Overlay, command: CommandOf<'manifest.apply'>): ApplyResult | undefined {
  if (command.ifMatch === undefined && command.ifNoneMatch === undefined) return undefined;
  const [only, ...others] = command.manifests.flatMap(({ services, jobs = [], routes = [] }) => [
    ...services.map(({ name }) => ({ table: 'service' as const, name })),
    ...jobs.map(({ name }) => ({ table: 'job' as const, name })),
    ...routes.map(({ name }) => ({ table: 'route' as const, name })),
  ]);
  const hasMore = command.manifests.some(
    ({ routes, sections }) =>
      ((overlay.level < 6 ? routes : undefined) ?? sections ?? undefined) !== undefined,
  );
  if (only === undefined || others.length > 0 || hasMore || command.prune)
    return refused('INVALID', ['precondition-needs-one', overlay.level]);
  return unmetPrecondition(command, overlay.get(only.table, only.name));
}

function refusedAsNew(
  overlay: Overlay,
  { isNew, manifests }: CommandOf<'manifest.apply'>,
): ApplyResult | undefined {
  if (isNew !== true) return undefined;
  const owners = new Set([...overlay.services(), ...overlay.jobs()].map(({ metadata }) => metadata.owner));
  const taken = manifests.find(
    ({ owner }) => owners.has(owner) || overlay.get('repository', owner) !== undefined,
  );
  return taken && refused('CONFLICT', ['app-exists', taken.owner]);
}

/** Finds the settings and secrets that services use, but that are missing or exceed the limits (M4). */
function findUnusable(overlay: Overlay, manifests: readonly Manifest[]): Issue[] {
  const issuesOf = useIssues(overlay);
  const issues: Issue[] = [];
  for (const [number, { services }] of manifests.entries()) {
    for (const [position, { spec }] of services.entries()) {
      for (const { path, message } of issuesOf(spec)) {
        const field = path === '' ? '' : `.${path}`;
        issues.push({ path: `${rootOf(manifests, number)}spec.services[${position}]${field}`, message });
      }
      if (issues.length >= limits.issuesMax) return issues.slice(0, limits.issuesMax);
    }
  }
  return issues;
}

function applyService(
  overlay: Overlay,
  { owner, commit }: Manifest,
  written: ManifestService,
  edit: Pick<CommandOf<'manifest.apply'>, 'values'> | undefined,
): ObjectChange['action'] {
  const existing = overlay.get('service', written.name);
  const updatedSpec = withUpdatedImage(
    overlay,
    existing && currentOf(overlay, existing),
    existing === undefined || edit !== undefined ? written.spec : keepIsolation(existing, written),
    edit !== undefined,
  );
  const scaled = withImageDefault(overlay, keepScale(updatedSpec, existing?.spec.replicas), existing?.spec);
  const spec = keepDefaults(
    existing,
    withImageMounts(overlay, { name: written.name, owner }, keepStopped(scaled, existing?.spec)),
  );
  const row = existing && currentOf(overlay, existing);
  const kept = edit && keptDespite(row?.kept, edit); // M5
  const hasOtherValues = changedValues(overlay, row, { spec, ...(kept && { kept }) }).length > 0;
  const runsAgain =
    existing !== undefined && composeDefaultsLabel in written.labels && startsAgain(overlay, existing);
  const isRevised =
    hasOtherValues || runsAgain || (existing !== undefined && mayFix(overlay, existing, spec));
  const { [reachableWrittenLabel]: _isWritten, ...storedLabels } = written.labels;
  const { labels, site } =
    overlay.level >= 6 ? takeFormerAddresses(storedLabels) : { labels: written.labels, site: undefined };
  const wanted = absorbDefaults(overlay, existing, { ...written, labels, spec }, isRevised);
  if (existing === undefined) {
    const { name: image, ...inherited } = imageOfNewService(overlay, { name: written.name, owner }, spec);
    const own = image === undefined ? wanted : { ...wanted, spec: { ...wanted.spec, image } };
    const created = newService(overlay, owner, own);
    beginRevision(
      overlay,
      { ...created, status: withField(created.status, 'site', site) },
      { revision: 1, commit, ...inherited },
    );
    return 'created';
  }
  // M2.
  const named = withContainerName(overlay, existing, wanted.labels[containerNameLabel]);
  if (!hasOtherValues && !runsAgain && same(named.metadata.labels, wanted.labels)) {
    const learned = withDroppedKeys(overlay, named, wanted);
    if (same(learned.spec, wanted.spec)) {
      if (learned !== existing) {
        overlay.put('service', learned);
        syncCurrentRevision(overlay, learned);
      }
      acceptRevert(overlay, learned);
      return 'unchanged';
    }
  }
  const updated: Service = {
    ...existing,
    metadata: { ...existing.metadata, labels: wanted.labels },
    spec: wanted.spec,
  };
  const nextCommit = commitAfter(existing, wanted.spec, commit);
  if (!hasSameRevision(existing.spec, wanted.spec)) {
    beginRevision(overlay, updated, {
      revision: existing.status.revision + 1,
      commit: nextCommit,
      kept,
      ...imageForEdit(overlay, written.name, wanted.spec),
    });
  } else if (isRevised) {
    reviseValues(overlay, updated, { kept, commit: nextCommit });
  } else {
    overlay.put('service', updated);
    syncCurrentRevision(overlay, updated);
    const { health, onIsolation } = wanted.spec;
    if (!same(existing.spec.health, health) || existing.spec.onIsolation !== onIsolation)
      updateSupervision(overlay, updated);
  }
  return 'updated';
}

/** An import below level 6 has dropped the conditions of `depends_on`, subnets and addresses. To get them is no change of the file. */
function withDroppedKeys(overlay: Overlay, existing: Service, { labels, spec }: ManifestService): Service {
  if (!(importLabel in labels) || (currentOf(overlay, existing)?.level ?? 0) >= 6) return existing;
  const waiting = withField(existing.spec, 'waitFor', spec.waitFor);
  const getsAddresses = namesAddresses(spec) && !namesAddresses(existing.spec);
  const learned = getsAddresses ? withField(waiting, 'networks', spec.networks) : waiting;
  return same(learned, existing.spec) ? existing : { ...existing, spec: learned };
}

/** Release 0.5.0 stored no name, and the file is unchanged if only that is new. */
function withContainerName(overlay: Overlay, service: Service, name: string | undefined): Service {
  const { metadata } = service;
  if (overlay.level < 6 || name === undefined || containerNameLabel in metadata.labels) return service;
  return {
    ...service,
    metadata: { ...metadata, labels: { ...metadata.labels, [containerNameLabel]: name } },
  };
}

/** `written` without the defaults of later releases, unless it needs a new revision anyway. `isRevised`: values or a fix cause one. */
function absorbDefaults(
  overlay: Overlay,
  existing: Service | undefined,
  written: ManifestService,
  isRevised: boolean,
): ManifestService {
  const { [composeDefaultsLabel]: defaults, ...labels } = written.labels;
  if (existing === undefined || isRevised) return { ...written, labels };
  const absorb = (spec: ServiceSpec): ServiceSpec =>
    absorbNetworks(overlay, existing, { ...written, spec: absorbStopMark(overlay, existing, spec) });
  if (defaults !== undefined && predatesLevel4(overlay, existing)) {
    const spec = absorb(withFormerDefaults(existing.spec, written.spec, defaults));
    if (hasSameRevision(existing.spec, spec)) return { ...written, labels, spec };
  }
  return { ...written, labels, spec: absorb(written.spec) };
}

/** A service before its first revision. */
function newService(overlay: Overlay, owner: string, { name, labels, spec }: ManifestService): Service {
  return {
    kind: 'Service',
    metadata: overlay.metadata({ name, labels, owner }),
    spec,
    status: {
      observedGeneration: 0,
      revision: 1,
      desired: spec.replicas,
      running: 0,
      ready: 0,
      conditions: [],
    },
  };
}

/** Prunes only the owners that the request names (M3). */
function pruneOwners(overlay: Overlay, manifests: readonly Manifest[]): ObjectChange[] {
  const pruned = prunedBy(overlay, manifests);
  for (const app of new Set(pruned.map(appNameOf))) leaveUpdates(overlay, app);
  return pruned.map((one) => {
    const { kind, metadata } = one;
    if (kind === 'Service') removeService(overlay, one);
    else if (kind === 'Job') removeJob(overlay, one);
    else overlay.delete(one);
    return { kind, name: metadata.name, action: 'deleted' };
  });
}
