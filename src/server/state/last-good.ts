// The last good version of a service whose current revision has not completed. Apply and the controllers share it, so that they agree.
// G1. It is the last complete revision that has run, if all that it uses still exists. A program that runs at most once has none,
//     nor has one that has run to its end: it would repeat its work.
// G2. It never starts on data on which a later version has run (apply/later-writers.ts): that one may have migrated it.
// G3. It is never one from before an update, whose way back includes the data.

import { verdictUnder } from '../../model/holds/admission.ts';
import { holdOfService } from '../../model/holds/hold.ts';
import type { Service, ServiceSpec } from '../../model/objects.ts';
import type { RevisionRow } from '../../model/records.ts';
import { secretsOf } from '../../model/security/secret-references.ts';
import { bindingOf, dataMountsOf } from '../../model/services/binding.ts';
import { commonData } from '../../model/services/recreate.ts';
import { settingsOf } from '../../model/services/references.ts';
import { isBeforeUpdate, isGood } from '../../model/services/revert.ts';
import { mountsVolume, volumeNamesOf } from '../../model/services/volumes.ts';
import { sharesOf } from '../../model/services/written-data.ts';
import { withCommit } from './apply/commit.ts';
import { withPushed } from './apply/stored-images.ts';
import { dataDependenciesOf } from './later-images.ts';
import type { Rows } from './rows.ts';
import { withField } from './with-field.ts';

export interface LastGood {
  /** The service as it would be at that revision. It is never stored. */
  readonly service: Service;
  /** The current revision runs the same program with the same values, as after a restart. */
  readonly isRepeated: boolean;
  /** G2: whether a later revision has run on the data of replica `index`. */
  readonly hasNewerData: (index: number) => boolean;
}

export function lastGoodOf(service: Service, rows: Rows): LastGood | undefined {
  const revisions = rows.revisionsOf(service.metadata.name);
  const row = revisions.findLast(isGood);
  const current = revisions.at(-1);
  if (row === undefined || current === undefined || current.result === 'complete') return undefined;
  if (verdictUnder(holdOfService(service), 'revert') !== 'go' || isLeftToUpdate(row, revisions))
    return undefined; // G3
  if (row.hasEnded === true || !canRun(row.spec, service, rows)) return undefined;
  const earlier = serviceAt(row, service, rows);
  const { laterWriters = [] } = row;
  // Below level 4, nothing recorded which replicas have run.
  const unrecorded = revisions.filter(
    (one) => one.revision > row.revision && (one.level ?? 0) < 4 && !repeats(one, row),
  );
  const hasNewerDependency =
    row.hasLaterImage === true && dataDependenciesOf(row.service, row.spec, rows).length > 0;
  return {
    service: earlier,
    isRepeated: repeats(current, row),
    hasNewerData: (index) =>
      hasNewerDependency ||
      laterWriters.some((writer) => haveSameData(earlier, writer, index, rows)) ||
      unrecorded.some(({ spec }) => (commonData(row.spec, spec) ?? bindingOf(earlier, index)) !== undefined),
  };
}

/** G3. A pull after an earlier update looks like an update, but has no way back of its own. G2 covers it, and gives the hint. */
const isLeftToUpdate = (row: RevisionRow, revisions: readonly RevisionRow[]): boolean =>
  isBeforeUpdate(row, revisions) &&
  (row.hasLaterImage !== true ||
    revisions.some((one) => one.revision > row.revision && one.keptAt !== undefined));

/** All replicas share the volumes and shares, and those on one node its directories. An unbound one may start on any node. */
function haveSameData(service: Service, index: number, other: number, { level }: Rows): boolean {
  if (index === other || service.spec.volumes !== undefined || sharesOf(service.spec, level).length > 0)
    return true;
  const [node, otherNode] = [index, other].map((one) => bindingOf(service, one)?.node);
  const areApart = node !== undefined && otherNode !== undefined && node !== otherNode;
  return dataMountsOf(service.spec).length > 0 && !areApart;
}

/** Whether `later` runs the program of `row` again. With `pull: always`, a restart may get another image. */
export const repeats = (later: RevisionRow, row: RevisionRow): boolean =>
  later.repeats === (row.repeats ?? row.revision) &&
  (row.image === undefined || later.image?.id === row.image.id);

/** G1. A volume that the service no longer mounts may have another writer by now. */
function canRun(earlier: ServiceSpec, { spec }: Service, rows: Rows): boolean {
  return (
    earlier.restart !== 'never' &&
    spec.restart !== 'never' &&
    earlier.app === spec.app &&
    [...settingsOf(earlier)].every((name) => rows.get('setting', name) !== undefined) &&
    [...secretsOf(earlier)].every((name) => rows.get('secret', name) !== undefined) &&
    volumeNamesOf(earlier).every(
      (name) => mountsVolume(spec, name) || rows.get('volume', name)?.status.usedBy.length === 0,
    )
  );
}

/** The number of replicas, the rules that keep them apart, and the priority by which they are preempted stay as they are now. */
function serviceAt(row: RevisionRow, service: Service, rows: Rows): Service {
  const { replicas, everyNode, rollout, onIsolation, priority } = service.spec;
  const { everyNode: _everyNode, priority: _priority, dependsOn = [], ...earlier } = row.spec;
  const existing = dependsOn.filter((name) => rows.get('service', name) !== undefined);
  const volumes = volumeNamesOf(earlier).flatMap((name) => {
    const node = rows.get('volume', name)?.status.node;
    return node === undefined ? [] : { name, node };
  });
  const status = withPushed(withCommit(service.status, row.commit), row.pushed);
  return {
    ...service,
    spec: {
      ...withField<ServiceSpec, 'dependsOn'>(earlier, 'dependsOn', existing),
      replicas,
      ...(everyNode !== undefined && { everyNode }),
      ...(rollout !== undefined && { rollout }),
      ...(priority !== undefined && { priority }),
      ...(onIsolation !== undefined && { onIsolation }),
    },
    status: { ...withField(status, 'volumes', volumes), revision: row.revision },
  };
}
