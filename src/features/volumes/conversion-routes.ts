// The routes with which `orion start` inspects the data of a node, and turns it into volumes.

import { OrionError } from '../../lib/errors.ts';
import { nameSchema } from '../../model/name-schema.ts';
import { workersOf } from '../../model/scheduling/witness.ts';
import type { Former } from '../../model/volumes/conversion-schema.ts';
import { surveyOriginals } from '../../protocol/agent/survey.ts';
import { accepted, sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { flag } from '../../server/api/request.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { action } from '../../server/api/spec/object-writes.ts';
import {
  flagParameter,
  idempotencyKey,
  jsonResponse,
  nothing,
  type Spec,
  submitting,
  unavailable,
} from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import type { Agents } from '../../server/dispatcher/agents.ts';
import { searchComposeData } from '../../server/dispatcher/compose-data.ts';
import type { View } from '../../server/state/view.ts';
import { spareBytesOn } from './control/space.ts';
import type { VolumeStates } from './control/states.ts';
import { operationBegun } from './operation-routes.ts';

export const conversionSpec = {
  survey: action('Node', 'survey', {
    access: 'admin',
    tag: 'volumes',
    summary: 'Inspect directories and engine volumes of a node',
    description: 'It changes nothing. A large directory is measured in the background, for a later request.',
    headers: [],
    body: { schema: 'SurveyBody', required: true },
    responses: { 200: jsonResponse('Survey', 'what the node has') },
    errors: ['NOT_FOUND', 'INVALID', 'CONFLICT', ...unavailable],
  }),
  findComposeData: {
    method: 'post',
    path: '/api/apps/{name}/compose-data',
    access: 'developer',
    linked: true,
    tag: 'volumes',
    summary: 'Find data of a Compose project that an app would start without',
    description:
      'It searches the engines of the nodes that are up, and changes nothing. The app need not exist yet.',
    body: { schema: 'ComposeDataBody', required: true },
    responses: { 200: jsonResponse('ComposeDataList', 'what the nodes have') },
    errors: ['INVALID', ...unavailable],
  },
  convert: {
    method: 'post',
    path: '/api/apps/{name}/convert',
    access: 'admin',
    tag: 'volumes',
    summary: "Turn an app's directories and engine volumes into volumes",
    description:
      'Copies the data while the app runs, stops it, copies the rest, and starts it on the volumes. After a failure it runs on the originals, and the next request continues the copy. The app need not exist yet.',
    headers: [idempotencyKey],
    query: [flagParameter('dryRun', 'only check whether it would begin')],
    body: { schema: 'ConvertBody', required: true },
    responses: { 202: operationBegun },
    errors: ['INVALID', ...submitting],
  },
  showPaths: {
    method: 'post',
    path: '/api/apps/{name}/paths',
    access: 'admin',
    tag: 'volumes',
    summary: "Choose what an app's converted paths show",
    description: 'Their nodes follow in the background. The app need not exist.',
    headers: [idempotencyKey],
    body: { schema: 'ShowPathsBody', required: true },
    responses: { 204: nothing('the cluster has recorded it') },
    errors: ['INVALID', ...submitting],
  },
} as const satisfies Spec;

export interface ConversionParts {
  readonly agents: Pick<Agents, 'call'>;
  readonly states: VolumeStates;
  readonly spareBytesOf: (node: string) => number | undefined;
}

const formersIn = (view: View): Former[] =>
  [...view.table('volume').values()].flatMap(({ metadata, status: { original } }) => {
    if (original?.source.kind !== 'path') return [];
    const { node, readAt, marks } = original;
    return { volume: metadata.name, node, path: original.source.path, readAt, marks };
  });

export const conversionRoutes = ({ agents, states, spareBytesOf }: ConversionParts): readonly Handler[] => [
  handle(conversionSpec.survey, async ({ reply, params: { name }, view, readBody, isLeader, forward }) => {
    if (!isLeader()) return forward();
    const body = await readBody();
    const node = findObject(view, 'Node', name);
    if (node.status.state === 'down')
      throw new OrionError('CONFLICT', `${name} is down: see \`orion describe node ${name}\`.`);
    const found = await agents.call(name, surveyOriginals, {
      ...body,
      ...(body.recognise && { formers: formersIn(view) }),
    });
    // An agent reconnects after each election.
    if (found === undefined) throw new OrionError('BUSY', `The agent of ${name} has not responded.`);
    const { findings, isMeasuring, spareBytes, leftovers, recognised, engineAddresses, firewalls } = found;
    const otherNodes = workersOf(view.nodes.values()).flatMap(({ metadata }) =>
      metadata.name === name ? [] : metadata.name,
    );
    const others = otherNodes.flatMap((other) => spareBytesOf(other) ?? []);
    const holder = others.length > 0 && { holderBytes: Math.max(...others) };
    const disks = states.current.get(name)?.space?.map(({ disk, spareBytes: own }) => {
      const spare = otherNodes.flatMap((other) => spareBytesOn(disk, other, states) ?? []);
      return { disk, spareBytes: own, holderBytes: spare.length > 0 ? Math.max(...spare) : undefined };
    });
    return sendJson(reply, 200, {
      findings,
      isMeasuring,
      spareBytes,
      ...holder,
      disks,
      realPaths: found.realPaths,
      leftovers,
      recognised,
      engineAddresses,
      firewalls,
    });
  }),

  handle(conversionSpec.findComposeData, async ({ reply, params, view, readBody, isLeader, forward }) => {
    if (!isLeader()) return forward();
    const { volumes } = await readBody();
    return sendJson(reply, 200, { items: await searchComposeData({ view, agents }, params.name, volumes) });
  }),

  handle(
    conversionSpec.convert,
    async ({ context, request, reply, params: { name }, readQuery, readBody, commit }) => {
      if (!nameSchema.safeParse(name).success)
        throw new OrionError('INVALID', `"${name}" cannot be the name of an app: see \`orion get apps\`.`);
      const { node, volumes, protects } = await readBody();
      const id = originOf(request).operation;
      const command = {
        kind: 'volume.convert',
        id,
        app: name,
        to: node,
        volumes,
        ...(protects && { protects }),
      } as const;
      if (flag(readQuery(), 'dryRun')) accepted((await context.controlPlane.dryRun(command)).result);
      else await commit(command);
      return sendJson(reply, 202, { id });
    },
  ),

  handle(conversionSpec.showPaths, async ({ reply, params: { name }, view, readBody, commit }) => {
    const body = await readBody();
    if (view.level < 6)
      throw new OrionError('CONFLICT', 'Not all peers run release 0.6.0 yet: see `orion cluster status`.');
    await commit({ kind: 'volume.showPaths', app: name, ...body });
    return reply.code(204).send();
  }),
];
