// The input for the protection of a Compose app when only the cluster's state is known, and not its file.

import type { DataFacts } from '../model/data-facts.ts';
import { Names } from './compose/translate/names.ts';
import { hostPathsOf, wideObstacle } from './compose/translate/node-data.ts';
import type { Project } from './protection.ts';

/** A later import finds each volume by the path of its original, not by its name. */
export function runningProject(
  name: string,
  facts: DataFacts,
  holdsProjects: (path: string) => boolean = () => false,
): Project {
  const services = facts.services.filter(({ app }) => app === name);
  const names = new Names(name);
  const project = { name, directory: '/' };
  const paths = hostPathsOf(
    services.flatMap(({ mounts, everyNode }) => mounts.map((one) => ({ ...one, everyNode }))),
    {
      project,
      storage: {
        services,
        isLocal: (path) => services.some(({ localPaths = [] }) => localPaths.includes(path)),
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
      paths: paths.map((one) =>
        one.obstacle === undefined && holdsProjects(one.path)
          ? Object.assign(one, { obstacle: wideObstacle })
          : one,
      ),
      engineVolumes: new Map(),
      isProtected: true,
      reviewsAll: true,
      sent: [],
      hasCopies: () => true,
      volumeFor: (path) => names.ofPath(path),
    },
  };
}
