// Known bugs that the runs with apps must find.

import type { Mutation } from '../../mutations/mutation.ts';

export const appMutations: readonly Mutation[] = [
  {
    name: 'a replica that returns with its node yields to a replacement that is not ready',
    source: 'B2 of src/server/state/apply/returning.ts; found in this project',
    file: 'src/server/state/apply/returning.ts',
    edits: [{ find: 'if (rivals.some(wins))', replace: 'if (rivals.length > 0)' }],
  },
  {
    name: 'an app that kept running through a gap does not move back',
    source: 'B4 of src/server/state/apply/returning.ts; found in this project',
    file: 'src/server/state/apply/returning.ts',
    edits: [{ find: 'if (gains && !loses)', replace: 'if (false)' }],
  },
  {
    name: 'a missing replica starts with the revision that has failed',
    source: 'F3 of src/server/control/services/fallback.ts; found in this project',
    file: 'src/server/control/services/fallback.ts',
    edits: [{ find: 'rollout.isOver ? undefined : lastGoodOf(service, rowsOf(view))', replace: 'undefined' }],
  },
  {
    name: 'a broken replica of an overtaken revision keeps the last good version from starting',
    source: 'F4 of src/server/control/services/fallback.ts; found in this project',
    file: 'src/server/control/services/fallback.ts',
    edits: [{ find: ' || one !== slot.current', replace: '' }],
  },
  {
    name: 'the last good version starts on data on which a later one has run',
    source: 'G2 of src/server/state/last-good.ts',
    file: 'src/server/state/last-good.ts',
    edits: [{ find: 'const { laterWriters = [] } = row;', replace: 'const laterWriters = [];' }],
  },
  {
    name: 'a replica stops first before its successor is prepared',
    source: 'H2 of src/server/control/services/handover.ts',
    file: 'src/server/control/services/handover.ts',
    edits: [{ find: "current?.status.preparation === 'done' &&", replace: 'current !== undefined &&' }],
  },
  {
    name: 'a replica stops first although its step has failed',
    source: 'W2 of src/server/control/services/dependencies.ts',
    file: 'src/server/control/services/dependencies.ts',
    edits: [
      { find: 'current.filter(isCompleted).length ===', replace: 'current.filter(isEnded).length ===' },
    ],
  },
  {
    name: 'a missing image moves an app whose last good version serves',
    source: 'P3 of src/server/control/scheduler/app-placement.ts; found in this project',
    file: 'src/server/state/apply/app.ts',
    edits: [{ find: '{ isReturn: true }', replace: '{}' }],
  },
  {
    name: 'a replica whose image is unknown takes the ready one of its index with it',
    source: 'S8 of src/server/control/services/rollout-steps.ts; found in this project',
    file: 'src/server/control/services/rollout-steps.ts',
    edits: [{ find: '!mustStopFirst(service, index)', replace: 'false' }],
  },
];
