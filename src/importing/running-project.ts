// The input for the protection of a Compose app when only the cluster's state is known, and not its file.

import type { DataFacts } from '../model/data-facts.ts';
import { localPathLabel } from '../model/volumes/conversion.ts';
import { Names } from './compose/translate/names.ts';
import { hostPathsOf } from './compose/translate/node-data.ts';
import type { Project } from './protection.ts';

/** `labels`: the keys of its services' labels. A later import finds each volume by the path of its original, not by its name. */
export function runningProject(name: string, facts: DataFacts, labels: readonly string[]): Project {
  const services = facts.services.filter(({ app }) => app === name);
  const names = new Names(name);
  const project = { name, directory: '/' };
  const paths = hostPathsOf(
    services.flatMap(({ mounts, everyNode }) => mounts.map((one) => ({ ...one, everyNode }))),
    {
      project,
      storage: {
        services,
        isLocal: (path) => labels.includes(localPathLabel(path)),
        hasLocalWithin: () => false,
        isInProject: () => false,
        titleOf: (path) => path,
        volumeFor: (path) => names.ofPath(path),
      },
    },
  );
  return {
    ...project,
    data: {
      paths,
      engineVolumes: new Map(),
      isProtected: true,
      reviewsAll: true,
      sent: [],
      hasCopies: () => true,
    },
  };
}
