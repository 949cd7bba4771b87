// Answers "is all well?" for `orion status`: the problems, and what needs no user but is worth a line.

import { groupBy } from '../../lib/group-by.ts';
import { appNameOf, appNamesOf } from '../../model/apps.ts';
import type { Volume } from '../../model/objects.ts';
import { isOpenNode } from '../../model/scheduling/node.ts';
import { volumeNamesOf } from '../../model/services/volumes.ts';
import { homeOfMembers, homeOfVolumes } from '../../model/volumes/home.ts';
import type { ClusterView } from '../../protocol/api/api.ts';
import { triage } from '../model/causes.ts';
import type { World } from '../model/world.ts';
import { affectedApps } from './headline.ts';
import { hasQuorum, type ProblemFacts, problemsIn } from './problems.ts';
import type { StatusProblem } from './status-problem.ts';
import { appsWithLeftOutData } from './unsaved-status.ts';

export interface Status {
  readonly cluster: string;
  /** Nothing needs a user. */
  readonly ok: boolean;
  /** Null without a quorum. Everything else is then the last that one peer knows. */
  readonly leader: string | null;
  readonly machines: number;
  readonly apps: number;
  /** The most important first. */
  readonly problems: readonly StatusProblem[];
  /** The apps that are starting, updating or being copied. */
  readonly inProgress: readonly string[];
  /** The apps with data outside of volumes, which no target gets. */
  readonly partlyBackedUp: readonly string[];
  /** The apps that are not on the machine where they were converted or adopted. That is no problem. */
  readonly away: readonly AwayApp[];
}

interface AwayApp {
  readonly app: string;
  readonly node: string;
  readonly home: string;
  /** Its home is up, and takes apps. */
  readonly canReturn: boolean;
}

/** `cluster` is that of the world. */
export function statusOf(cluster: ClusterView, facts: ProblemFacts): Status {
  const { world, wallMs } = facts;
  const { expected } = triage(world, wallMs);
  const problems = problemsIn(facts).map(({ cause: _cause, ...problem }) => problem);
  return {
    cluster: cluster.name,
    ok: problems.length === 0,
    leader: hasQuorum(cluster) ? cluster.leader : null,
    machines: world.nodes.size,
    apps: appNamesOf([...world.services.values(), ...world.objects.Job.values()]).length,
    problems,
    inProgress: [...new Set(expected.flatMap((one) => affectedApps(one, world)))].sort(),
    partlyBackedUp: world.objects.BackupTarget.size === 0 ? [] : appsWithLeftOutData(world),
    away: awayApps(world),
  };
}

function awayApps(world: World): readonly AwayApp[] {
  return [...groupBy([...world.services.values()], appNameOf)]
    .flatMap(([app, services]) => {
      const volumes = services
        .flatMap(({ spec }) => volumeNamesOf(spec))
        .flatMap((name) => world.objects.Volume.get(name) ?? []);
      const isNode = (name: string): boolean => world.nodes.has(name);
      const [home, node] =
        volumes.length === 0
          ? [
              homeOfMembers(services, isNode),
              services.map(({ status }) => status.appNode?.name).find(Boolean),
            ]
          : placesOf(volumes, isNode);
      if (home === undefined || node === undefined || node === home) return [];
      const machine = world.nodes.get(home);
      return { app, node, home, canReturn: machine !== undefined && isOpenNode(machine) };
    })
    .sort((a, b) => (a.app < b.app ? -1 : 1));
}

/** Their home, and the node of those that were converted there. */
function placesOf(
  volumes: readonly Volume[],
  isNode: (name: string) => boolean,
): readonly (string | undefined)[] {
  const home = homeOfVolumes(volumes, isNode);
  return [home, volumes.find(({ status }) => status.original?.node === home)?.status.node];
}
