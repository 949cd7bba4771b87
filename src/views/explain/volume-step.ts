// The next step for a service or job that its volumes keep from running. It makes the checks of the command that it proposes.

import { asService } from '../../model/jobs/jobs.ts';
import { supportedLevel } from '../../model/level.ts';
import type { Service, Volume } from '../../model/objects.ts';
import { activeBindings, returnHint, unbindHint } from '../../model/services/binding.ts';
import { obstacleToBegin } from '../../model/volumes/beginning.ts';
import { groupsOf, holdersOf } from '../../model/volumes/groups.ts';
import {
  directoryLeftBehind,
  misfitOfUsers,
  obstacleOnNode,
  type OperationRows,
  usersAsApp,
} from '../../model/volumes/operations.ts';
import { volumesOf } from './why-volumes.ts';
import type { WhyObjects } from './why.ts';

type Objects = Pick<WhyObjects, 'services' | 'jobs' | 'nodes' | 'assignments' | 'volumes'>;

const membersIn = ({ services, jobs }: Objects): readonly Service[] => [...services, ...jobs.map(asService)];

function rowsOf(objects: Objects): OperationRows {
  const { services, jobs, nodes, assignments, volumes = [] } = objects;
  const tables = { service: services, job: jobs, node: nodes, volume: volumes };
  return {
    level: supportedLevel,
    get: ((table: keyof typeof tables, name: string) =>
      tables[table].find(({ metadata }) => metadata.name === name)) as OperationRows['get'],
    all: ((table: keyof typeof tables) => tables[table]) as OperationRows['all'],
    membersOf: (app) => membersIn(objects).filter(({ spec }) => spec.app === app),
    assignmentsOfService: (name) => assignments.filter(({ spec }) => spec.service === name),
    assignmentsOfNode: (name) => assignments.filter(({ spec }) => spec.node === name),
  };
}

/** The leader's hint, if a volume of `service` is unavailable. */
export function stepAfterOutage(service: Service, objects: Objects): string | undefined {
  const stranded = volumesOf(service, membersIn(objects), objects.volumes).find(
    ({ status }) => status.outage !== undefined,
  );
  return (
    stranded && `volume ${stranded.metadata.name}: ${stranded.status.warnings?.[0] ?? stranded.status.outage}`
  );
}

/** The node that is down and has data of `service` or of its app, with the leader's hint if that data has a copy. */
export function lostHomeOf(service: Service, objects: Objects): Record<'node' | 'next', string> | undefined {
  const { app } = service.spec;
  const members = membersIn(objects);
  const volumes = volumesOf(service, members, objects.volumes).filter(
    ({ status }) => status.outage !== undefined,
  );
  const directories = [
    service,
    ...members.filter(({ spec }) => app !== undefined && spec.app === app),
  ].flatMap(activeBindings);
  const home = objects.nodes.find(
    ({ metadata, status }) =>
      status.state === 'down' &&
      [...volumes.map((one) => one.status), ...directories].some(({ node }) => node === metadata.name),
  );
  if (home === undefined) return undefined;
  const node = home.metadata.name;
  const { outage, warnings = [] } = volumes.find(({ status }) => status.node === node)?.status ?? {};
  const hint = warnings[0]?.split(`${outage}: `)[1];
  if (hint !== undefined) return { node, next: `Bring ${node} back. Otherwise, ${hint}.` };
  const check = `Check the power and the network of ${node}, and run \`orion doctor\` on it.`;
  // If the node has only a directory, the volumes on other nodes may need a step, too.
  const step = outage === undefined ? stepWithVolumes(service, objects) : undefined;
  return { node, next: step === undefined ? check : `${check} Otherwise, ${step}` };
}

/** For a service that fits no node. Undefined if its volumes are not the cause. */
export function stepWithVolumes(service: Service, objects: Objects): string | undefined {
  const own = volumesOf(service, membersIn(objects), objects.volumes);
  if (own.length === 0) return undefined;
  const groups = groupsOf({
    volumes: () => objects.volumes ?? [],
    services: () => objects.services,
    jobs: () => objects.jobs,
  }).filter(({ volumes }) => volumes.some((one) => own.includes(one)));
  const rows = rowsOf(objects);
  if (groups.length === 0) return stepWithoutData(own, rows);
  const volumes = groups.flatMap((group) => group.volumes);
  const app = usersAsApp(volumes, rows);
  const bound = app.members.flatMap(activeBindings).map(({ node }) => node);
  const homes = groups.map(({ node }) => node);
  // A directory that a user has bound elsewhere shows where the volumes should go.
  const nodes = [
    ...new Set([
      ...bound,
      ...homes,
      ...holdersOf({ volumes }),
      ...objects.nodes.map(({ metadata }) => metadata.name),
    ]),
  ].filter((node) => obstacleOnNode(node, rows) === undefined);
  const fitting = nodes.filter((node) => misfitOfUsers(app, node, rows) === undefined);
  const to = fitting.find((node) => rows.get('node', node)?.spec.schedulable !== false) ?? fitting[0];
  if (to === undefined) {
    const misfit = nodes[0] === undefined ? 'none is up' : misfitOfUsers(app, nodes[0], rows);
    return `no node can run it with its volumes: ${misfit}. Add one that can, free capacity, or change its requirements.`;
  }
  const away = groups.find(({ node }) => node !== to);
  if (away === undefined)
    return directoryLeftBehind(app, to) ?? (returnHint(rows.get('node', to)).replace(/; $/, '') || undefined);
  const move = `\`orion volume move ${away.volumes[0]?.metadata.name} ${to}\` takes it to ${to}, and loses nothing`;
  const mayStay =
    groups.length === 1 && fitting.includes(away.node) && bound.every((node) => node === away.node);
  const stay = mayStay ? returnHint(rows.get('node', away.node)) : '';
  return stay + (obstacleToBegin({ kind: 'move', to, volumes: away.volumes }, rows) ?? move);
}

/** Volumes that have not been created follow the directories of their users. */
function stepWithoutData(volumes: readonly Volume[], rows: OperationRows): string | undefined {
  const bound = usersAsApp(volumes, rows).members.find((one) => activeBindings(one).length > 0);
  if (bound === undefined) return undefined;
  const node = rows.get('node', activeBindings(bound)[0]?.node ?? '');
  return returnHint(node) + unbindHint({ ...bound, status: { ...bound.status, volumes: [] } }, node);
}
