// Finds the files from which a running app was deployed, if nothing has recorded them.

import { isComposeName } from '../importing/compose/load/file-names.ts';
import { packageFile, siteFile } from '../model/defining-files.ts';
import type { Service } from '../model/objects.ts';
import { isStarted } from './detect/origin.ts';

/** The files that detection finds in a commit. Undefined if the commit is gone, or cannot be deployed. */
export type DetectIn = (commit: string) => Promise<readonly string[] | undefined>;

/** Empty if the new `commit` decides. `deployed`: the last commit that succeeded. */
export async function runningFiles(
  services: readonly Service[],
  { deployed, commit }: { readonly deployed: string | undefined; readonly commit: string },
  detectIn: DetectIn,
): Promise<readonly string[]> {
  if (services.length === 0) return [];
  const earlier = deployed ?? services.find(({ status }) => status.commit !== undefined)?.status.commit?.id;
  const detected = earlier === undefined ? undefined : await detectIn(earlier);
  if (detected !== undefined) return detected;
  // As in `orion start`, a single program stays one next to a Compose file.
  const [program] = services.length === 1 ? services.filter(isStarted) : [];
  const [file = ''] = (program && (await detectIn(commit))) ?? [];
  return program !== undefined && isComposeName(file) ? filesOfProgram(program) : [];
}

const filesOfProgram = ({ spec: { dockerfile, runtime, build } }: Service): readonly string[] => [
  dockerfile?.file ?? (runtime === 'static' && build === undefined ? siteFile : packageFile),
];
