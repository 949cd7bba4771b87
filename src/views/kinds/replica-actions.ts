// The actions on one replica. An attempt of a job is an assignment too; it has the logs of its run, and no shell.

import { isAttempt } from '../../model/jobs/jobs.ts';
import type { Assignment } from '../../model/objects.ts';
import { go, openLogs, type Outcome, say } from '../model/outcome.ts';
import { deleteKey } from '../model/questions.ts';
import type { KindAction } from './kind-view.ts';

const onReplica =
  (act: (replica: Assignment) => Outcome): KindAction<Assignment>['run'] =>
  ([name], world) => {
    const replica = world.assignments.get(name);
    return replica === undefined || isAttempt(replica) ? undefined : act(replica);
  };

export const replicaActions: readonly KindAction<Assignment>[] = [
  {
    key: 'l',
    hint: 'logs',
    description: 'show its logs',
    ability: 'logs',
    run([name], world) {
      const spec = world.assignments.get(name)?.spec;
      const run = spec?.workload.run;
      return run === undefined ? spec && openLogs(spec.service, spec.index) : openLogs(`run/${run.name}`);
    },
  },
  {
    key: 'p',
    hint: 'previous',
    description: 'show its logs from before the last restart',
    ability: 'logs',
    run: onReplica(({ spec, status: { startedAt } }) =>
      startedAt === undefined ? say('it has not started yet') : openLogs(spec.service, spec.index, startedAt),
    ),
  },
  {
    key: 'w',
    hint: 'why',
    description: 'explain its state and placement',
    run: ([name]) => go('why', 'Assignment', name),
  },
  {
    key: 's',
    hint: 'shell',
    description: 'open a shell in it',
    role: 'developer',
    label: (one) => (isAttempt(one) || one.status.state !== 'running' ? undefined : 'Shell'),
    run: onReplica(({ spec }) => ({
      kind: 'do',
      effects: [{ kind: 'shell', service: spec.service, replica: spec.index }],
    })),
  },
  {
    key: deleteKey,
    hint: 'delete',
    description: 'not possible: scale or delete its service',
    role: 'developer',
    run: () => say('a replica belongs to its service: scale or delete the service'),
  },
];
