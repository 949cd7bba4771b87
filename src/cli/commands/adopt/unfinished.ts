// Says for `orion status` which conversions of the journal need the user, while no `orion adopt` runs.

import { isRunning } from '../../../importing/containers/inspected.ts';
import { restartTextOf } from '../../../importing/containers/settings.ts';
import { engineSocket } from '../../../platform/engine/engine-socket.ts';
import { Engine, ignoreMissing } from '../../../platform/engine/engine.ts';
import type { StatusProblem } from '../../../views/explain/status-problem.ts';
import type { Environment } from '../../connection/context-file.ts';
import { inspect } from './host/operations.ts';
import type { Begun, Original } from './journal.ts';
import { commandsToRestore } from './originals.ts';

/** `entries`: by app. `apps`: those of the cluster. */
export async function unfinishedAdoptions(
  entries: readonly (readonly [string, Begun])[],
  apps: readonly string[],
  env: Environment,
): Promise<readonly StatusProblem[]> {
  const engine = new Engine(() => engineSocket(env));
  const problems: StatusProblem[] = [];
  for (const [app, { originals }] of entries) {
    const isInCluster = apps.includes(app);
    const disturbed = isInCluster ? [] : await disturbedOf(engine, originals);
    // The user has returned to Compose, or has removed the containers.
    if (!isInCluster && disturbed.length === 0) continue;
    problems.push({
      object: `app/${app}`,
      severity: isInCluster ? 'warning' : 'critical',
      summary: `The adoption of ${app} has not finished`,
      detail: isInCluster
        ? 'The app may be stopped, or lack automatic failover.'
        : 'Its containers are stopped or would not start after a reboot, and orion has no app for it.',
      apps: [app],
      steps: [
        { command: 'orion adopt', note: 'continues it' },
        ...(isInCluster
          ? []
          : [{ command: commandsToRestore(disturbed), note: 'returns it to Compose instead' }]),
      ],
    });
  }
  return problems;
}

/** Those that no longer run as they did. If the engine cannot be read, that may be all of them. */
async function disturbedOf(engine: Engine, originals: readonly Original[]): Promise<readonly Original[]> {
  const formerlyRunning = originals.filter((one) => one.isRunning);
  try {
    const found = await Promise.all(
      formerlyRunning.map(({ id }) => inspect(engine, id).catch(ignoreMissing)),
    );
    return formerlyRunning.filter(({ restart }, at) => {
      const now = found[at];
      return (
        now !== undefined &&
        (!isRunning(now) || restartTextOf(now.HostConfig.RestartPolicy) !== restartTextOf(restart))
      );
    });
  } catch {
    return formerlyRunning;
  }
}
