// A real registry in the machines' network, with TLS. An image is published by writing to its storage, which links to the cached layers.

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { until } from '../../e2e/until.ts';
import { programs } from '../../machines/engines.ts';
import { control, hostAddress, run, share, spawnInNetwork } from '../../machines/machine.ts';
import { defaultPath, type Image } from './image.ts';
import { buildLayers, type BuiltLayer, entrypointPath } from './layers.ts';

export const registryAddress = `${hostAddress}:5000`;

/** Makes a machine's Docker, and its agent, trust the registry. */
export const trustRegistry = `install -D /share/images/registry.crt /etc/docker/certs.d/${registryAddress}/ca.crt`;

const home = join(share, 'images');
const storage = join(home, 'docker/registry/v2');

export async function startRegistry(): Promise<void> {
  const [certificate, key] = [join(home, 'registry.crt'), join(home, 'registry.key')];
  fs.mkdirSync(home, { recursive: true });
  const request = `req -x509 -newkey rsa:2048 -nodes -subj /CN=registry -addext subjectAltName=IP:${hostAddress}`;
  await run('openssl', [...request.split(' '), '-out', certificate, '-keyout', key]);
  const config = {
    version: '0.1',
    storage: { filesystem: { rootdirectory: home } },
    http: { addr: registryAddress, tls: { certificate, key } },
  };
  fs.writeFileSync(join(home, 'config.yml'), JSON.stringify(config));
  const child = spawnInNetwork(
    join(programs, 'registry/usr/bin/docker-registry'),
    'serve',
    join(home, 'config.yml'),
  );
  child.stdout.resume();
  child.stderr.resume();
  const url = `https://${registryAddress}/v2/`;
  await until(
    'the registry responds',
    () => control('lan', 'curl', '-fsS', '--noproxy', '*', '--cacert', certificate, url),
    30_000,
  );
}

/** Builds `image` unless it is cached, and serves it under its name. */
export const publish = async (image: Image): Promise<void> =>
  publishLayers(image.name, await buildLayers(image), configOf(image));

/** `settings`: the `config` of the image's configuration. */
export function publishLayers(reference: string, built: readonly BuiltLayer[], settings: object): void {
  const [name = '', tag = ''] = reference.split(':');
  const link = (path: string, digest: string): void =>
    fs.writeFileSync(place('repositories', name, path, 'link'), digest);
  const layers = built.map(({ file, digest }) => {
    if (!fs.existsSync(blobPath(digest))) fs.symlinkSync(file, blobPath(digest));
    return describe('layer.v1.tar', digest);
  });
  const config = store('config.v1+json', {
    os: 'linux',
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    config: settings,
    rootfs: { type: 'layers', diff_ids: layers.map(({ digest }) => digest) },
  });
  const mediaType = 'application/vnd.oci.image.manifest.v1+json';
  const manifest = store('manifest.v1+json', { schemaVersion: 2, mediaType, config, layers });
  for (const { digest } of [config, ...layers]) link(`_layers/${digest.replace(':', '/')}`, digest);
  link(`_manifests/revisions/${manifest.digest.replace(':', '/')}`, manifest.digest);
  link(`_manifests/tags/${tag}/current`, manifest.digest);
}

function configOf(image: Image): object {
  const setOf = (keys: readonly string[] = []): object => Object.fromEntries(keys.map((key) => [key, {}]));
  return {
    Entrypoint: [entrypointPath],
    Cmd: image.command,
    Env: Object.entries({ PATH: defaultPath, ...image.env }).map((pair) => pair.join('=')),
    Volumes: setOf(image.volumes),
    ExposedPorts: setOf(image.ports),
    WorkingDir: image.workingDirectory,
    StopSignal: image.stopSignal,
    Healthcheck: image.healthcheck === undefined ? undefined : { Test: ['CMD-SHELL', image.healthcheck] },
  };
}

function store(type: string, value: object): ReturnType<typeof describe> {
  const text = JSON.stringify(value);
  const digest = createHash('sha256').update(text).digest('hex');
  fs.writeFileSync(blobPath(digest), text);
  return describe(type, digest);
}

const describe = (type: string, digest: string) => ({
  mediaType: `application/vnd.oci.image.${type}`,
  digest: `sha256:${digest}`,
  size: fs.statSync(blobPath(digest)).size,
});

const blobPath = (digest: string): string => place('blobs/sha256', digest.slice(0, 2), digest, 'data');

/** A path in the storage, whose directory exists. */
function place(...parts: readonly string[]): string {
  const path = join(storage, ...parts);
  fs.mkdirSync(dirname(path), { recursive: true });
  return path;
}
