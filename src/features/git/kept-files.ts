// Decides from which files a commit is deployed (G6 of schema.ts).

import { isComposeName } from '../../importing/compose/load/file-names.ts';
import { packageFile, siteFile } from '../../model/defining-files.ts';
import type { Service } from '../../model/objects.ts';
import { isStarted } from '../../project/detect/origin.ts';
import type { Scope } from './scope.ts';
import { deploymentOf } from './state/deployments.ts';

/** Empty if the commit itself decides. `detectIn` returns the files that detection finds in a commit. */
export async function keptFiles(
  { host, repository }: Scope,
  { owner, commit }: { readonly owner: string; readonly commit: string },
  detectIn: (commit: string) => Promise<readonly string[] | undefined>,
): Promise<readonly string[]> {
  const { name } = repository.metadata;
  const main = deploymentOf(repository, name);
  const recorded = repository.spec.files ?? main?.files ?? deploymentOf(repository, owner)?.files;
  if (recorded !== undefined) return recorded;
  // The app was started by hand or by a push, or deployed before feature level 4.
  const services = [...host.peer.view.services.values()].filter(({ metadata }) => metadata.owner === name);
  if (services.length === 0) return [];
  const deployed = main?.state === 'failed' ? undefined : main?.commit;
  const earlier = deployed ?? services.find(({ status }) => status.commit !== undefined)?.status.commit;
  const detected = earlier && (await detectIn(earlier.id));
  if (detected !== undefined) return detected;
  // As in `orion start`, a single program stays one next to a Compose file.
  const [program] = services.length === 1 ? services.filter(isStarted) : [];
  const [file = ''] = (program && (await detectIn(commit))) ?? [];
  return program !== undefined && isComposeName(file) ? filesOfProgram(program) : [];
}

const filesOfProgram = ({ spec: { dockerfile, runtime, build } }: Service): readonly string[] => [
  dockerfile?.file ?? (runtime === 'static' && build === undefined ? siteFile : packageFile),
];
