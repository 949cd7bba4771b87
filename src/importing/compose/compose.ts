// Converts a Compose project to the manifest of an app. `load/` reads the files as Compose does, and `translate/` has one
// step for each topic. See docs/reference/compose.md.
//
// C1. Containers get the values that Compose would give them: no address is rewritten, and no variable is invented.
// C2. Nothing is dropped or changed without a comment. A key that no step reads gets one by itself.
// C3. The manifest is valid, or an urgent comment says what to edit.

import { basename, dirname } from '../../lib/posix-path.ts';
import { appNameOf } from '../../model/apps.ts';
import type { StoredValue, UnsetUse } from '../../model/commit-plan.ts';
import {
  adoptedLabel,
  impliedFailoverLabel,
  protectLabel,
  provisionalLabel,
  unprotectedLabel,
} from '../../model/volumes/conversion.ts';
import { noBackupLabel } from '../../model/volumes/unsaved-data.ts';
import type { Described } from '../caretakers/described.ts';
import { Findings, type ManifestDraft } from '../draft.ts';
import { validated } from '../validation.ts';
import { type Exported, exportedAt } from './exported.ts';
import { costOfText } from './load/budget.ts';
import type { Disk } from './load/disk.ts';
import { overrideFileIn } from './load/file-names.ts';
import { type LoadOptions, loadProject, type Project } from './load/project.ts';
import { type App, type Cluster, type Member, withoutAbsent } from './translate/app.ts';
import { addContentFiles } from './translate/content-files.ts';
import { UnsetVariables } from './translate/coolify.ts';
import { labelsOf, readEnvironment } from './translate/environment.ts';
import { setEveryNode } from './translate/every-node.ts';
import { checkFixedAddresses } from './translate/fixed-addresses.ts';
import { setHealth } from './translate/health.ts';
import { setReachable } from './translate/isolation.ts';
import { markKnownFailures } from './translate/known-failures.ts';
import { setLans } from './translate/lan.ts';
import { addLayer } from './translate/layer.ts';
import { reportLeftovers } from './translate/leftovers.ts';
import { oneShotStepsOf, setLifecycle } from './translate/lifecycle.ts';
import { inactiveNamesOf, joinedContainersOf, membersOf, serviceWithContainer } from './translate/members.ts';
import { setMounts } from './translate/mounts.ts';
import { Names, validName } from './translate/names.ts';
import { checkNetworks, setNames } from './translate/network.ts';
import { setOptions } from './translate/options.ts';
import { setEnvironment } from './translate/passwords.ts';
import { checkPortConflicts } from './translate/port-conflicts.ts';
import { setPorts } from './translate/ports.ts';
import { setProgram } from './translate/program.ts';
import { RunningApp } from './translate/running-app.ts';
import { applyExtension } from './translate/service-extension.ts';
import { setNetworks } from './translate/shared-networks.ts';
import { type DataReport, Storage } from './translate/storage.ts';
import { addTraefikRoutes } from './translate/traefik.ts';
import { checkTunnel } from './translate/tunnels.ts';
import { unsetUsesOf } from './translate/unset-uses.ts';
import { describe, takeOver, withoutCaretakers } from './translate/updaters.ts';
import { isFailoverImplied, volumeOptionsOf, type VolumeOptions } from './translate/volume-options.ts';

export interface ComposeDraft extends ManifestDraft {
  readonly stored: readonly StoredValue[];
  readonly data: DataReport;
  /** Those that were merged, in their order. */
  readonly files: readonly string[];
  readonly parts: Project['parts'];
  readonly variables: Project['variables'];
  /** It is a template of Coolify, which Compose cannot run. */
  readonly isTemplate: boolean;
  readonly exported?: Exported | undefined;
  readonly unset: readonly UnsetUse[];
}

/** `paths`: files, or one directory. Throws `USAGE`, MALFORMED or INVALID, with file and line. */
export function convertCompose(
  disk: Disk,
  paths: readonly string[],
  options: LoadOptions,
  cluster?: Cluster,
): ComposeDraft {
  const { project, unset, exported } = load(disk, paths, options);
  const running = runningAppOf(validName(project.name), exported, cluster);
  const findings = new Findings((text) => project.model.spend(costOfText(text)));
  reportFiles(project, findings);
  const volumes = project.model.get('volumes')?.entries() ?? [];
  const volumeNames = new Names(
    project.name,
    volumes.map(([key]) => key),
  );
  const adapts = options.adapts === true;
  const storage = new Storage({ project, cluster, volumeNames });
  const mayJoin = (container: string): boolean =>
    options.isPlan === true || serviceWithContainer(container, { project, cluster }) !== undefined;
  const source = { project, unset, adapts, storage, running };
  const { members, replaced } = withoutCaretakers(
    membersOf(project, findings, mayJoin, running),
    source,
    findings,
  );
  const app: App = {
    name: validName(project.name),
    project,
    cluster,
    adapts,
    engineInternals: options.engineInternals ?? [],
    defaultAddresses: options.defaultAddresses ?? {},
    formerAddresses: new Map(Object.entries(options.formerAddresses ?? {})),
    engineSubnets: options.engineSubnets ?? [],
    unset,
    findings,
    members,
    volumeNames,
    storage,
    running,
    valueNames: new Names(project.name),
    stored: new Map(),
    randomSecrets: new Map(),
    routes: [],
  };
  const { listed, ofImages } = translate(app, unset);
  takeOver(app, replaced, options.care);
  for (const [title, member] of app.members)
    addLayer(member, app, new Map(Object.entries(options.layers ?? {})).get(title));
  // C3.
  return validated({
    name: app.name,
    directory: project.directory,
    together: true as const,
    services: [...app.members.values()].map((member) => member.draft),
    inactive: inactiveNamesOf(project),
    lists: {
      routes: app.routes,
      volumes: listed,
      secrets: [...app.randomSecrets].map(([name, recipe]) => Object.assign({ name }, recipe)),
    },
    ...(ofImages !== undefined && { imageVolumes: ofImages }),
    notes: findings.all,
    data: { ...dataReportOf(app, listed), joined: joinedContainersOf(app) },
    stored: [...app.stored.values()],
    files: project.files,
    parts: project.parts,
    variables: project.variables,
    isTemplate: project.template !== undefined,
    exported,
    unset: [...app.members.values()].flatMap((member) => unsetUsesOf(member, app)),
  });
}

/** The containers that the project would have. Throws as {@link convertCompose} does. */
export function describeCompose(
  disk: Disk,
  paths: readonly string[],
  options: LoadOptions,
): { readonly name: string; readonly described: readonly Described[] } {
  const source = load(disk, paths, options);
  const members = [...membersOf(source.project, new Findings(), () => true).values()];
  return { name: validName(source.project.name), described: members.map((one) => describe(one, source)) };
}

function load(
  disk: Disk,
  paths: readonly string[],
  given: LoadOptions,
): { readonly project: Project; readonly unset: UnsetVariables; readonly exported: Exported | undefined } {
  const exported = exportedAt(disk, given.files ?? paths);
  const options =
    exported === undefined
      ? given
      : {
          ...given,
          name: given.name ?? exported.name,
          defaults: exported.variables,
          secrets: exported.secrets,
        };
  const unset = new UnsetVariables(options);
  const env = { ...options.env, ...unset.placeholders, ...unset.given };
  const project = loadProject(exported?.disk ?? disk, paths, { ...options, env }, unset.textFor);
  return { project, unset, exported };
}

function runningAppOf(app: string, exported: Exported | undefined, cluster: Cluster | undefined): RunningApp {
  const own = exported && cluster?.services?.filter((one) => appNameOf(one) === app);
  return new RunningApp(
    new Map(own?.map(({ metadata, spec }) => [metadata.name, spec])),
    exported?.secretsOfVariables,
  );
}

const dataReportOf = (
  { project, storage }: App,
  listed: VolumeOptions['listed'],
): Omit<DataReport, 'joined'> => ({
  isNew: storage.services.length === 0,
  isProtected: storage.isProtected,
  reviewsAll: storage.reviewsAll,
  paths: storage.paths,
  volumes: new Set([...storage.volumeByKey.values()].filter((volume) => volume !== undefined)),
  converted: storage.volumeByKey,
  engineVolumes: storage.engineVolumes,
  composeName: project.name,
  composeServices: storage.composeServices,
  sent: [...storage.sent],
  volumeFor: (path) => storage.volumeFor(path),
  hasCopies: (volume) => {
    const { copies, cache } = listed.find(({ name }) => name === volume) ?? storage.extension;
    return copies !== 0 && cache !== true;
  },
  setsSync: (volume) => (listed.find(({ name }) => name === volume) ?? storage.extension).sync !== undefined,
  diskOf: (volume) => (listed.find(({ name }) => name === volume) ?? storage.extension).disk,
});

function translate(app: App, unset: UnsetVariables): VolumeOptions {
  const { project, findings } = app;
  const members = [...app.members.values()];
  const steps = oneShotStepsOf(app);
  for (const member of members) setEveryNode(member, app);
  for (const member of members) {
    setProgram(member, app);
    setOptions(member, app);
    setLans(member, app);
    setNames(member, app);
    setNetworks(member, app);
    setReachable(member, app);
    setPorts(member, app);
    setLifecycle(member, app, steps);
    setHealth(member);
    readEnvironment(member, app);
    unset.checkCommands(member);
  }
  checkPortConflicts(app);
  checkFixedAddresses(app);
  setMounts(app);
  for (const member of members) addContentFiles(member, app);
  // Routes depend on the ports of all members, and add to them.
  const labels = new Map(members.map((member) => [member, labelsOf(member.service, app)]));
  markKnownFailures(app, labels);
  for (const member of members) applyExtension(member, app);
  for (const [member, own] of labels) unset.addRoutes(member, own, app);
  addTraefikRoutes(app, labels);
  for (const [member, own] of labels) finish(member, own, app);
  unset.report(app);
  checkNetworks(app);
  for (const member of members) checkTunnel(member);
  if (members.some(({ ports }) => ports.some(({ publish }) => publish !== undefined))) {
    findings.note('All services run on one node. Every node serves their published ports.');
  }
  const volumeOptions = volumeOptionsOf(app);
  if (isFailoverImplied(app, volumeOptions))
    for (const { draft } of members) draft.label(impliedFailoverLabel, 'true');
  for (const key of ['version', 'name', 'include', 'services']) project.model.get(key)?.accept();
  // Compose, too, ignores a definition that no service uses.
  for (const key of ['volumes', 'networks', 'secrets', 'configs']) {
    for (const [, definition] of project.model.get(key)?.entries() ?? [])
      if (!definition.isRead) definition.accept();
  }
  reportLeftovers(project.model, findings);
  return volumeOptions;
}

function finish(member: Member, labels: ReadonlyMap<string, string>, app: App): void {
  const { service, draft, container, placement, ports } = member;
  setEnvironment(member, app);
  draft.set('container', withoutAbsent({ ...container, labels: withoutAbsent(Object.fromEntries(labels)) }));
  if (app.storage.isProtected) draft.label(protectLabel, 'true');
  if (app.storage.isDeclined) draft.label(unprotectedLabel, 'true');
  if (app.storage.extension.backup === 'off') draft.label(noBackupLabel, 'true');
  if (app.storage.adoptedOn !== undefined) draft.label(adoptedLabel, app.storage.adoptedOn);
  if (app.storage.protection?.isProvisional === true) draft.label(provisionalLabel, 'true');
  draft.set('placement', withoutAbsent(placement));
  if (ports.length > 0) draft.set('ports', ports);
  app.unset.checkText(JSON.stringify([draft.get('container'), draft.get('mounts')]), app);
  reportLeftovers(service, draft);
}

function reportFiles({ disk, files }: Project, findings: Findings): void {
  const [first = '', ...others] = files;
  if (others.length > 0)
    findings.info(`Merged, as Compose does: ${files.map((file) => basename(file)).join(', ')}.`);
  const override = overrideFileIn(disk, dirname(first));
  if (override !== undefined && !files.some((file) => basename(file) === basename(override))) {
    findings.say(`Not read: ${override}. To merge it, name it after the other files.`);
  }
}
