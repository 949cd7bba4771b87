// Starts the proxy of a build as its agent would, with one replica behind it.

import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join, resolve } from 'node:path';
import type * as ProxyProcess from '../agent/network/proxy-process.ts';
import { certificateSecret } from '../src/model/security/own-secrets.ts';
import { helperPrograms } from '../src/platform/helper-programs.ts';
import { soleSocketOf } from '../src/platform/net/sole-socket.ts';
import { newBoxKeys } from '../src/platform/pki/key-pairs.ts';
import { sealSecretFor } from '../src/platform/pki/secrets.ts';
import { findProxies } from '../src/platform/process/proxy-processes.ts';
import { linkVersionOf, type ToProxy } from '../src/protocol/agent/proxy-link.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { until } from '../test/e2e/until.ts';

export interface ProxyTargetOptions {
  readonly http: number;
  readonly https: number;
  readonly replica: number;
  /** Both PEM. */
  readonly chain: string;
  readonly privateKey: string;
}

/** Resolves with its pid. It ends when `directory` is removed. */
export async function startOrionProxy(
  build: string,
  directory: string,
  options: ProxyTargetOptions,
): Promise<number> {
  const { spawnProxy } = (await import(
    resolve(build, 'dist/agent/network/proxy-process.js')
  )) as typeof ProxyProcess;
  const program = resolve(build, 'dist', helperPrograms.proxy);
  const path = join(directory, `${randomBytes(6).toString('hex')}-0`);
  spawnProxy({ program, user: undefined }, path);
  const link = connect(await until('the proxy listens', () => soleSocketOf(path)));
  const [dns = 0, relayPort = 0] = await freePorts(2);
  const { http, https, replica, chain, privateKey } = options;
  const box = newBoxKeys();
  const secret = certificateSecret('all');
  const { version, data, key } = sealSecretFor(
    { generation: 1, publicKey: box.publicKey },
    secret,
    Buffer.from(privateKey),
  );
  const greeting: readonly ToProxy[] = [
    {
      type: 'attach',
      node: 'node',
      clusterId: '',
      directory,
      isExposed: false,
      ports: { http, https, dns },
      version: linkVersionOf(buildIdOf(build)),
      program,
      isolated: { relayPort, credentials: { certificates: [chain], privateKey, authorities: [chain], box } },
    },
    { type: 'secrets', secrets: { [secret]: { version, data, key } } },
    {
      type: 'rows',
      version: { epoch: 0, term: 0, version: 0 },
      complete: true,
      rows: {
        'service/web': {
          ports: [{ name: 'http', protocol: 'tcp', port: replica }],
          replicas: [{ id: 'web-0-1', index: 0, revision: 1, node: 'node', ports: { http: replica } }],
        },
        'route/plain': { path: '/', service: 'web', tls: 'off' },
        'certificate/all': { hosts: ['localhost'], chain },
      },
    },
  ];
  for (const message of greeting) link.write(`${JSON.stringify(message)}\n`);
  link.resume().unref();
  return until('the proxy is found', () => findProxies().find((one) => one.path === path)?.pid);
}

function buildIdOf(build: string): string {
  const { version } = JSON.parse(readFileSync(resolve(build, 'package.json'), 'utf8')) as { version: string };
  return `${version}+${readFileSync(resolve(build, 'dist/src/build-stamp'), 'utf8')}`;
}
