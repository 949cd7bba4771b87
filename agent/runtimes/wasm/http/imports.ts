// The WASI interfaces of an instance in the built-in host: its variables, mounts and allowed hosts, and no sockets.

import type { Descriptor } from '@bytecodealliance/preview2-shim/interfaces/wasi-filesystem-types';
import type * as Http from '@bytecodealliance/preview2-shim/interfaces/wasi-http-types';
import { writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import type { Mount } from '../../../../src/model/services/container-schema.ts';
import { isAllowed } from './allowed-hosts.ts';
import { type HostOptions, log } from './host.ts';
import { send, shim, WASIShim } from './shim.ts';

/** The bindings return `payload` to the component as the error of the call. */
function refuse(payload: unknown): never {
  throw Object.assign(new Error('refused'), { payload });
}

function exit(): never {
  throw new Error('the component called exit');
}

function open({ source, readOnly }: Omit<Mount, 'target'>, path = '.'): Descriptor {
  const parent = shim.filesystem._createPreopenDescriptor(source, {
    // Makes the shim require the flag `mutateDirectory` for every change, which the result lacks.
    enableMutateDirectory: readOnly === true,
    performance: { mainThreadFilesystem: true },
  });
  return parent.openAt({}, path, {}, { read: true });
}

const outputChunkBytes = 65_536n;

/** Writes at once. The shim's own streams buffer, and lose the last output of an instance that is stopped. */
function outputTo(descriptor: number): object {
  const write = (bytes: Uint8Array): void => writeFileSync(descriptor, bytes);
  return Object.assign(Reflect.construct(shim.io.streams.OutputStream, []) as object, {
    checkWrite: () => outputChunkBytes,
    write,
    blockingWriteAndFlush: write,
    flush: () => undefined,
    blockingFlush: () => undefined,
    subscribe: () => shim.clocks.monotonicClock.subscribeDuration(0n),
  });
}

export function createImports({ file, mounts, allowHosts }: HostOptions): object {
  const sandbox = { preopens: {}, args: [basename(file)], enableNetwork: false };
  return {
    ...new WASIShim({ sandbox }).getImportObject(),
    'wasi:cli/exit': { exit, exitWithCode: exit },
    'wasi:cli/stdin': { getStdin: () => open({ source: '/dev' }, 'null').readViaStream(0n) },
    'wasi:cli/stdout': { getStdout: () => outputTo(1) },
    'wasi:cli/stderr': { getStderr: () => outputTo(2) },
    'wasi:filesystem/preopens': { getDirectories: () => mounts.map((mount) => [open(mount), mount.target]) },
    'wasi:sockets/tcp-create-socket': { createTcpSocket: () => refuse('access-denied') },
    'wasi:sockets/udp-create-socket': { createUdpSocket: () => refuse('access-denied') },
    'wasi:http/outgoing-handler': {
      handle(request: Http.OutgoingRequest, options?: Http.RequestOptions): Http.FutureIncomingResponse {
        const url = URL.parse(`${request.scheme()?.tag ?? 'https'}://${request.authority() ?? ''}`);
        if (url === null || url.protocol === 'other:') refuse({ tag: 'HTTP-request-URI-invalid' });
        if (!isAllowed(url, allowHosts, process.env)) {
          log(`denied a request to ${url.host}: it is not in wasm.allowHosts`);
          refuse({ tag: 'HTTP-request-denied' });
        }
        request.setAuthority(url.host); // Exactly the host that was checked.
        return send(request, options);
      },
    },
  };
}
