// Decides from which files a commit is deployed (G6 of schema.ts).

import { pushedFiles, recordNameOf } from '../../project/pushed.ts';
import { type DetectIn, runningFiles } from '../../project/running-files.ts';
import type { Scope } from './scope.ts';
import { deploymentOf } from './state/deployments.ts';

/** Empty if the commit itself decides. */
export async function keptFiles(
  { host, repository }: Scope,
  { owner, commit }: { readonly owner: string; readonly commit: string },
  detectIn: DetectIn,
): Promise<readonly string[]> {
  const { name } = repository.metadata;
  const main = deploymentOf(repository, name);
  const recorded = repository.spec.files ?? main?.files ?? deploymentOf(repository, owner)?.files;
  if (recorded !== undefined) return recorded;
  // The app was started by hand or by a push, or deployed before 0.4.0.
  const services = [...host.peer.view.services.values()].filter(({ metadata }) => metadata.owner === name);
  const deployed = main?.state === 'failed' ? undefined : main?.commit?.id;
  const pushed =
    services.length > 0 ? pushedFiles(host.peer.view.settings.get(recordNameOf(name))) : undefined;
  return pushed ?? runningFiles(services, { deployed, commit }, detectIn);
}
