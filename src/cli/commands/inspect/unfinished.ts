// Adds to the status what only this machine knows: which `orion eject` still runs, and which apps a killed `orion adopt` has left
// stopped. The cluster knows nothing of an adoption before its app exists, so that comes from this user's journal.

import { appNamesOf } from '../../../model/apps.ts';
import type { Service } from '../../../model/objects.ts';
import { isEjecting } from '../../../model/services/compose-names.ts';
import type { StatusProblem } from '../../../views/explain/status-problem.ts';
import type { Status } from '../../../views/explain/status.ts';
import type { Environment } from '../../connection/context-file.ts';
import { adoptionLock, ejectionLock, isLocked } from '../../machine-lock.ts';
import { damageText, Journal } from '../adopt/journal.ts';

const damagedRecord = ([app, file]: readonly [string, string]): StatusProblem => ({
  object: `app/${app}`,
  severity: 'warning',
  summary: `The record of the adoption of ${app} is damaged`,
  detail: damageText(app, file),
  apps: [app],
  steps: [],
});

export async function withUnfinished(
  status: Status,
  services: readonly Service[],
  env: Environment,
): Promise<Status> {
  const ejecting = appNamesOf(services.filter(isEjecting)).filter((app) => isLocked(ejectionLock(app)));
  const ofCluster = status.problems.filter(({ object }) => !ejecting.some((app) => object === `app/${app}`));
  const journals = [new Journal(env).survey(), new Journal(env, 'replacing').survey()];
  const adoptions = journals.flatMap(({ intact }) => Array.from(intact));
  const isAdopting = adoptions.length > 0 && isLocked(adoptionLock);
  const running = [...ejecting, ...(isAdopting ? adoptions.map(([app]) => app) : [])];
  const own = journals.flatMap(({ damaged }) => Array.from(damaged, damagedRecord));
  if (adoptions.length > 0 && !isAdopting) {
    const { unfinishedAdoptions } = await import('../adopt/unfinished.ts');
    own.push(...(await unfinishedAdoptions(adoptions, appNamesOf(services), env)));
  }
  // A lost quorum stays first, since these commands need a leader.
  const problems = status.leader === null ? [...ofCluster, ...own] : [...own, ...ofCluster];
  return {
    ...status,
    ok: problems.length === 0,
    problems,
    inProgress: [...new Set([...status.inProgress, ...running])].sort(),
  };
}
