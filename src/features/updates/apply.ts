// Registers the appliers of updates (schema.ts). This file has those that record the results of registry
// checks, and that begin an update or an undo. apply-steps.ts has the later steps.

import { type AppMembers, appNameOf } from '../../model/apps.ts';
import type { ApplyResult } from '../../model/command.ts';
import { blockingHold } from '../../model/holds/admission.ts';
import type { Assignment, Service } from '../../model/objects.ts';
import { isReady } from '../../model/services/replica.ts';
import { planUndo } from '../../model/services/undo-plan.ts';
import { activeUpdate, shortImage } from '../../model/services/updates.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { type CommandOf, refused } from '../../server/state/apply/validate.ts';
import type { FeatureState } from '../../server/state/feature.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { recordEdits } from './apply-edits.ts';
import { forgetFailedUpdates } from './apply-recovery.ts';
import { patchActiveUpdate, patchUpdateStatus } from './apply-run.ts';
import { advance, fail, validateRollback } from './apply-steps.ts';
import type { Finding, UpdateCommand } from './schema.ts';
import { whenExposed } from './state/exposure.ts';
import { appIn, obstacleInVolumes, obstacleToUpdate, workingRevision } from './state/facts.ts';
import { keptDataTime } from './state/kept-at.ts';
import { updateRoles } from './state/roles.ts';

export const updateState = {
  appliers: {
    'update.found': recordFindings,
    'update.start': withIdleApp(startUpdate),
    'update.undo': withIdleApp(startUndo),
    'update.advance': advance,
    'update.fail': fail,
  },
  roles: updateRoles,
  afterCommand: (overlay) => {
    recordEdits(overlay);
    recordServing(overlay);
    forgetFailedUpdates(overlay);
  },
} satisfies FeatureState<UpdateCommand>;

function recordFindings(overlay: Overlay, { findings }: CommandOf<'update.found'>): ApplyResult {
  for (const finding of findings) {
    const { service: name, revision, available, problem } = finding;
    const service = overlay.get('service', name);
    if (service?.status.revision !== revision) continue;
    const known = service.status.update?.available;
    const since = known !== undefined && known.image === available?.image ? known.since : overlay.time;
    patchUpdateStatus(overlay, name, {
      problem,
      ...(problem === undefined && { available: available && { ...available, since } }),
    });
    recordOutcomeOfCheck(overlay, service, finding);
    if (available === undefined || available.image === known?.image) continue;
    recordEvent(overlay, {
      regarding: { kind: 'Service', name, uid: service.metadata.uid },
      type: 'Normal',
      reason: 'UpdateAvailable',
      message: `${shortImage(available.image)} is available`,
      source: 'rollout',
    });
  }
  return { kind: 'done' };
}

/** Counts the checks that have failed in a row. One that succeeds resets the count, and records the higher version. */
function recordOutcomeOfCheck(
  overlay: Overlay,
  { metadata: { name }, status: { update } }: Service,
  { higher, problem }: Finding,
): void {
  if (problem !== undefined)
    return patchUpdateStatus(overlay, name, { failedChecks: (update?.failedChecks ?? 0) + 1 });
  const known = update?.higher;
  const since = known !== undefined && known.tag === higher?.tag ? known.since : overlay.time;
  patchUpdateStatus(overlay, name, { failedChecks: undefined, higher: higher && { ...higher, since } });
}

/** An apply function that runs only if the app exists and has no update (U1). */
function withIdleApp<Command extends { readonly name: string }>(
  apply: (overlay: Overlay, app: AppMembers, command: Command) => ApplyResult,
): (overlay: Overlay, command: Command) => ApplyResult {
  return (overlay, command) => {
    const app = appIn(overlay, command.name);
    if (app === undefined) return refused('NOT_FOUND', ['no-such-app', command.name]);
    if (blockingHold('update', { ...app, volumes: [] }) !== undefined)
      return refused('CONFLICT', ['update-running', app.name]);
    return apply(overlay, app, command);
  };
}

function startUpdate(
  overlay: Overlay,
  app: AppMembers,
  { id, targets, skipsTrial }: CommandOf<'update.start'>,
): ApplyResult {
  const obstacle = obstacleToUpdate(overlay, app, targets);
  if (obstacle !== undefined) return refused('CONFLICT', ['update-blocked', app.name, obstacle]);
  for (const service of app.services) {
    const { metadata, status } = service;
    const { image } = targets.find((one) => one.service === metadata.name) ?? {};
    const own = image === undefined ? {} : { image, returnsTo: workingRevision(overlay, service) };
    const run = {
      id,
      step: 'preparing',
      actor: overlay.actor,
      services: app.services.length,
      revision: status.revision,
      ...own,
    } as const;
    patchUpdateStatus(overlay, metadata.name, {
      result: undefined,
      run: { ...run, ...(skipsTrial && { skipsTrial }) },
    });
  }
  return { kind: 'done' };
}

function startUndo(
  overlay: Overlay,
  app: AppMembers,
  { id, revision, dataSince }: CommandOf<'update.undo'>,
): ApplyResult {
  const plan = planUndo(app, overlay, revision);
  if (!('targets' in plan)) return refused('CONFLICT', plan);
  const obstacle = obstacleInVolumes(overlay, app);
  if (obstacle !== undefined) return refused('CONFLICT', ['update-blocked', app.name, obstacle]);
  const shared = {
    id,
    step: 'preparing',
    actor: overlay.actor,
    services: app.services.length,
    isUndo: true,
  } as const;
  const keptAt = keptDataTime(app, overlay, dataSince ?? plan.since);
  for (const { metadata, status } of app.services) {
    const returnsTo = plan.targets.find(({ service }) => service === metadata.name)?.revision;
    const own = { revision: status.revision, ...(returnsTo !== undefined && { returnsTo }) };
    patchUpdateStatus(overlay, metadata.name, { result: undefined, run: { ...shared, keptAt, ...own } });
  }
  // The app runs until the earlier images have been fetched.
  return validateRollback(overlay, app) ?? { kind: 'done' };
}

/**
 * Runs after each command. Sets `noReturn` once a replica may have served a client with the new images, since
 * a rollback would then lose its writes (U4). A replica may also become ready while a failed update stops the
 * app.
 */
function recordServing(overlay: Overlay): void {
  const servingService = (replica: Assignment): Service | undefined => {
    const service = overlay.get('service', replica.spec.service);
    const run = service && activeUpdate(service);
    if (service === undefined || run === undefined || run.noReturn !== undefined) return undefined;
    const hasNewImages =
      run.step === 'starting' ? run.isUndo !== true : run.step === 'stopping' && run.failure !== undefined;
    const exposure =
      hasNewImages && replica.spec.desired === 'running' ? whenExposed(service, overlay) : undefined;
    return exposure === 'placed' || (exposure === 'ready' && isReady(replica)) ? service : undefined;
  };
  const mayHaveChanged = (): boolean =>
    overlay.changes('assignment', (one) => servingService(one)?.metadata.name) ||
    overlay.changes('service', (one) => activeUpdate(one) && whenExposed(one, overlay));
  // A route or another app may bring a client.
  const mayHaveClient = (): boolean =>
    (['route', 'service', 'job'] as const).some((table) => overlay.changes(table, ({ spec }) => spec)) &&
    overlay.services().some(activeUpdate);
  if (!(mayHaveChanged() || mayHaveClient())) return;
  for (const replica of overlay.all('assignment')) {
    const service = servingService(replica);
    const app = service && appIn(overlay, appNameOf(service));
    if (app !== undefined)
      patchActiveUpdate(overlay, app, { noReturn: `${replica.spec.service} has served again` });
  }
}
