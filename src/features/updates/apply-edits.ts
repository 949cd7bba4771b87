// Preserves the edits that users make to an app during its update. A rollback returns the
// services to earlier revisions, which would drop those edits. So `recordEdits` notes after each command
// which fields have changed, and the rollback calls `repeatEdits` to apply them to the earlier revisions.

import { type AppMembers, appNameOf } from '../../model/apps.ts';
import { type Action, verdictUnder } from '../../model/holds/admission.ts';
import { holdOfService } from '../../model/holds/hold.ts';
import type { Service, ServiceSpec } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { hasReplaced } from '../../model/services/replaced-images.ts';
import type { UpdateRun } from '../../model/services/update-schema.ts';
import { activeUpdate } from '../../model/services/updates.ts';
import { recordEvent } from '../../server/state/apply/event.ts';
import { beginRevision, currentOf } from '../../server/state/apply/revision.ts';
import type { Overlay } from '../../server/state/overlay.ts';
import { same } from '../../server/state/same.ts';
import { patchActiveUpdate, patchUpdateStatus } from './apply-run.ts';
import { updateLimits } from './limits.ts';
import { obstacleToEdit } from './state/edit-check.ts';
import { appIn } from './state/facts.ts';

/** The fields that name the version of a service, and so belong to its data. */
const versionFields = ({ runtime, image, dockerfile, source }: ServiceSpec): Partial<ServiceSpec> => ({
  runtime,
  ...(image !== undefined && { image }),
  ...(dockerfile !== undefined && { dockerfile }),
  ...(source !== undefined && { source }),
});

function withVersionOf(other: ServiceSpec, spec: ServiceSpec): ServiceSpec {
  const { image: _image, dockerfile: _dockerfile, source: _source, ...settings } = spec;
  return { ...settings, ...versionFields(other) };
}

/** What a return to an earlier revision replaces. */
function revertibleFields({ metadata, spec }: Service): object {
  const { replicas: _replicas, stopped: _stopped, ...rest } = spec;
  return [rest, metadata.labels];
}

const hasSameVersion = (a: RevisionRow, b: RevisionRow): boolean =>
  same(versionFields(a.spec), versionFields(b.spec)) &&
  (a.image === undefined || b.image === undefined || a.image.id === b.image.id);

/** Runs after each command, and records its changes in the updates that are in progress. */
export function recordEdits(overlay: Overlay): void {
  const isChanged = overlay.changes('service', ({ metadata, spec, status }) => [
    spec,
    metadata.labels,
    status.revision,
  ]);
  const held = isChanged ? overlay.services().filter(activeUpdate) : [];
  for (const service of held) recordEdit(overlay, service);
  for (const name of new Set(held.map(appNameOf))) recordMembership(overlay, appIn(overlay, name));
}

function recordEdit(overlay: Overlay, service: Service): void {
  const before = overlay.before('service', service.metadata.name);
  const [run, earlier] = [activeUpdate(service), before && activeUpdate(before)];
  // An update changes its services only together with its step.
  if (before === undefined || run === undefined || run.id !== earlier?.id || run.step !== earlier.step)
    return;
  const action = classifyChange(overlay, before, service);
  if (action === undefined) return;
  const edited =
    action === 'editImage' ? 'image' : (run.edited ?? (action === 'edit' ? 'settings' : undefined));
  // A revision that differs from `run.revision` ends the update, so a tolerated edit moves both.
  const adoptsRevision =
    run.revision === before.status.revision && verdictUnder(holdOfService(service), action) !== 'preempt';
  patchUpdateStatus(overlay, service.metadata.name, {
    run: {
      ...run,
      ...(edited && { edited, editedFields: accumulatedEditedFields(overlay, before, service) }),
      ...(action !== 'restart' && overlay.byDeveloper && { isEditedByDeveloper: true }),
      ...(adoptsRevision && { revision: service.status.revision }),
    },
  });
}

const differingKeys = (a: object, b: object): readonly string[] =>
  Object.keys({ ...a, ...b }).filter((key) => !same(Reflect.get(a, key), Reflect.get(b, key)));

/**
 * The fields that this edit and earlier ones have changed. Beyond a limit, all variables count as the one
 * field `env`.
 */
function accumulatedEditedFields(overlay: Overlay, before: Service, after: Service): string[] {
  const isRevised = before.status.revision !== after.status.revision;
  const fields = new Set([
    ...(activeUpdate(after)?.editedFields ?? []),
    ...differingKeys(before.spec, after.spec).filter((key) => key !== 'env'),
    ...differingKeys(before.spec.env, after.spec.env).map((name) => `env.${name}`),
    ...(same(before.metadata.labels, after.metadata.labels) ? [] : ['labels']),
    ...(isRevised && currentOf(overlay, after)?.changedValues !== undefined ? ['values'] : []),
  ]);
  if (fields.size <= updateLimits.editedFieldsMax) return [...fields];
  return [...new Set([...fields].map((one) => (one.startsWith('env.') ? 'env' : one)))];
}

/** `earlier`, with the values that `later` has for the keys that were edited. */
const merged = <Part extends object>(earlier: Part, later: Part, isEdited: (key: string) => boolean): Part =>
  Object.fromEntries([
    ...Object.entries(earlier).filter(([key]) => !isEdited(key)),
    ...Object.entries(later).filter(([key]) => isEdited(key)),
  ]) as Part;

function withEditedFields(earlier: ServiceSpec, later: ServiceSpec, fields: readonly string[]): ServiceSpec {
  const env = merged(
    earlier.env,
    later.env,
    (name) => fields.includes('env') || fields.includes(`env.${name}`),
  );
  return { ...merged(earlier, later, (key) => fields.includes(key)), env };
}

function classifyChange(
  overlay: Overlay,
  before: Service,
  after: Service,
): Extract<Action, 'editImage' | 'edit' | 'restart'> | undefined {
  const [from, to] = [currentOf(overlay, before), currentOf(overlay, after)];
  const isRevised = before.status.revision !== after.status.revision;
  if (isRevised && from && to && (to.pullsImage === true || !hasSameVersion(from, to))) return 'editImage';
  if (
    !same(revertibleFields(before), revertibleFields(after)) ||
    (isRevised && to?.changedValues !== undefined)
  )
    return 'edit';
  return isRevised ? 'restart' : undefined;
}

/** Adjusts the update to a service that was added or deleted, unless that preempts the update. */
function recordMembership(overlay: Overlay, app: AppMembers | undefined): void {
  const hold = app?.services.map(holdOfService).find(Boolean);
  if (app === undefined || hold === undefined) return;
  const added = app.services.filter((one) => activeUpdate(one) === undefined);
  if (added.length === 0 && hold.run.services === app.services.length) return;
  if (verdictUnder(hold, added.length > 0 ? 'edit' : 'delete') === 'preempt') return;
  const { image: _image, returnsTo: _returnsTo, editedFields: _editedFields, ...common } = hold.run;
  const { isEditedByDeveloper: _byDeveloper, droppedEdit: _droppedEdit, served: _served, ...shared } = common;
  for (const { metadata, status } of added) {
    const run: UpdateRun = { ...shared, revision: status.revision, resumes: true, edited: 'new' };
    patchUpdateStatus(overlay, metadata.name, { run });
  }
  patchActiveUpdate(overlay, app, { services: app.services.length });
}

/**
 * Applies the recorded edits again, after the services have returned to their earlier revisions. `services`
 * are their rows from before that. An edit that left the image alone changes only its own fields, and runs
 * the earlier image. A new service also gets the earlier image if it shares its image with a service that has
 * returned.
 */
export function repeatEdits(overlay: Overlay, services: readonly Service[]): void {
  const returned = services.filter((one) => activeUpdate(one)?.returnsTo !== undefined);
  for (const service of services) {
    const [{ edited, editedFields = [] } = {}, own] = [activeUpdate(service), currentOf(overlay, service)];
    if (edited === undefined || own === undefined) continue;
    const { name } = service.metadata;
    const imageSource =
      edited === 'new'
        ? returned.find(({ spec }) => spec.image !== undefined && spec.image === service.spec.image)
        : returned.find((one) => one === service);
    const [now, earlier] = [
      overlay.get('service', name),
      overlay.revisionsOf(imageSource?.metadata.name ?? '').at(-1),
    ];
    if (now === undefined || earlier === undefined) continue;
    const version = edited === 'image' && !namesEarlierImage(own, earlier) ? own : earlier;
    const keepsEdit = (field: string): boolean => edited !== 'settings' || editedFields.includes(field);
    const { labels } = (keepsEdit('labels') ? service : now).metadata;
    const { kept } = keepsEdit('values') ? own : earlier;
    const spec =
      edited === 'settings' ? withEditedFields(now.spec, service.spec, editedFields) : service.spec;
    const wanted = { ...now, metadata: { ...now.metadata, labels }, spec: withVersionOf(version.spec, spec) };
    if (edited === 'settings' && same(wanted, now) && same(kept, earlier.kept)) continue;
    const obstacle =
      edited === 'new' ? undefined : obstacleToEdit(overlay, { earlier: now, edited: service, wanted });
    if (obstacle !== undefined) {
      dropEdit(overlay, now, obstacle);
      continue;
    }
    beginRevision(overlay, wanted, {
      revision: now.status.revision + 1,
      commit: own.commit,
      kept,
      image: version.image,
      pushed: version.pushed,
    });
  }
}

/**
 * Whether the edit names the image of the earlier revision. That name then means the digest that matches the
 * restored data, although it stands for the updated image until the undo has ended.
 */
const namesEarlierImage = (own: RevisionRow, earlier: RevisionRow): boolean =>
  (same(versionFields(own.spec), versionFields(earlier.spec)) ||
    hasReplaced(own, earlier.spec.image ?? '')) &&
  own.pullsImage !== true &&
  same(own.pushed, earlier.pushed);

/** The service keeps its earlier revision as it was. An event and the result of the update say so. */
function dropEdit(overlay: Overlay, service: Service, obstacle: string): void {
  const [{ name, uid }, run] = [service.metadata, activeUpdate(service)];
  const message = `the change of ${name} during the undo was not applied, because ${obstacle}: apply it again`;
  if (run !== undefined) patchUpdateStatus(overlay, name, { run: { ...run, droppedEdit: message } });
  const regarding = { kind: 'Service', name, uid };
  recordEvent(overlay, { regarding, type: 'Warning', reason: 'EditNotApplied', message, source: 'rollout' });
}
