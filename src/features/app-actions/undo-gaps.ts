// Finds the changes of an app that an undo cannot take back. Only services have revisions, so the others are known from the audit.

import { OrionError } from '../../lib/errors.ts';
import { type AppMembers, membersOf } from '../../model/apps.ts';
import type { ObjectChange } from '../../model/command.ts';
import type { OperationRow } from '../../model/records.ts';
import { appRevisionBefore, type UndoPlan } from '../../model/services/undo-plan.ts';
import type { View } from '../../server/state/view.ts';
import { appActionLimits } from './limits.ts';

/** A sentence for each part of the app that `plan` leaves as it is. */
export function undoWarnings(view: View, app: AppMembers, plan: UndoPlan): readonly string[] {
  const others = appliesSince(view, app, plan.since)
    .flatMap(changesIn)
    .filter(({ kind, name, action }) =>
      kind === 'Service' ? action === 'deleted' && view.services.get(name) === undefined : true,
    );
  const failed = plan.targets.filter(({ service, revision }) =>
    view.revisionsOf(service).some((row) => row.revision === revision && row.result === 'failed'),
  );
  return [
    ...failed.map(({ service }) => `service/${service} returns to a revision whose rollout had failed`),
    ...plan.added.map(
      (name) => `service/${name} was added, and stays: \`orion delete service ${name}\` deletes it`,
    ),
    ...plan.forgotten.map((name) => `service/${name} stays as it is: its earlier revisions are not kept`),
    ...new Set(others.map((one) => `${textOf(one)}, and only applying the earlier manifest undoes that`)),
  ];
}

/** Throws CONFLICT if a later apply began no revision. The user would mean that one, and get an earlier change undone. */
export function assertLastChange(
  view: View,
  app: AppMembers,
  { since }: UndoPlan,
  option: '' | ' --with-data' | ' --keep-data',
): void {
  const rows = app.services.flatMap(({ metadata }) => view.revisionsOf(metadata.name));
  const later = appliesSince(view, app, since + 1).find(
    (one) => changesIn(one).length > 0 && !rows.some((row) => row.index === one.index && !row.repeats),
  );
  if (later === undefined) return;
  const before = appRevisionBefore(app, view, since);
  throw new OrionError(
    'CONFLICT',
    `The last change of "${app.name}" made no revision (${changesIn(later).map(textOf).join(', ')}): apply the earlier manifest to undo it. ` +
      `To undo the change before it: \`orion rollout undo app/${app.name}${option} --to-revision ${before}\`.`,
  );
}

/** The applies that listed a member of `app`, from the entry `since` on, newest first. */
function appliesSince(view: View, app: AppMembers, since: number): readonly OperationRow[] {
  const members = new Set(membersOf(app).map(({ kind, metadata }) => `${kind}/${metadata.name}`));
  return view
    .operationsBefore(view.appliedIndex + 1, appActionLimits.operationsSearchedMax)
    .filter(({ index, path }) => index >= since && !path.startsWith('/api/apps/'))
    .filter(({ changes = [] }) => changes.some(({ kind, name }) => members.has(`${kind}/${name}`)));
}

const changesIn = ({ changes = [] }: OperationRow): readonly ObjectChange[] =>
  changes.filter(({ kind, action }) => action !== 'unchanged' && ['Service', 'Job', 'Route'].includes(kind));

const textOf = ({ kind, name, action }: ObjectChange): string =>
  `${kind.toLowerCase()}/${name} was ${action}`;
