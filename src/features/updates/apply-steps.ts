// The state machine of an update (schema.ts). The controller proposes `update.advance` or `update.fail` when
// a step has ended. These appliers then move the update to its next step, roll it back, or end it with a
// result.

import { unreachable } from '../../lib/assert.ts';
import { type AppMembers, appNameOf } from '../../model/apps.ts';
import type { ApplyResult } from '../../model/command.ts';
import type { Service } from '../../model/objects.ts';
import { parseImageName } from '../../model/services/image-name.ts';
import { afterUpdate } from '../../model/services/replaced-images.ts';
import { appRevisionBefore } from '../../model/services/undo-plan.ts';
import type { UpdateResult, UpdateRun } from '../../model/services/update-schema.ts';
import { partsOfImage, activeUpdate, shortImage } from '../../model/services/updates.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { stopJobs } from '../../server/state/apply/job-stop.ts';
import { beginRevision, currentOf } from '../../server/state/apply/revision.ts';
import { specOfUndo, undoService } from '../../server/state/apply/service.ts';
import { stopService } from '../../server/state/apply/stopping.ts';
import { resumeApp, suspendApp } from '../../server/state/apply/suspension.ts';
import { type CommandOf, stale } from '../../server/state/apply/validate.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { repeatEdits } from './apply-edits.ts';
import { patchActiveUpdate, servicesInUpdate, patchUpdateStatus } from './apply-run.ts';
import { updateLimits } from './limits.ts';
import {
  appIn,
  rollbackGaps,
  obstacleInVolumes,
  readyVolumes,
  servingRevision,
  workingRevision,
} from './state/facts.ts';
import { interruptionReason, obstacleToResume } from './state/obstacles.ts';
import { pinOfUpdate, replicasLeft } from './state/replicas.ts';

/** Wraps an applier so that it runs only while the update is still in the step that the command names. */
function inStep<Command extends CommandOf<'update.advance' | 'update.fail'>>(
  apply: (overlay: Overlay, app: AppMembers, run: UpdateRun, command: Command) => ApplyResult | void,
): (overlay: Overlay, command: Command) => ApplyResult {
  return (overlay, command) => {
    const first = overlay.services().find((one) => activeUpdate(one)?.id === command.id);
    const [run, app] = [first && activeUpdate(first), first && appIn(overlay, appNameOf(first))];
    if (app === undefined || run?.step !== command.step) return stale('the update has changed');
    return apply(overlay, app, run, command) ?? { kind: 'done' };
  };
}

export const advance = inStep<CommandOf<'update.advance'>>((overlay, app, run) => {
  const interruption = interruptionReason(app);
  if (interruption !== undefined) return giveUp(overlay, app, run, { message: interruption });
  switch (run.step) {
    case 'preparing': {
      if (run.isUndo === true) return validateRollback(overlay, app) ?? stopApp(overlay, app);
      const message = obstacleToStop(overlay, app);
      if (message !== undefined) return giveUp(overlay, app, run, { message });
      patchActiveUpdate(overlay, app, (service) => ({ served: servingRevision(overlay, service) }));
      return stopApp(overlay, app);
    }
    case 'stopping':
      if (replicasLeft(overlay, app).length > 0) return stale('a replica has to end first');
      if (run.failure !== undefined && run.noReturn !== undefined) {
        startApp(overlay, app); // U4
        return giveUp(
          overlay,
          app,
          { ...run, step: 'starting', isUndo: undefined },
          { message: run.failure },
        );
      }
      if (run.isUndo === true)
        return validateRollback(overlay, app) ?? patchActiveUpdate(overlay, app, { step: 'restoring' });
      return beginKeeping(overlay, app);
    case 'keeping':
      for (const service of servicesInUpdate(overlay, app)) switchImage(overlay, app, service);
      return startApp(overlay, app);
    case 'restoring':
      return rollBackImages(overlay, app) ?? startApp(overlay, app);
    case 'starting':
      return succeed(overlay, app, run);
    default:
      return unreachable(run.step);
  }
});

export const fail = inStep<CommandOf<'update.fail'>>((overlay, app, run, command) => {
  const mayRollBack =
    run.step === 'starting' &&
    (run.noReturn ?? run.isUndo) === undefined &&
    interruptionReason(app) === undefined; // U4
  if (!mayRollBack) return giveUp(overlay, app, run, command);
  patchActiveUpdate(overlay, app, { isUndo: true, failure: command.message });
  return stopApp(overlay, app);
});

/** Why the update must not stop the app. */
const obstacleToStop = (overlay: Overlay, app: AppMembers): string | undefined =>
  obstacleInVolumes(overlay, app) ?? obstacleToResume(overlay, app);

/** A revision that has served up to the stop goes with the kept data, even if a failed rollout has run beside it. */
function beginKeeping(overlay: Overlay, app: AppMembers): void {
  const [noReturn] = rollbackGaps(overlay, app);
  patchActiveUpdate(overlay, app, (service) => {
    const { image, served } = activeUpdate(service) ?? {};
    // A failed rollout may have run since the update began.
    const returnsTo = (noReturn === undefined ? served : undefined) ?? workingRevision(overlay, service);
    return {
      step: 'keeping',
      keptAt: readyVolumes(overlay, app).length === 0 ? undefined : overlay.time,
      noReturn,
      ...(image !== undefined && { returnsTo }),
    };
  });
}

function stopApp(overlay: Overlay, app: AppMembers): void {
  patchActiveUpdate(overlay, app, ({ spec }) => ({
    step: 'stopping',
    resumes: spec.stopped !== true || undefined,
  }));
  suspendApp(overlay, { kind: 'update', app });
}

function startApp(overlay: Overlay, app: AppMembers): void {
  patchActiveUpdate(overlay, app, ({ status }) => ({ step: 'starting', revision: status.revision }));
  resumeApp(overlay, { kind: 'update', app });
}

/** After a partial restore, the data may match neither version, so only a user starts the app again. */
function leaveStopped(overlay: Overlay, app: AppMembers): void {
  stopJobs(overlay, app.name);
  for (const { metadata } of app.services)
    stopService(overlay, { kind: 'service.stop', name: metadata.name });
}

/** Begins a revision with the new image, if the update has one for this service. */
function switchImage(overlay: Overlay, app: AppMembers, service: Service): void {
  const { metadata, spec, status } = service;
  const { image: exact, keptAt, actor = overlay.actor } = activeUpdate(service) ?? {};
  if (exact === undefined || spec.image === undefined) return;
  const { name, tag } = partsOfImage(exact);
  const image = tag === parseImageName(spec.image).version ? spec.image : `${name}:${tag}`;
  const current = currentOf(overlay, service);
  const replaced = afterUpdate(current, spec.image);
  const revision = status.revision + 1;
  const pin = { ...pinOfUpdate(exact), nodes: {} };
  beginRevision(
    overlay,
    { ...service, spec: { ...spec, image } },
    { revision, commit: status.commit, kept: current?.kept, image: pin, replaced },
  );
  const row = overlay.revisionsOf(metadata.name).at(-1);
  const keptOn = [...new Set(readyVolumes(overlay, app).flatMap((one) => one.status.node ?? []))];
  if (row !== undefined)
    overlay.putRevision({ ...row, actor, ...(keptAt !== undefined && { keptAt, keptOn }) });
  patchUpdateStatus(overlay, metadata.name, {
    available: undefined,
    problem: undefined,
    failedChecks: undefined,
  });
}

/**
 * Returns a refusal if an earlier revision cannot run any more. That must be known before the data is
 * replaced.
 */
export function validateRollback(overlay: Overlay, app: AppMembers): ApplyResult | undefined {
  for (const service of servicesInUpdate(overlay, app)) {
    const target = overlay
      .revisionsOf(service.metadata.name)
      .find((one) => one.revision === activeUpdate(service)?.returnsTo);
    const spec = target && specOfUndo(overlay, service, target);
    if (spec !== undefined && 'kind' in spec) return spec;
  }
  return undefined;
}

/**
 * Returns each service to its earlier revision, and repeats the edits since then. Returns a refusal, if any.
 */
function rollBackImages(overlay: Overlay, app: AppMembers): ApplyResult | undefined {
  const services = servicesInUpdate(overlay, app);
  for (const service of services) {
    const revision = activeUpdate(service)?.returnsTo;
    if (revision === undefined) continue;
    const result = undoService(overlay, { kind: 'service.undo', name: service.metadata.name, revision });
    if (result.kind === 'refused') return result;
    // The leader takes this step. Unless an update has failed, it does so for the user who asked for the undo.
    const [run, row] = [activeUpdate(service), overlay.revisionsOf(service.metadata.name).at(-1)];
    if (overlay.level >= 6 && run !== undefined && run.failure === undefined && row !== undefined)
      overlay.putRevision({ ...row, actor: run.actor });
  }
  repeatEdits(overlay, services);
  return undefined;
}

const describeNewImages = ({ services }: AppMembers): string =>
  [...new Set(services.flatMap((one) => activeUpdate(one)?.image ?? []))].map(shortImage).join(', ');

function succeed(overlay: Overlay, app: AppMembers, { isUndo, failure, keptAt }: UpdateRun): void {
  const restored = keptAt === undefined ? 'images' : 'images and data';
  const dropped = app.services
    .flatMap((one) => activeUpdate(one)?.droppedEdit ?? [])
    .map((text) => `; ${text}`)
    .join('');
  if (isUndo !== true) end(overlay, app, 'updated', `it now runs ${describeNewImages(app)}`);
  else if (failure === undefined)
    end(overlay, app, 'undone', `it runs its earlier ${restored} again${dropped}`);
  else
    end(
      overlay,
      app,
      'reverted',
      `${describeNewImages(app)} failed, so it runs its earlier ${restored} again${dropped}: ${failure}`,
    );
}

/**
 * Ends the update at its current step. The services that it has stopped start again with their current specs,
 * unless `staysStopped` is set.
 */
function giveUp(
  overlay: Overlay,
  app: AppMembers,
  { step, isUndo, failure, noReturn, keptAt }: UpdateRun,
  { message, isRejected, staysStopped }: Omit<CommandOf<'update.fail'>, 'kind' | 'fence' | 'id' | 'step'>,
): void {
  const withoutData = overlay.level >= 6 && rollbackGaps(overlay, app).length > 0 ? ' --keep-data' : '';
  const undo = `\`orion rollout undo app/${app.name}${keptAt === undefined ? withoutData : ' --with-data'}${undoRevisionFlag(overlay, app)}\``;
  const images = describeNewImages(app);
  if (step !== 'starting' && staysStopped !== true) startApp(overlay, app);
  if (staysStopped === true) leaveStopped(overlay, app);
  if (isRejected === true) {
    for (const one of app.services)
      if (activeUpdate(one)?.image !== undefined)
        patchUpdateStatus(overlay, one.metadata.name, { rejected: activeUpdate(one)?.image });
    end(overlay, app, 'rejected', `${images} failed the trial, and nothing was changed: ${message}`);
  } else if (staysStopped === true) {
    const hint = `see \`orion volume history app/${app.name}\` before \`orion start app/${app.name}\``;
    end(overlay, app, 'failed', `it was restored only in part, and stays stopped; ${hint}: ${message}`);
  } else if (step === 'starting' && isUndo === true)
    end(overlay, app, 'failed', `its earlier images and data are back, but do not work: ${message}`);
  else if (step === 'starting' && message === interruptionReason(app))
    end(overlay, app, 'failed', `it was interrupted while ${images} started; ${undo} goes back: ${message}`);
  else if (step === 'starting') {
    const why = noReturn === undefined ? '' : `, and stays because ${noReturn}`;
    end(overlay, app, 'failed', `${images} failed${why}; ${undo} goes back: ${message}`);
  } else if (failure === undefined) end(overlay, app, 'unchanged', `nothing was changed: ${message}`);
  else
    end(
      overlay,
      app,
      'failed',
      `${images} failed, and so did the restore (${message}); ${undo} tries again: ${failure}`,
    );
}

/** Names the revision of the app from before the update. Otherwise an undo would only take back an edit that has followed. */
function undoRevisionFlag(overlay: Overlay, app: AppMembers): string {
  const indexes = app.services.flatMap((service) => {
    const { image, returnsTo = Infinity } = activeUpdate(service) ?? {};
    const switched = overlay.revisionsOf(service.metadata.name).find(({ revision }) => revision > returnsTo);
    return image === undefined ? [] : (switched?.index ?? []);
  });
  if (indexes.length === 0) return '';
  return ` --to-revision ${appRevisionBefore(app, overlay, Math.min(...indexes))}`;
}

const eventReasons: Readonly<Record<UpdateResult['outcome'], string>> = {
  updated: 'Updated',
  undone: 'UpdateUndone',
  rejected: 'UpdateRejected',
  unchanged: 'UpdateNotDone',
  reverted: 'UpdateReverted',
  failed: 'UpdateFailed',
};

function end(overlay: Overlay, app: AppMembers, outcome: UpdateResult['outcome'], text: string): void {
  const message = text.slice(0, updateLimits.messageCharsMax).replaceAll(/\p{Surrogate}/gu, '');
  const members = servicesInUpdate(overlay, app);
  for (const service of members) {
    const { name, uid } = service.metadata;
    const { id = '', image, returnsTo } = activeUpdate(service) ?? {};
    patchUpdateStatus(overlay, name, {
      run: undefined,
      result: { id, outcome, message, time: overlay.time },
    });
    if (returnsTo === undefined) continue;
    const row = currentOf(overlay, service);
    if (outcome === 'failed' && image !== undefined && row?.keptAt !== undefined)
      overlay.putRevision({ ...row, hasFailedUpdate: true });
    recordEvent(overlay, {
      regarding: { kind: 'Service', name, uid },
      type: outcome === 'updated' || outcome === 'undone' ? 'Normal' : 'Warning',
      reason: eventReasons[outcome],
      message: message.split('\n')[0] ?? '',
      source: 'rollout',
    });
  }
}
