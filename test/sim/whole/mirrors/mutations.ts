// Broken rules of src/model/volumes/mirrors.ts, on the leader and on the nodes, that the simulation must find.

import type { Mutation } from '../../mutations/mutation.ts';

export const mirrorMutations: readonly Mutation[] = [
  {
    name: 'the leader calls a mirror current that has not flushed',
    source: 'M1',
    file: 'src/features/volumes/control/mirrors.ts',
    edits: [{ find: " && other === 'complete'", replace: '' }],
  },
  {
    name: 'the leader takes reports of an earlier link for the present one',
    source: 'M1',
    file: 'src/features/volumes/control/mirror-facts.ts',
    edits: [{ find: ' && report.link === volume.status.device?.link', replace: '' }],
  },
  {
    name: 'a mirror reports a link as complete without a flush',
    source: 'M1',
    file: 'agent/volumes/devices/link.ts',
    edits: [{ find: "return { action: 'confirm' }", replace: "return { phase: 'complete' }" }],
  },
  {
    name: 'an owner reports a link as complete without binding itself',
    source: 'M1',
    file: 'agent/volumes/devices/link.ts',
    edits: [{ find: "return { action: 'bind' }", replace: "return { phase: 'complete' }" }],
  },
  {
    name: 'a mirror stays current in the link that releases its owner',
    source: 'M2',
    file: 'src/features/volumes/state/devices.ts',
    edits: [
      { find: "{ node, state: 'missing'", replace: "{ node, state: node === last ? 'current' : 'missing'" },
    ],
  },
  {
    name: 'a frozen owner continues without asking',
    source: 'M2',
    file: 'agent/volumes/devices/link.ts',
    edits: [
      { find: "kernel.isFrozen ? { phase: 'broken' }", replace: "kernel.isFrozen ? { action: 'release' }" },
    ],
  },
  {
    name: 'an owner is bound only once its orders call the mirror current',
    source: 'M2',
    file: 'agent/volumes/devices/link.ts',
    edits: [
      {
        find: '  if (isBound(facts)) {',
        replace: "  if (isBound(facts) && (facts.device.isCurrent || kernel?.connection === 'equal')) {",
      },
    ],
  },
  {
    name: 'the controller fails over to a stale mirror as a user would',
    source: 'M3',
    file: 'src/features/volumes/control/controller.ts',
    edits: [
      { find: '{ chooseAutomatically,', replace: '{ chooseManually, chooseAutomatically,' },
      {
        find: "  if (choice.kind !== 'chosen') return [];",
        replace:
          "const manual = chooseManually(group, { name: 'data' }, facts);\nif (choice.kind !== 'chosen') return manual.failover ? [{ kind: 'volume.failover', ...manual.failover }] : [];",
      },
    ],
  },
  {
    name: 'a promoted mirror stays in the link of its former owner',
    source: 'M3',
    file: 'agent/volumes/devices/link.ts',
    edits: [
      {
        find: '!isInLink(facts) || kernel.isFrozen',
        replace: '(!isInLink(facts) && !record.isComplete) || kernel.isFrozen',
      },
    ],
  },
  {
    name: 'a change of the mirror is applied in a later link',
    source: 'M4',
    file: 'src/features/volumes/apply-mirrors.ts',
    edits: [{ find: 'device?.link !== link', replace: 'device === undefined' }],
  },
  {
    name: 'a promotion is applied after the owner was released',
    source: 'M4',
    file: 'src/features/volumes/apply-failover.ts',
    edits: [{ find: 'if (mirror === undefined) return true;', replace: 'return true;' }],
  },
  {
    name: 'orders of an earlier link release an owner',
    source: 'M4',
    file: 'agent/volumes/devices/link.ts',
    edits: [{ find: 'facts.record.link > facts.device.link', replace: 'false' }],
  },
  {
    name: 'a user replaces an owner that is cut off together with its mirror',
    source: 'M5',
    file: 'src/model/volumes/mirrors.ts',
    edits: [{ find: 'fence?.acknowledged !== true', replace: 'false' }],
  },
];
