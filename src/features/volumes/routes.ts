// The routes of volumes: those that move, verify, export and delete one, and the list of all.

import type { WebSocket } from 'ws';
import { OrionError } from '../../lib/errors.ts';
import { noticeEnd } from '../../platform/tunnels/joining.ts';
import { callerOf } from '../../server/api/callers.ts';
import { sendJson } from '../../server/api/context.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import { flag, queryOf } from '../../server/api/request.ts';
import { findObject } from '../../server/api/resources/reading.ts';
import { handleTunnel } from '../../server/api/resources/tunnels.ts';
import { handleDeletion } from '../../server/api/resources/writing.ts';
import { action, deletion } from '../../server/api/spec/object-writes.ts';
import type { Spec } from '../../server/api/spec/route.ts';
import { originOf } from '../../server/api/submit.ts';
import type { Tunnels } from '../../server/dispatcher/tunnels.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { assertStaysUnprotected } from './access.ts';
import { appVolumeRoutes } from './app-routes.ts';
import { appVolumeSpec } from './app-spec.ts';
import { isDiscarding } from './control/copies.ts';
import { groupIn } from './control/groups.ts';
import { type ConversionParts, conversionRoutes, conversionSpec } from './conversion-routes.ts';
import { holderForExport } from './export-source.ts';
import { failoverRoutes, failoverSpec } from './failover-routes.ts';
import { fileRoutes } from './file-routes.ts';
import { fileSpec } from './file-spec.ts';
import type { FileParts } from './file-streams.ts';
import { type HistoryParts, historyRoutes } from './history-routes.ts';
import { historySpec } from './history-spec.ts';
import { volumeLimits } from './limits.ts';
import { beginOperation, operationBegun } from './operation-routes.ts';

export const volumeSpec = {
  move: action('Volume', 'move', {
    linked: true,
    summary: 'Move a volume and its users to another node',
    description:
      'Copies the data while its users run, stops them, copies the rest, and starts them on the new node. Volumes that a service or an app ties to it move too. After a failure they run where they were.',
    body: { schema: 'MoveVolumeBody', required: true },
    responses: { 202: operationBegun },
  }),
  verify: action('Volume', 'verify', {
    linked: true,
    summary: 'Read the files of a volume and of each copy, and compare them with their checksums',
    description:
      'Its services keep running. The result has an error that names the damaged files, if there are any. Damaged copies are repaired. Volumes that a service or an app ties to it are verified too.',
    responses: { 202: operationBegun },
  }),
  ...historySpec,
  ...fileSpec,
  ...failoverSpec,
  ...conversionSpec,
  ...appVolumeSpec,
  delete: deletion('Volume', {
    linked: true,
    summary: 'Delete a volume and its data',
    description:
      'Refused while a service or job mounts it. Each agent removes its data and copies as soon as it is connected.',
  }),
} as const satisfies Spec;

interface VolumeParts extends FileParts, ConversionParts, Pick<FeatureHost, 'onEvent'> {
  readonly agents: HistoryParts['agents'] & ConversionParts['agents'];
  readonly tunnels: Pick<Tunnels, 'assertReachable' | 'attach' | 'openStream'>;
}

export const volumeRoutes = ({ tunnels, onEvent, ...parts }: VolumeParts): readonly Handler[] => [
  handleDeletion(volumeSpec.delete, 'volume.delete'),

  handle(volumeSpec.move, async (call) => {
    const { request, reply, view } = call;
    const { name } = call.params;
    const { to, copyFrom } = await call.readBody();
    if (copyFrom === undefined)
      return sendJson(reply, 202, { id: await beginOperation(call, { operation: 'move', name, to }) });
    if (!call.isLeader()) return call.forward();
    if (isDiscarding(groupIn(view, findObject(view, 'Volume', name)), to, parts.states))
      throw new OrionError('CONFLICT', `${to} is removing an earlier copy of "${name}": try again later.`);
    const id = originOf(request).operation;
    await call.commit({ kind: 'volume.moveCopy', name, id, from: copyFrom, to });
    return sendJson(reply, 202, { id });
  }),

  handle(volumeSpec.verify, async ({ request, reply, params, readFields, commit }) => {
    await readFields();
    const id = originOf(request).operation;
    await commit({ kind: 'volume.verify', name: params.name, id });
    return sendJson(reply, 202, { id });
  }),

  ...handleTunnel(volumeSpec.export, (context, request, name) => {
    const { unredactedView: view, controlPlane } = context;
    const withExcluded = flag(queryOf(request, ['withExcluded']), 'withExcluded');
    const volume = findObject(view, 'Volume', name);
    assertStaysUnprotected(context, request, request.socket, volume);
    const { uid } = volume.metadata;
    const { phase, node = '' } = volume.status;
    if (phase !== 'ready') throw new OrionError('CONFLICT', `The volume "${name}" has no data yet.`);
    if (view.nodes.get(node)?.status.state !== 'ready') {
      const hint = `restore an entry of \`orion volume history ${name}\` with --as, and export that`;
      throw new OrionError('CONFLICT', `The node ${node} of the volume "${name}" is down: ${hint}.`);
    }
    tunnels.assertReachable(node);
    const serve = async (client: WebSocket): Promise<void> => {
      noticeEnd(client);
      const isOpen = (): boolean => client.readyState === client.OPEN;
      const holder = withExcluded
        ? undefined
        : await holderForExport(name, {
            view,
            states: parts.states,
            propose: (command) => controlPlane.propose(command, undefined),
            wait: () =>
              new Promise((resolve) => {
                parts.clock.after(volumeLimits.exportPollMs, () =>
                  resolve(isOpen() && controlPlane.controlTerm() !== undefined),
                );
              }),
          });
      if (!isOpen()) return;
      const source = holder ?? view.table('volume').get(name)?.status.node ?? node;
      const message = `${callerOf(request).name} began an export from node ${source}`;
      const regarding = { kind: 'Volume', name, uid } as const;
      onEvent({ regarding, type: 'Normal', reason: 'VolumeExported', message, source: 'peer' });
      tunnels.attach(client, source, (id) => ({
        type: 'volumes.export',
        id,
        volume: { name, uid },
        ...(withExcluded && { withExcluded }),
      }));
    };
    return (client) => void serve(client);
  }),

  ...historyRoutes(parts),
  ...fileRoutes({ ...parts, tunnels }, onEvent),
  ...conversionRoutes(parts),
  ...appVolumeRoutes(parts),
  ...failoverRoutes(parts.states),
];
