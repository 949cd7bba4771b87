// The reference registry of the OCI distribution specification, on loopback, with images that the tests assemble.

import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { projectRoot } from '../e2e/program.ts';

const programs = process.env['ORION_TEST_PROGRAMS'] ?? join(projectRoot, '.orion/runtimes');
const program = join(programs, 'registry/usr/bin/docker-registry');

export const hasRegistry = fs.existsSync(program);

/** The only user of a private registry, and its line for htpasswd. */
export const registryLogin = 'ada:the-registry-password';
const htpasswd = 'ada:$2b$04$sJJTGwkggdUsZEt7y7QwbOL2Z.tGAuYe2F5NOEdOOimXnmizVClA2';
const authorization = `Basic ${btoa(registryLogin)}`;

const types = {
  layer: 'application/vnd.oci.image.layer.v1.tar',
  config: 'application/vnd.oci.image.config.v1+json',
  manifest: 'application/vnd.oci.image.manifest.v1+json',
  index: 'application/vnd.oci.image.index.v1+json',
};

const describe = (mediaType: string, data: Buffer) => ({
  mediaType,
  size: data.length,
  digest: `sha256:${createHash('sha256').update(data).digest('hex')}`,
});

export class RealRegistry {
  /** `127.0.0.1:PORT`. */
  readonly address: string;
  /** `METHOD PATH` of each request that orion itself has sent. */
  readonly requests: readonly string[];
  readonly close: () => void;

  private constructor(address: string, requests: readonly string[], close: () => void) {
    this.address = address;
    this.requests = requests;
    this.close = close;
  }

  static async start(
    directory: string,
    { isPrivate = false, prefix = [] as readonly string[] } = {},
  ): Promise<RealRegistry> {
    fs.writeFileSync(`${directory}.htpasswd`, htpasswd);
    const config = {
      version: '0.1',
      storage: { filesystem: { rootdirectory: directory } },
      http: { addr: '127.0.0.1:0' },
      ...(isPrivate && { auth: { htpasswd: { realm: 'tests', path: `${directory}.htpasswd` } } }),
    };
    fs.writeFileSync(`${directory}.yml`, JSON.stringify(config));
    const [file, ...args] = [...prefix, program, 'serve', `${directory}.yml`];
    const child = spawn(file, args);
    const requests: string[] = [];
    createInterface(child.stdout).on('line', (line) =>
      requests.push(...(/"(\w+ \S+).*"orion"$/.exec(line)?.slice(1) ?? [])),
    );
    const address = await new Promise<string>((resolve, reject) => {
      child.on('exit', () => reject(new Error('the registry did not start')));
      createInterface(child.stderr).on('line', (line) =>
        /listening on ([\d.:]+)/.exec(line)?.slice(1).map(resolve),
      );
    });
    return new RealRegistry(address, requests, () => child.kill());
  }

  /** Pushes an index with images for amd64 and arm64, and returns its digest. `layers`: tar files. Without `created`, they have no date. */
  async push(
    name: string,
    tag: string,
    layers: readonly Buffer[],
    config: object,
    created?: Date,
  ): Promise<string> {
    const base = `http://${this.address}/v2/${name}`;
    const blob = async (type: string, body: Buffer) => {
      const described = describe(type, body);
      if (
        (await fetch(`${base}/blobs/${described.digest}`, { method: 'HEAD', headers: { authorization } })).ok
      )
        return described;
      const { headers } = await fetch(`${base}/blobs/uploads/`, {
        method: 'POST',
        headers: { authorization },
      });
      await put(`${headers.get('location')}&digest=${described.digest}`, 'application/octet-stream', body);
      return described;
    };
    const manifest = async (mediaType: string, fields: object, reference?: string) => {
      const body = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields }));
      const described = describe(mediaType, body);
      await put(`${base}/manifests/${reference ?? described.digest}`, mediaType, body);
      return described;
    };
    const pushed = await Promise.all(layers.map((layer) => blob(types.layer, layer)));
    const rootfs = { type: 'layers', diff_ids: pushed.map(({ digest }) => digest) };
    const manifests = [];
    for (const architecture of ['amd64', 'arm64']) {
      const platform = { os: 'linux', architecture };
      const own = await blob(
        types.config,
        Buffer.from(JSON.stringify({ ...platform, created, config, rootfs })),
      );
      manifests.push({ ...(await manifest(types.manifest, { config: own, layers: pushed })), platform });
    }
    return (await manifest(types.index, { manifests }, tag)).digest;
  }
}

async function put(url: string, type: string, body: Buffer): Promise<void> {
  const response = await fetch(url, {
    method: 'PUT',
    headers: { authorization, 'content-type': type },
    body,
  });
  if (!response.ok) throw new Error(`${url}: ${await response.text()}`);
}
