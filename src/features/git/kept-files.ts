// Decides from which files a commit is deployed (G6 of schema.ts).

import { packageFile, siteFile } from '../../model/defining-files.ts';
import type { Service } from '../../model/objects.ts';
import { isStarted } from '../../project/detect/origin.ts';
import type { Scope } from './scope.ts';
import { deploymentOf } from './state/deployments.ts';

/** Empty if the commit itself decides. `detectIn` returns the files that detection finds in another commit. */
export async function keptFiles(
  { host, repository }: Scope,
  owner: string,
  detectIn: (commit: string) => Promise<readonly string[] | undefined>,
): Promise<readonly string[]> {
  const { name } = repository.metadata;
  const main = deploymentOf(repository, name);
  const recorded = repository.spec.files ?? main?.files ?? deploymentOf(repository, owner)?.files;
  if (recorded !== undefined) return recorded;
  // The app was started by hand or by a push, or deployed before feature level 4.
  const services = [...host.peer.view.services.values()].filter(({ metadata }) => metadata.owner === name);
  const [only, ...others] = services;
  if (only === undefined) return [];
  if (others.length === 0 && only.status.commit === undefined && isStarted(only)) return filesOfProgram(only);
  const commit = main?.state === 'failed' ? undefined : main?.commit;
  const deployed = commit ?? services.find(({ status }) => status.commit !== undefined)?.status.commit;
  const detected = deployed && (await detectIn(deployed.id));
  return detected ?? (others.length === 0 && isStarted(only) ? filesOfProgram(only) : []);
}

const filesOfProgram = ({ spec: { dockerfile, runtime, build } }: Service): readonly string[] => [
  dockerfile?.file ?? (runtime === 'static' && build === undefined ? siteFile : packageFile),
];
