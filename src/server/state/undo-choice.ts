// Program and data go back together. An undo that would start another program on the present data therefore needs the user's choice:
// to restore the data as well, or to keep it. The routes ask here before they propose the undo.

import { OrionError } from '../../lib/errors.ts';
import { appNameOf } from '../../model/apps.ts';
import type { Service } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { namesNewImage } from '../../model/services/image-changes.ts';
import { isReserving } from '../../model/services/replica.ts';
import { isGood } from '../../model/services/revert.ts';
import { isSameImage } from '../../model/services/same-image.ts';
import { appRevisionWith } from '../../model/services/undo-target.ts';
import { writtenDataOf } from '../../model/services/written-data.ts';
import { isCache, policyOf } from '../../model/volumes/policy.ts';
import { builtImageName } from './apply/built-images.ts';
import { mayHaveStarted } from './later-images.ts';
import { withResolvedImage } from './resolved-image.ts';
import type { Rows } from './rows.ts';
import { same } from './same.ts';

/** The two commands between which the user chooses, without `orion rollout undo` and their option. */
interface Subjects {
  readonly withData: string;
  readonly keepData: string;
}

/** Throws CHOICE_REQUIRED if one of `targets`, which are revisions of `app`, would start on the data of another program. */
export function assertDataFits(
  rows: Rows,
  { app, targets }: { readonly app: string; readonly targets: readonly RevisionRow[] },
  subjects: Subjects,
): void {
  // A program may change any data of its app over the network.
  const data = [...rows.all('service'), ...rows.all('job')]
    .filter((one) => appNameOf(one) === app)
    .flatMap((one) => writtenDataOf(one))
    .map(({ kind, name }) => (kind === 'volume' ? rows.get('volume', name) : undefined))
    .filter((volume) => volume === undefined || !isCache(volume));
  const changing = targets.filter((target) => meetsOtherData(target, rows)).map(({ service }) => service);
  if (data.length === 0 || changing.length === 0) return;
  const isKept = data.some((volume) => volume !== undefined && policyOf(volume.spec).keepBeforeRollout > 0);
  const keeping = `\`orion rollout undo ${subjects.keepData} --keep-data\` starts it on the present data`;
  throw new OrionError(
    'CHOICE_REQUIRED',
    `Nothing was changed, since the earlier version of ${changing.join(', ')} may not work on data that a later one has migrated. ` +
      (isKept
        ? `\`orion rollout undo ${subjects.withData} --with-data\` also restores the volumes of that time, and ${keeping}.`
        : `orion has not kept the data of that time: restore it yourself if necessary, and then ${keeping}.`),
  );
}

/** As {@link assertDataFits}, for one service. */
export function assertServiceDataFits(rows: Rows, service: Service, target: RevisionRow): void {
  const app = appNameOf(service);
  const members = rows.all('service').filter((one) => appNameOf(one) === app);
  const all = members.flatMap(({ metadata }) => rows.revisionsOf(metadata.name));
  assertDataFits(
    rows,
    { app, targets: [target] },
    {
      withData: `app/${app} --to-revision ${appRevisionWith(target, rows.revisionsOf(target.service), all)}`,
      keepData: `${target.service} --to-revision ${target.revision}`,
    },
  );
}

/** Whether the undo changes the program, and another one may have run on the data. A mistyped tag has not. */
function meetsOtherData(target: RevisionRow, rows: Rows): boolean {
  const revisions = rows.revisionsOf(target.service);
  const differs = (row: RevisionRow): boolean =>
    row !== target && hasOtherProgram(withResolvedImage(target, revisions), row);
  const good = revisions.findLast(isGood);
  const mayHaveRun = ({ revision, result }: RevisionRow): boolean =>
    result === 'complete' ||
    good === undefined ||
    (good.hasLaterImage ?? good.laterWriters) !== undefined ||
    rows
      .assignmentsOfService(target.service)
      .some((one) => one.spec.revision === revision && isReserving(one) && mayHaveStarted(one));
  const recent = revisions.filter(({ revision }) => revision >= (good?.revision ?? 0));
  return recent.slice(-1).some(differs) && recent.filter(mayHaveRun).some(differs);
}

/** The files of a process count as its image. A pull whose image no replica has reported may have brought any. */
function hasOtherProgram(earlier: RevisionRow, later: RevisionRow): boolean {
  if (earlier.image !== undefined && later.image !== undefined)
    return !isSameImage(earlier.image, later.image);
  return (
    namesNewImage(earlier.spec, later.spec) ||
    builtImageName(earlier.spec) !== builtImageName(later.spec) ||
    !same(earlier.pushed, later.pushed) ||
    later.pullsImage === true
  );
}
