// One deliberate bug for each check: a check that has never failed proves nothing. A bug is a replacement in a copy of the build.

import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../e2e/program.ts';
import type { CheckName } from './checks/checks.ts';
import type { Bounds } from './checks/liveness.ts';
import type { FaultName } from './faults/plan.ts';
import { requireLoaded } from './modules.ts';
import type { ScenarioName } from './scenarios.ts';

interface Bug {
  readonly description: string;
  /** Below dist/. */
  readonly file: string;
  readonly replace: readonly [correct: string, wrong: string];
  /** The violation that it causes. Any other one, such as a build that does not start, proves nothing. */
  readonly symptom: RegExp;
  readonly scenario: ScenarioName;
  readonly fault: FaultName;
  /** How long to repeat the fault, if a single step can miss the bug. */
  readonly seconds?: number;
}

/** Some broken builds never recover: these bounds end their runs sooner. */
export const brokenBounds: Bounds = { outageMs: 10_000, recoveryMs: 40_000 };

const noElections = {
  description: 'peers elect only their first leader',
  file: 'raft/roles.js',
  replace: [
    'electionDue && this.#mayCampaign',
    'electionDue && this.#mayCampaign && this.#shared.log.lastIndex < 5',
  ],
} as const;

export const bugs: Readonly<Record<CheckName, Bug>> = {
  linearizability: {
    description: 'peers serve reads without asking the leader',
    file: 'src/server/api/handle.js',
    replace: ['await controlPlane.readBarrier();', ';'],
    symptom: /fit an order/,
    scenario: 'linearizability',
    fault: 'isolate-leader',
  },
  durability: {
    description: 'a write deletes a setting with a similar name',
    file: 'src/server/state/apply/setting.js',
    replace: [
      "overlay.put('setting', setting);",
      "overlay.put('setting', setting); const old = overlay.get('setting', name.slice(0, -1)); if (old) overlay.delete(old);",
    ],
    symptom: /was acknowledged as version/,
    scenario: 'kill',
    fault: 'kill-leader',
  },
  idempotency: {
    description: 'the API ignores idempotency keys',
    file: 'src/server/api/submit.js',
    replace: ["const key = headers['idempotency-key'];", 'const key = undefined;'],
    symptom: /got the responses/,
    scenario: 'idempotency',
    fault: 'kill-leader',
  },
  watches: {
    description: 'a resumed watch skips some changes',
    file: 'src/server/api/watch/watcher.js',
    replace: ['this.#position = options.from;', 'this.#position = options.from + 5;'],
    symptom: /missed \d+ changes/,
    seconds: 30, // A watcher must be on the killed peer, and the skipped entries must be changes that it watches.
    scenario: 'watching',
    fault: 'kill-leader',
  },
  queues: {
    description: 'a message is deleted when its visibility timeout expires',
    file: 'src/features/queues/apply.js',
    replace: ["return failed(row, 'the visibility timeout expired');", 'return undefined;'],
    symptom: /is gone/,
    scenario: 'kill',
    fault: 'kill-leader',
  },
  spec: {
    description: 'agents keep replicas that the leader has taken from them',
    file: 'agent/replicas/supervisor.js',
    replace: [
      "isHeldBack ? 'stopped' : unit.desired;",
      "isHeldBack ? 'stopped' : unit.forgotten ? 'running' : unit.desired;",
    ],
    symptom: /these should run/,
    seconds: 100, // The isolated node must have a replica that no rollout stops before the node is declared down.
    scenario: 'services',
    fault: 'isolate-node',
  },
  once: {
    description: 'agents keep a singleton running when they lose contact',
    file: 'src/server/dispatcher/assigned.js',
    replace: ['...isolationOfReplica(assignment),', ''],
    symptom: /ran together/,
    scenario: 'services',
    fault: 'isolate-node',
  },
  volumes: {
    description: 'a pause freezes nothing',
    file: 'agent/volumes/pausing/freeze.js',
    replace: ['await this.#freeze(found);', 'break;'],
    symptom: /is not whole/,
    seconds: 60, // A row must be written while the copier reads the files.
    scenario: 'volumes',
    fault: 'copy-send',
  },
  states: {
    description: 'one peer applies commands differently',
    file: 'src/server/state/apply/setting.js',
    replace: [
      'labels: {}',
      "labels: process.argv.includes('peer-2') && /^set-.*50$/.test(name) ? { odd: 'yes' } : {}",
    ],
    symptom: /differ/,
    scenario: 'kill',
    fault: 'kill-follower',
  },
  answers: {
    description: 'the API refuses some valid names',
    file: 'src/server/api/resources/settings.js',
    replace: ['!namePattern.test(name)', '/^set-.*7$/.test(name)'],
    symptom: /\/set-.*7: 4\d\d/,
    scenario: 'kill',
    fault: 'kill-follower',
  },
  address: {
    description: 'the kernel keeps the shared address of a frozen holder',
    file: 'agent/address/limits.js',
    replace: ['lifetimeSeconds: 3', 'lifetimeSeconds: 300'],
    symptom: /^two nodes had the address/,
    scenario: 'shared-address',
    fault: 'freeze-holder',
  },
  alerts: {
    description: 'an outside target is never found to be down',
    file: 'src/features/alerts/checks.js',
    replace: ['failures * 2 > votes.length', 'false'],
    symptom: /^nas did not fire/,
    scenario: 'alerts',
    fault: 'failing-target',
  },
  crashes: {
    description: 'a leader that loses its majority breaks an assertion',
    file: 'raft/roles.js',
    replace: [
      'if (this.#role.leadership.isOver)',
      "if (assert(!this.#role.leadership.isOver, 'a leader stays'))",
    ],
    symptom: /a leader stays/,
    scenario: 'linearizability',
    fault: 'isolate-leader',
  },
  availability: {
    ...noElections,
    symptom: /^no write/,
    scenario: 'linearizability',
    fault: 'isolate-leader',
  },
  recovery: { ...noElections, symptom: /^after kill-all/, scenario: 'kill', fault: 'kill-all' },
};

/** The compiled file with the bug in it. */
export function brokenText({ file, replace: [correct, wrong] }: Bug): string {
  requireLoaded(file);
  const parts = readFileSync(join(projectRoot, 'dist', file), 'utf8').split(correct);
  if (parts.length !== 2)
    throw new Error(`dist/${file} must contain "${correct}" once: update test/chaos/broken.ts`);
  return parts.join(wrong);
}

/** Returns the main file. `directory` is inside the project, so that the copy finds its packages. The copy has no bundle, so it runs the patched file. */
export function buildWith(bug: Bug, directory: string): string {
  for (const part of ['package.json', 'dist/src', 'dist/raft', 'dist/agent']) {
    cpSync(join(projectRoot, part), join(directory, part), { recursive: true });
  }
  writeFileSync(join(directory, 'dist', bug.file), brokenText(bug));
  return join(directory, 'dist/src/main.js');
}
