// Imports each project as a start would, and finds the reasons to leave it that concern it alone. It changes nothing.

import { type ComposeDraft, convertCompose } from '../../../importing/compose/compose.ts';
import type { Cluster } from '../../../importing/compose/translate/app.ts';
import { validName } from '../../../importing/compose/translate/names.ts';
import { editsOf } from '../../../importing/draft.ts';
import { messageOf } from '../../../lib/errors.ts';
import { supportedLevel } from '../../../model/level.ts';
import { layerLevel } from '../../../model/services/layer.ts';
import type { HostProject } from './host/projects.ts';
import { diskOf } from './host/written-file.ts';
import { type Begun, presentIn } from './journal.ts';
import type { Subject } from './relations.ts';

/** Three machines like this one, with nothing on them. */
export const assumedCluster: Cluster = {
  isSecure: true,
  settings: new Set(),
  volumes: new Set(),
  mountSources: new Set(),
  localNodes: { kind: 'some', name: 'this-machine' },
  stacks: {
    isAdmin: true,
    level: supportedLevel,
    isStrict: true,
    ports: [],
    routes: [],
    peerPorts: [6060, 7060],
    proxyPorts: [],
    held: [],
    networks: [],
  },
  data: { keepsQuorum: true, services: [], volumes: [] },
};

export interface Setting {
  readonly cluster: Cluster;
  readonly localNode: string | undefined;
  readonly begun: ReadonlyMap<string, Begun>;
}

export function subjectOf(found: HostProject, { cluster, localNode, begun }: Setting): Subject {
  const entry = begun.get(validName(found.name));
  const hasRunSince = entry?.originals.some(({ id, startedAt }) =>
    found.containers.some((one) => one.id === id && one.startedAt !== startedAt),
  );
  const isReplaced = found.containers.some(({ id }) => entry?.originals.every((one) => one.id !== id));
  // Originals that have run since are just stopped again, unless an app has worked on their data.
  const isOutdated =
    hasRunSince === true && earlierDataOf(validName(found.name), found, cluster) !== undefined;
  const isBegun = entry !== undefined && !isOutdated && !isReplaced;
  // The containers have lost their restart policy since, so the file from before counts.
  const project = isBegun
    ? { ...found, ...entry.input, text: undefined, differences: [], obstacles: [] }
    : found;
  let draft: ComposeDraft | undefined;
  let obstacles = project.obstacles;
  try {
    // Its own containers still listen on its ports.
    const facts = {
      ...(isBegun ? cluster : withoutRefillable(cluster)),
      listenerOn: undefined,
      protection: { isAsked: true, localNode },
    };
    if (obstacles.length === 0)
      draft = convertCompose(
        diskOf(project),
        project.paths,
        { ...project.options, adapts: true, isPlan: true },
        facts,
      );
  } catch (error) {
    obstacles = messageOf(error).split('\n');
  }
  const name = draft?.name ?? validName(project.name);
  if (isBegun) return { name, project, draft, obstacles, isBegun };
  const earlier = earlierDataOf(name, project, cluster);
  if (earlier !== undefined) return { name, project, draft, obstacles: [earlier], isBegun };
  if (entry !== undefined && presentIn(found, entry).length > 0) {
    obstacles = ['some containers were recreated during its conversion: adopt it once all run again'];
    return { name, project, draft, obstacles, isBegun };
  }
  const secrets = cluster.isSecure ? [] : (project.secrets ?? []);
  if (secrets.length > 0) {
    obstacles = [`everyone could read ${secrets.join(', ')}: run \`orion cluster lock\` first`];
    return { name, project, draft, obstacles, isBegun };
  }
  if (Object.keys(project.options.layers ?? {}).length > 0 && (cluster.stacks?.level ?? 0) < layerLevel) {
    obstacles = ['it has files outside its volumes: upgrade all machines first'];
    return { name, project, draft, obstacles, isBegun };
  }
  const isStopped = project.containers.length > 0 && !project.containers.some(({ isRunning }) => isRunning);
  if (isStopped) obstacles = ['none of its containers runs: start it first'];
  else if (draft !== undefined) {
    const edits = editsOf(draft).filter((one) => draft.services.length > 0 || one.includes('Left out'));
    obstacles = edits.length + draft.services.length === 0 ? ['it has no services'] : edits;
  }
  return { name, project, draft, obstacles, isBegun };
}

/** The plan counts on a new copy of their originals. */
const withoutRefillable = (cluster: Cluster): Cluster => ({
  ...cluster,
  ...(cluster.data && {
    data: { ...cluster.data, volumes: cluster.data.volumes.filter((one) => !one.isRefillable) },
  }),
});

/** No conversion replaces data on which an app has worked, so the app would lack what the containers have written since. */
function earlierDataOf(name: string, { containers }: HostProject, { data }: Cluster): string | undefined {
  if (data?.services.some(({ app }) => app === name) === true)
    return containers.some(({ isRunning }) => isRunning)
      ? `orion has an app of that name, and these containers run, too: stop one of the two`
      : 'orion has it already';
  const volumes = (data?.volumes ?? []).filter(
    ({ hasData, isRefillable, owner, original }) =>
      hasData && !isRefillable && (owner === name || original?.app === name),
  );
  if (volumes.length === 0) return undefined;
  return `orion has volumes of it from earlier. If Compose has the right data, delete them with \`orion delete volume NAME\`: ${volumes.map((one) => one.name).join(', ')}`;
}
