// One build with Docker's BuildKit, through the gRPC API that `docker build` uses (control.proto and ops.proto in moby/buildkit).
//
// Why not `POST /build?version=2`: it keeps the unmasked output in BuildKit's history, and with containerd's image store it prefers a
// registry's image to the one that the agent has verified.

import type { Duplex } from 'node:stream';
import { createSha256, randomId } from '../../../src/lib/hash.ts';
import { callGrpc, GrpcError } from '../../../src/platform/grpc/grpc.ts';
import { bytesIn, encode, encodeMap, textIn } from '../../../src/platform/grpc/protobuf.ts';
import type { BuildResult, EngineBuild } from '../engine-build.ts';
import type { ForeignImage } from '../recipe.ts';
import { Progress } from './progress.ts';
import { openSession } from './session.ts';

const control = '/moby.buildkit.v1.Control';

/** containerd's store would export the zstd layers of a base as they are, and Node 20 cannot read those. */
const exportOptions = { compression: 'gzip', 'compression-level': '1', 'force-compression': 'true' };

/** Throws if the engine itself fails. The exit of this process cancels the build. */
export async function solve(build: EngineBuild): Promise<BuildResult> {
  const reference = randomId();
  const request = requestOf(build, { reference, session: await openSession(build) });
  const open = (): Promise<Duplex> => build.engine.upgrade({ path: '/grpc', headers: { upgrade: 'h2c' } });
  const [forResult, forStatus] = await Promise.all([open(), open()]);
  const progress = new Progress(build.onOutput);
  const exported = new Map<string, string>();
  const [solved] = await Promise.allSettled([
    callGrpc(forResult, `${control}/Solve`, request, (response) => {
      for (const entry of bytesIn(response, 1)) exported.set(textIn(entry, 1), textIn(entry, 2));
    }),
    callGrpc(forStatus, `${control}/Status`, encode({ 1: reference }), (status) => progress.add(status)),
  ]);
  progress.close();
  if (solved.status === 'rejected') {
    // The status of a failure contains the Dockerfile, so it may be too large to arrive.
    const error = solved.reason instanceof GrpcError ? solved.reason.message : progress.failure;
    if (error === undefined) throw solved.reason;
    await build.engine.perform({ path: '/version' }); // An engine that shuts down fails its steps, too.
    return { error };
  }
  const id = exported.get('containerimage.digest');
  if (id === undefined) throw new Error('the container engine ended the build without an image');
  return { id };
}

function requestOf(
  { recipe, bases, mark, usesCache }: EngineBuild,
  { reference, session }: { readonly reference: string; readonly session: string },
): Buffer {
  const options: Record<string, string> = {
    'image-resolve-mode': 'local',
    ulimit: `locks=${mark}:${mark}`,
    ...(!usesCache && { 'no-cache': '' }),
  };
  for (const [name, value] of Object.entries(recipe.args)) options[`build-arg:${name}`] = value;
  const inputs: Record<string, Buffer> = {};
  for (const { name, foreign } of bases) {
    if (foreign === undefined) continue;
    options[`context:${name}`] = `input:${name}`;
    inputs[name] = filesOf(foreign);
  }
  return encode({
    1: reference,
    3: 'moby', // The exporter that stores the image in the engine.
    4: encodeMap(exportOptions),
    5: session,
    6: 'dockerfile.v0',
    7: encodeMap(options),
    8: encode({}), // The cache options must be present.
    10: encodeMap(inputs),
    11: 1, // An internal build is left out of the history.
  });
}

/** A Definition for the files of an image. Unlike FROM, it ignores the configuration, so no ONBUILD trigger runs (R3 of recipe.ts). */
function filesOf({ reference, platform, pullsAlways }: ForeignImage): Buffer {
  const [os, architecture, variant] = platform.split('/');
  const attributes = encodeMap({ 'image.resolvemode': pullsAlways ? 'pull' : 'local' });
  const source = encode({
    3: encode({ 1: `docker-image://${reference}`, 2: attributes }),
    10: encode({ 1: architecture, 2: os, 3: variant }),
  });
  const digest = `sha256:${createSha256().update(source).digest('hex')}`;
  const result = encode({ 1: encode({ 1: digest }) });
  return encode({ 1: [source, result], 2: encodeMap({ [digest]: encode({}) }) });
}
