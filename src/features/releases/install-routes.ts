// What a machine downloads before it has orion or any credentials: the install script, and a release.
//
// I1. Only archives of releases are served, by the name of the release.
// I2. Few downloads run at once, so anonymous clients leave agents most slots, and their share of the bandwidth.

import { OrionError } from '../../lib/errors.ts';
import { version } from '../../model/version.ts';
import { buildOf } from '../../platform/build.ts';
import { clientAddressOf } from '../../server/api/client-address.ts';
import { handle, type Handler } from '../../server/api/handle.ts';
import type { Spec } from '../../server/api/spec/route.ts';
import type { Ports } from '../../server/ports.ts';
import { sendArchive } from '../archives/send.ts';
import { installScript } from './install-script.ts';
import { releaseLimits } from './limits.ts';

const script = { type: 'text/plain', schema: { type: 'string' } } as const;
const tarball = { type: 'application/gzip', schema: { type: 'string', format: 'binary' } } as const;

export const installSpec = {
  script: {
    method: 'get',
    path: '/api/install',
    access: 'public',
    tag: 'releases',
    summary: 'Get the script that installs the build of this peer',
    description: 'The line of `orion cluster invite --install` verifies its digest, and runs it.',
    responses: { 200: { description: 'a shell script', content: script } },
    errors: [],
  },
  download: {
    method: 'get',
    path: '/api/install/{name}',
    access: 'public',
    tag: 'releases',
    summary: 'Download a release',
    responses: { 200: { description: 'the tar.gz file', content: tarball } },
    errors: ['NOT_FOUND'],
  },
} as const satisfies Spec;

export function installRoutes(ports: () => Pick<Ports, 'archives'>): readonly Handler[] {
  /** The client address of each download. */
  const downloads: string[] = [];
  return [
    handle(installSpec.script, async ({ reply, view }) => {
      const text = installScript(buildOf(version), [...view.table('release').values()]);
      return reply.header('content-type', `${script.type}; charset=utf-8`).send(text);
    }),

    handle(installSpec.download, async (call) => {
      const { request, reply, params, view } = call;
      const release = view.table('release').get(params.name); // I1
      if (release === undefined) throw new OrionError('NOT_FOUND', 'There is no such release.');
      const { socket } = request.raw;
      const client = clientAddressOf(socket);
      const isFull =
        downloads.length >= releaseLimits.downloadsMax ||
        downloads.filter((other) => other === client).length >= releaseLimits.downloadsPerClientMax;
      // I2
      if (isFull || socket.destroyed)
        throw new OrionError('BUSY', 'this peer is sending too many releases; retry later');
      // The slot belongs to the connection, because a pipelined response that never starts reports no end.
      downloads.push(client);
      socket.once('close', () => downloads.splice(downloads.indexOf(client), 1));
      reply.headers({ 'content-type': tarball.type, connection: 'close' });
      return sendArchive(call, ports().archives, release.spec.digest, 0);
    }),
  ];
}
