// Adds the apps that a killed `orion adopt` or `orion eject` has left stopped to the status. The cluster knows nothing of an adoption
// before its app exists, so that comes from this user's journal.

import { appNamesOf } from '../../../model/apps.ts';
import type { Service } from '../../../model/objects.ts';
import { isEjecting } from '../../../model/services/compose-names.ts';
import type { StatusProblem } from '../../../views/explain/status-problem.ts';
import type { Status } from '../../../views/explain/status.ts';
import type { Environment } from '../../connection/context-file.ts';
import { adoptionLock, ejectionLock, isLocked } from '../../machine-lock.ts';
import { Journal } from '../adopt/journal.ts';

export async function withUnfinished(
  status: Status,
  services: readonly Service[],
  env: Environment,
): Promise<Status> {
  const ejections = appNamesOf(services.filter(isEjecting));
  const adoptions = [...new Journal(env).read(), ...new Journal(env, 'replacing').read()];
  const isAdopting = adoptions.length > 0 && isLocked(adoptionLock);
  const running = [
    ...ejections.filter((app) => isLocked(ejectionLock(app))),
    ...(isAdopting ? adoptions.map(([app]) => app) : []),
  ];
  const problems = ejections.filter((app) => !running.includes(app)).map(ofEjection);
  if (adoptions.length > 0 && !isAdopting) {
    const { unfinishedAdoptions } = await import('../adopt/unfinished.ts');
    problems.push(...(await unfinishedAdoptions(adoptions, appNamesOf(services), env)));
  }
  return {
    ...status,
    ok: status.ok && problems.length === 0,
    // A lost quorum stays first, since these commands need a leader.
    problems: status.leader === null ? [...status.problems, ...problems] : [...problems, ...status.problems],
    inProgress: [...new Set([...status.inProgress, ...running])].sort(),
  };
}

const ofEjection = (app: string): StatusProblem => ({
  object: `app/${app}`,
  severity: 'critical',
  summary: `The app ${app} is stopped for an ejection that has not finished`,
  detail:
    'Unless that still runs on another machine, its command was killed, and its directory is incomplete.',
  apps: [app],
  steps: [
    { command: `orion start app/${app}`, note: 'runs it in orion again' },
    { command: `orion eject app/${app} DIR`, note: 'with a new directory' },
  ],
});
