// Stops, starts, restarts, undoes and deletes an app, with the functions that do so for one service.

import { type AppMembers, appNamed } from '../../model/apps.ts';
import type { ApplyResult, ObjectChange } from '../../model/command.ts';
import type { Service } from '../../model/objects.ts';
import { pastedFormName } from '../../model/pasted-form.ts';
import { isEjecting } from '../../model/services/compose-names.ts';
import { isCompleted } from '../../model/services/replica.ts';
import { planUndo } from '../../model/services/undo-plan.ts';
import { startsAgain } from '../../server/state/apply/ended-services.ts';
import { startJobs, stopJobs } from '../../server/state/apply/job-stop.ts';
import { applyManifests } from '../../server/state/apply/manifest.ts';
import { restartService, undoService } from '../../server/state/apply/service.ts';
import { deleteSetting } from '../../server/state/apply/setting.ts';
import { markEjection, startService, stopService } from '../../server/state/apply/stopping.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { Rule } from '../../server/state/command-roles.ts';
import type { Applier, FeatureState, SectionApplier } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { protectApp } from '../../server/state/protect-app.ts';
import type { AppCommand } from './schema.ts';

const allServices: Rule<AppCommand> = ({ name }, privileges) =>
  privileges.protectionOfNamed(
    appNamed(name, privileges.rows.all('service'))?.services.map(({ metadata }) => metadata.name) ?? [],
  );

export const appActionState = {
  appliers: {
    'app.stop': withApp(stopApp),
    'app.start': withApp(startApp),
    'app.restart': withApp(restartApp),
    'app.undo': withApp(undoApp),
    'app.protect': withApp(protectApp),
    'app.delete': withApp(deleteApp),
  },
  // Each object that a command changes is checked, too (change-roles.ts).
  roles: {
    'app.stop': { name: allServices, eject: 'developer', ejecting: 'developer' },
    'app.start': { name: allServices },
    'app.restart': { name: allServices, pull: 'developer' },
    'app.undo': { name: 'developer', revision: 'developer' },
    'app.protect': { name: allServices },
    'app.delete': { name: allServices },
  },
} satisfies FeatureState<AppCommand>;

function withApp<Command extends AppCommand>(
  apply: (
    overlay: Overlay,
    app: AppMembers,
    command: Command,
    sections: readonly SectionApplier[],
  ) => ApplyResult,
): Applier<Command> {
  return (overlay, command, sections) => {
    const app = appNamed(command.name, [...overlay.services(), ...overlay.jobs()]);
    if (app === undefined) return refused('NOT_FOUND', ['no-such-app', command.name]);
    return apply(overlay, app, command, sections);
  };
}

/** `change` returns undefined for a service that it leaves alone. The first refusal is the result. */
function changeServices(
  { services }: AppMembers,
  change: (name: string, service: Service) => ApplyResult | undefined,
): ApplyResult {
  const changes: ObjectChange[] = [];
  for (const service of services) {
    const { name } = service.metadata;
    const result = change(name, service);
    if (result?.kind === 'refused') return result;
    changes.push({ kind: 'Service', name, action: result === undefined ? 'unchanged' : 'updated' });
  }
  return { kind: 'applied', changes };
}

const isStopped = ({ spec }: Service): boolean => spec.stopped === true;

function stopApp(overlay: Overlay, app: AppMembers, { eject, ejecting }: CommandOf<'app.stop'>): ApplyResult {
  stopJobs(overlay, app.name);
  return changeServices(app, (name, service) => {
    const result = isStopped(service) ? undefined : stopService(overlay, { kind: 'service.stop', name });
    // An ejection does not interrupt a service that the user has stopped.
    const isInterrupted = ejecting === true && (!isStopped(service) || isEjecting(service));
    if (overlay.level >= 6) markEjection(overlay, name, { isEjected: eject === true, isInterrupted });
    return result;
  });
}

/** The reconciler holds each service back until its dependencies are available. */
function startApp(overlay: Overlay, app: AppMembers): ApplyResult {
  startJobs(overlay, app.name);
  return changeServices(app, (name, service) =>
    isStopped(service) || startsAgain(overlay, service)
      ? startService(overlay, { kind: 'service.start', name })
      : undefined,
  );
}

/** A step that has succeeded runs again only for a pulled image, which may bring new migrations. */
function restartApp(overlay: Overlay, app: AppMembers, command: CommandOf<'app.restart'>): ApplyResult {
  if (app.services.length > 0 && app.services.every(isStopped))
    return refused('CONFLICT', ['app-stopped', app.name]);
  return changeServices(app, (name, service) => {
    const { image, dockerfile } = service.spec;
    const pull = command.pull === true && image !== undefined && dockerfile === undefined;
    const isDone = hasCompleted(overlay, service) && !startsAgain(overlay, service);
    if (isStopped(service) || (!pull && isDone)) return undefined;
    return restartService(overlay, { kind: 'service.restart', name, ...(pull && { pull }) });
  });
}

function hasCompleted(overlay: Overlay, { metadata, status }: Service): boolean {
  const replicas = overlay
    .assignmentsOfService(metadata.name)
    .filter(({ spec }) => spec.serviceUid === metadata.uid && spec.revision === status.revision);
  return replicas.length > 0 && replicas.every(isCompleted);
}

function undoApp(overlay: Overlay, app: AppMembers, { revision }: CommandOf<'app.undo'>): ApplyResult {
  const plan = planUndo(app, overlay, revision);
  if (!('targets' in plan)) return refused('CONFLICT', plan);
  return changeServices(app, (name) => {
    const target = plan.targets.find(({ service }) => service === name);
    return target && undoService(overlay, { kind: 'service.undo', name, revision: target.revision });
  });
}

/** Prunes all that the manifest owns. Pruning never deletes volumes, secrets, settings or backup targets. */
function deleteApp(
  overlay: Overlay,
  { name }: AppMembers,
  _command: CommandOf<'app.delete'>,
  sections: readonly SectionApplier[],
): ApplyResult {
  pauseRepository(overlay, name);
  deletePastedForm(overlay, name);
  const manifests = [{ owner: name, services: [] }];
  return applyManifests(overlay, { kind: 'manifest.apply', manifests, prune: true }, sections);
}

/** It stays if a service uses it like any other setting. */
function deletePastedForm(overlay: Overlay, app: string): void {
  const name = pastedFormName(app);
  const owner = overlay.get('setting', name)?.metadata.owner;
  if (owner === app || owner === undefined) deleteSetting(overlay, { kind: 'setting.delete', name });
}

/** Otherwise the next commit would bring the app back. With `retry`, resuming deploys it without a new commit. */
function pauseRepository(overlay: Overlay, app: string): void {
  const repository = overlay.get('repository', app);
  if (repository === undefined) return;
  const { spec, status } = repository;
  const deployments = status.deployments.map((one) =>
    one.owner === app ? Object.assign({}, one, { retry: true as const }) : one,
  );
  overlay.put('repository', {
    ...repository,
    spec: { ...spec, paused: true },
    status: { ...status, deployments },
  });
}
