// Faults between features that this project has had. The generated lives must find each.

import type { Mutation } from '../mutations/mutation.ts';

const source = 'found in this project';

export interface LifeMutation extends Mutation {
  /** A life that shows it, and that passes without it. Unlike a seed, it outlasts new actions. */
  readonly story: string;
}

export const lifeMutations: readonly LifeMutation[] = [
  {
    name: 'an update cannot start its app again on a cordoned node',
    source,
    story: '1 numbered: cordon own; update good no-trial',
    file: 'src/server/state/apply/suspension.ts',
    edits: [{ find: "overlay.get('node', name) !== undefined", replace: 'false' }],
  },
  {
    name: 'an undo overwrites an edit that was accepted meanwhile',
    source,
    story: '1 numbered: update good no-trial; undo + 0 edit variable',
    file: 'src/features/updates/apply-steps.ts',
    edits: [{ find: 'repeatEdits(overlay, services);', replace: '' }],
  },
  {
    name: 'the jobs of a stopped app go on writing',
    source,
    story: '1 numbered manifest: stop',
    file: 'src/features/app-actions/apply.ts',
    edits: [{ find: 'stopJobs(overlay, app.name);', replace: '' }],
  },
  {
    name: 'an edit resolves the tag again',
    source,
    story: '2 latest: move next; edit variable',
    file: 'src/server/state/apply/inherited-image.ts',
    edits: [
      {
        find: 'return { image: withKnownTags(known), followsTag: true };',
        replace: 'return known.updatedFrom === undefined ? {} : { image: known.image };',
      },
    ],
  },
  {
    name: 'a failed rollout returns the earlier image to the data of the later one',
    source,
    story: '1 numbered: new-tag crashes',
    file: 'src/server/state/later-images.ts',
    edits: [{ find: "service.spec.rollout?.onFailure === 'revert'", replace: 'true' }],
  },
  {
    name: 'a port that a database only declares keeps a failed update from being reverted',
    source,
    story: '1 numbered db: update-app crashes no-trial',
    file: 'src/features/updates/state/exposure.ts',
    edits: [
      {
        find: 'isReachable(service, rows)',
        replace: '(spec.ports.length > 0 || isReachable(service, rows))',
      },
    ],
  },
  {
    name: 'an edit removes the data from before an update',
    source,
    story: '1 numbered: update damages no-trial; edit variable; edit variable; edit variable',
    file: 'agent/volumes/history/retention.ts',
    edits: [{ find: 'edits?.includes(rollout) ?? true', replace: 'true' }],
  },
  {
    name: 'the data from before an update is on one machine only',
    source,
    story: '3 numbered: update good no-trial; pull-plug own',
    file: 'src/features/volumes/control/kept-transfers.ts',
    edits: [{ find: 'recent === undefined || recent.size === 0', replace: 'true' }],
  },
  {
    name: 'a recovery starts the version of an old backup of the state on newer data',
    source,
    story: '1 numbered backups: update migrates no-trial; lose-all backed-up',
    file: 'src/cli/commands/volumes/lost-volumes.ts',
    edits: [{ find: 'isFirstOfGroup && backup?.version !== undefined', replace: 'false' }],
    alongWith: {
      file: 'src/features/state-backups/worker.ts',
      edits: [{ find: 'await this.#beginAfterVolumes();', replace: '' }],
    },
  },
  {
    name: 'a failed update is not reverted while its node is drained',
    source,
    story: '1 numbered: update crashes no-trial + 2 drain own',
    file: 'src/model/volumes/operations.ts',
    edits: [
      {
        find: 'if (obstacle !== undefined || isInPlace) return obstacle;',
        replace: `const isReverting = app.members.some((one) => activeUpdate(one)?.failure !== undefined);
          if (isReverting && rows.get('node', intent.to)?.spec.drain !== undefined) return obstacleInCordon(intent.to, rows);
          if (obstacle !== undefined || isInPlace) return obstacle;`,
      },
    ],
  },
  {
    name: 'a file with a tag from the middle of several updates starts that image',
    source,
    story:
      '1 numbered: update good no-trial; update good no-trial; undo; update migrates no-trial; edit variable',
    file: 'src/model/services/replaced-images.ts',
    edits: [{ find: ' || updatedVia.includes(name)', replace: '' }],
  },
  {
    name: 'why names no command after a restore of the data of a later version',
    source,
    story: '1 numbered backups: update migrates no-trial; backup; undo; restore newest data',
    file: 'src/views/explain/diagnosis.ts',
    edits: [{ find: 'failingStates.has(diagnosis.state)', replace: 'false' }],
  },
  {
    name: 'a failed undo to the image of an earlier update is not reverted',
    source,
    story: '1 latest: update migrates no-trial; undo-image',
    file: 'src/server/control/services/rollout-turn.ts',
    edits: [{ find: 'originOf(row) >= originOf(target)', replace: 'true' }],
  },
  {
    name: 'an undo of an edit during a failed update returns to the failed image and its data',
    source,
    story: '1 numbered manifest: update crashes no-trial + 8 edit variable; undo-data',
    file: 'src/features/updates/routes.ts',
    edits: [{ find: 'index === since && hasFailed(service)', replace: 'false' }],
  },
  {
    name: 'an undo to a pull that an edit has overtaken runs the image that has failed since',
    source,
    story: '1 latest: new-tag good + 0 edit variable; new-tag crashes; undo-data + 0 edit variable',
    file: 'src/server/state/resolved-image.ts',
    edits: [{ find: '(row.image ?? row.pushed) !== undefined', replace: 'true' }],
  },
  {
    name: 'an undo to a pull that an update has overtaken runs the image of that update',
    source,
    story:
      '1 latest: update good no-trial; cordon own; new-tag good; auto-update good; update damages no-trial; undo-data',
    file: 'src/server/state/resolved-image.ts',
    edits: [{ find: "row.result !== 'complete'", replace: 'false' }],
  },
  {
    name: 'an outdated file starts an earlier version after a restore, without a warning',
    source,
    story: '1 numbered: new-tag good; undo; restore newest with-version + 14 edit variable',
    file: 'src/server/api/resources/version-warnings.ts',
    edits: [{ find: 'from.name !== to.name', replace: 'true' }],
  },
  {
    name: 'a restore leaves another volume of the app on a dead node, without a warning',
    source,
    story: '3 numbered manifest db: new-tag good; pull-plug own; wait; restore-data newest; plug-in',
    file: 'src/cli/commands/volumes/restore.ts',
    edits: [{ find: 'other.node === node', replace: 'true' }],
  },
  {
    name: 'an undo after a move restores data on which the failed image has run',
    source,
    story: '3 numbered: edit failover; edit failover; pull-plug own; new-tag crashes; drain next; failover',
    file: 'src/features/volumes/control/rollout-entries.ts',
    edits: [{ find: 'version === earliest?.version', replace: 'true' }],
  },
  {
    name: 'an undo without the data of an edit goes back to an image that had failed',
    source,
    story:
      '1 latest manifest: update crashes no-trial + 8 edit variable; edit variable; update crashes no-trial; undo-data',
    file: 'src/features/updates/control/way-back.ts',
    edits: [{ find: '!hadFailedImage', replace: 'true' }],
  },
  {
    name: 'an undo looks for the data from before an edit that never got a node',
    source,
    story: '3 numbered manifest: pull-plug own; edit variable; new-tag crashes; plug-in',
    file: 'src/features/updates/control/way-back.ts',
    edits: [{ find: '!isUnfinishedEdit', replace: 'true' }],
  },
  {
    name: 'why overlooks a restore of later data under the image of an update',
    source,
    story: '1 numbered: update good no-trial; update migrates no-trial; undo; restore newest data',
    file: 'src/views/explain/restore-step.ts',
    edits: [{ find: 'isSameImage(pin, { id: image, digests: [] })', replace: 'pin.id === image' }],
  },
  {
    name: 'a plain undo starts the earlier image on migrated data',
    source,
    story: '1 numbered: update migrates no-trial; undo',
    file: 'src/server/state/undo-choice.ts',
    edits: [{ find: 'changing.length === 0', replace: 'true' }],
  },
  {
    name: 'a plain restore starts the current image on the data of another',
    source,
    story: '1 numbered: new-tag damages; restore newest with-version',
    file: 'src/model/volumes/version-choice.ts',
    edits: [{ find: 'isOtherProgram === true', replace: 'false' }],
  },
  {
    name: 'a volume without copies starts empty in a plain failover',
    source,
    story: '3 numbered uncopied db: pull-plug own; failover',
    file: 'src/features/volumes/control/failover-plan.ts',
    edits: [{ find: '!isCache(one)', replace: 'false' }],
  },
  {
    name: 'status offers a failover that is refused for a volume without copies',
    source,
    story: '3 numbered uncopied db: pull-plug own; wait; wait; status',
    file: 'src/views/explain/fates.ts',
    edits: [{ find: 'failover.refusal === undefined', replace: 'true' }],
  },
  {
    name: 'the VOLUME of an image gets no volume by default',
    source,
    story: '1 numbered manifest image: write',
    file: 'src/server/state/apply/image-volumes.ts',
    edits: [{ find: 'hasOneReplica(spec) ? { ...spec, imageVolumes: {} } : spec', replace: 'spec' }],
  },
  {
    name: 'an app on a share of the engine is updated unasked',
    source,
    story: '1 numbered share: auto-update good',
    file: 'src/model/services/written-data.ts',
    edits: [{ find: 'spec.container?.shares ?? []', replace: '[]' }],
  },
  {
    name: 'an app on a share of the engine is reverted onto migrated data',
    source,
    story: '1 numbered share: new-tag crashes',
    file: 'src/model/services/written-data.ts',
    edits: [{ find: 'spec.container?.shares ?? []', replace: '[]' }],
  },
  {
    name: 'an app on a share of the engine runs twice while its agent hangs',
    source,
    story: '3 numbered share: hang-agent own',
    file: 'src/model/services/written-data.ts',
    edits: [{ find: 'spec.container?.shares ?? []', replace: '[]' }],
  },
];
