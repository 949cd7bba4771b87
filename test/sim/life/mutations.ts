// Faults between features that this project has had. The generated lives must find each.

import type { Mutation } from '../mutations/mutation.ts';

const source = 'found in this project';

export const lifeMutations: readonly Mutation[] = [
  {
    name: 'an update cannot start its app again on a cordoned node',
    source,
    file: 'src/server/state/apply/suspension.ts',
    edits: [{ find: "overlay.get('node', name) !== undefined", replace: 'false' }],
  },
  {
    name: 'an undo overwrites an edit that was accepted meanwhile',
    source,
    file: 'src/features/updates/apply-steps.ts',
    edits: [{ find: 'repeatEdits(overlay, services);', replace: '' }],
  },
  {
    name: 'the jobs of a stopped app go on writing',
    source,
    file: 'src/features/app-actions/apply.ts',
    edits: [{ find: 'stopJobs(overlay, app.name);', replace: '' }],
  },
  {
    name: 'an edit resolves the tag again',
    source,
    file: 'src/server/state/apply/inherited-image.ts',
    edits: [
      {
        find: 'if (overlay.level < versionLevel) return imageForEditAtLevel4',
        replace: 'return imageForEditAtLevel4',
      },
    ],
  },
  {
    name: 'a failed rollout returns the earlier image to the data of the later one',
    source,
    file: 'src/server/state/later-images.ts',
    edits: [
      { find: "rows.level < versionLevel || service.spec.rollout?.onFailure === 'revert'", replace: 'true' },
    ],
  },
  {
    name: 'the hint of a refused undo drops --with-data',
    source,
    file: 'src/features/app-actions/undo-gaps.ts',
    edits: [{ find: "${withData ? ' --with-data' : ''}", replace: '' }],
  },
  {
    name: 'a port that a database only declares keeps a failed update from being reverted',
    source,
    file: 'src/features/updates/state/exposure.ts',
    edits: [{ find: 'rows.level < versionLevel ?', replace: 'true ?' }],
  },
  {
    name: 'an edit removes the data from before an update',
    source,
    file: 'agent/volumes/history/retention.ts',
    edits: [{ find: 'edits?.includes(rollout) ?? true', replace: 'true' }],
  },
  {
    name: 'the data from before an update is on one machine only',
    source,
    file: 'src/features/volumes/control/kept-transfers.ts',
    edits: [{ find: 'facts.view.level < 5 ?', replace: 'true ?' }],
  },
  {
    name: 'a recovery starts the version of an old backup of the state on newer data',
    source,
    file: 'src/cli/commands/volumes/recover.ts',
    edits: [{ find: 'isFirstOfGroup && backup?.version !== undefined', replace: 'false' }],
    alongWith: {
      file: 'src/features/state-backups/worker.ts',
      edits: [{ find: 'await this.#beginAfterVolumes();', replace: '' }],
    },
  },
  {
    name: 'a failed update is not reverted while its node is drained',
    source,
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
    file: 'src/model/services/replaced-images.ts',
    edits: [{ find: ' || updatedVia.includes(name)', replace: '' }],
  },
  {
    name: 'why names no command after a restore of the data of a later version',
    source,
    file: 'src/views/explain/diagnosis.ts',
    edits: [{ find: 'failingStates.has(diagnosis.state)', replace: 'false' }],
  },
];
