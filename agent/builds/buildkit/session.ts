// The services that BuildKit calls during a build, for its files, secrets and credentials (session/ in moby/buildkit).

import { hash128, randomId } from '../../../src/lib/hash.ts';
import { EngineError } from '../../../src/platform/engine/engine.ts';
import { isPullable } from '../../../src/platform/engine/image-references.ts';
import { GrpcError, type GrpcMethod, grpcStatus, serveGrpc, unary } from '../../../src/platform/grpc/grpc.ts';
import { encode, textIn } from '../../../src/platform/grpc/protobuf.ts';
import { explainPull } from '../../runtimes/containers/pull-failure.ts';
import { addedFile } from '../context.ts';
import type { EngineBuild } from '../engine-build.ts';
import { sendFiles } from './file-sync.ts';

const copyFiles = '/moby.filesync.v1.FileSync/DiffCopy';
const serving = 1;

/** Serves them until this process exits. Returns the id of the session. */
export async function openSession(build: EngineBuild): Promise<string> {
  const { engine, context, file, recipe, cacheScope } = build;
  const directories = new Map([
    ['context', await context.files(file)],
    // Without an ignore file here, BuildKit would fetch the context a second time to look for one.
    ['dockerfile', [addedFile('Dockerfile', recipe.text), addedFile('Dockerfile.dockerignore', '\n')]],
  ]);
  const methods = new Map<string, GrpcMethod>([
    ['/grpc.health.v1.Health/Check', unary(() => encode({ 1: serving }))],
    ['/moby.buildkit.secrets.v1.Secrets/GetSecret', unary((request) => secretOf(textIn(request, 1), build))],
    ['/moby.filesync.v1.Auth/Credentials', unary((request) => credentialsFor(textIn(request, 1), build))],
    [
      copyFiles,
      (requests, headers) => sendFiles(directories.get(String(headers['dir-name'])) ?? [], requests),
    ],
  ]);
  const id = randomId();
  const headers = {
    upgrade: 'h2c',
    'x-docker-expose-session-uuid': id,
    'x-docker-expose-session-sharedkey': hash128(cacheScope), // BuildKit keeps one copy of the context for each key.
    'x-docker-expose-session-grpc-method': copyFiles, // It calls the others without looking them up.
  };
  serveGrpc(await engine.upgrade({ path: '/session', headers }), methods);
  return id;
}

function secretOf(id: string, { secrets }: EngineBuild): Buffer {
  if (!secrets.has(id)) throw new GrpcError(grpcStatus.notFound, `secret ${id} not found`);
  return encode({ 1: secrets.get(id) });
}

/**
 * BuildKit itself fetches images of other platforms, and the layers that containerd has left out of a pull. It asks for credentials for
 * public images, too. They name no registry, so only one that fails to serve a base image without them gets them.
 */
async function credentialsFor(host: string, { engine, bases, login }: EngineBuild): Promise<Buffer> {
  if (login === undefined) return encode({});
  const registry = host === 'registry-1.docker.io' ? 'docker.io' : host;
  for (const reference of bases.map(({ name, foreign }) => foreign?.reference ?? name)) {
    if (!reference.startsWith(`${registry}/`) || !isPullable(reference)) continue;
    try {
      await engine.perform({ path: `/distribution/${reference}/json` });
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      if (explainPull(error, reference, undefined).isTransient === true) continue;
      const { username, password } = login();
      return encode({ 1: username, 2: password });
    }
  }
  return encode({});
}
