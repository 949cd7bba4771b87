// The input for the protection of a Compose app when only the cluster's state is known, and not its file.

import type { DataFacts } from '../model/data-facts.ts';
import { Names } from './compose/translate/names.ts';
import { hostPathsOf } from './compose/translate/node-data.ts';
import type { Project } from './protection.ts';

/** A later import finds each volume by the path of its original, so its name need not be the one that the file would give. */
export function runningProject(name: string, facts: DataFacts): Project {
  const services = facts.services.filter(({ app }) => app === name);
  const names = new Names(name);
  const project = { name, directory: '/' };
  const paths = hostPathsOf(
    services.flatMap(({ mounts }) => mounts),
    {
      project,
      storage: {
        services,
        isLocal: () => false,
        hasLocalWithin: () => false,
        isInProject: () => false,
        titleOf: (path) => path,
        volumeFor: (path) => names.ofPath(path),
      },
    },
  );
  return {
    ...project,
    data: { paths, engineVolumes: new Map(), reviewsAll: true, sent: [], hasCopies: () => true },
  };
}
