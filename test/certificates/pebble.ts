// Debian's pebble: an authority for tests, which asks ports of this machine for its challenges. Every name leads to 127.0.0.1, unless a
// name server is given.

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { issueHere } from '../../src/platform/pki/certificate.ts';
import type { Authority } from '../../src/platform/pki/issuing.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';

export interface PebbleOptions {
  /** Where it asks for answers. */
  readonly ports: { readonly http: number; readonly tls: number };
  /** Three free ports for itself. */
  readonly own: readonly [directory: number, management: number, dns: number];
  /** `host:port`. */
  readonly dns?: string;
}

export const hasPebble = ((): boolean => {
  try {
    execFileSync('sh', ['-c', 'command -v pebble pebble-challtestsrv'], { stdio: 'pipe' });
    return true;
  } catch {
    return false;
  }
})();

export class Pebble {
  readonly directory: string;
  /** PEM: signed the certificate of the directory. */
  readonly ca: string;
  readonly #children: readonly ChildProcess[];
  readonly #management: string;

  private constructor(
    { own }: PebbleOptions,
    { ca, children }: { readonly ca: string; readonly children: readonly ChildProcess[] },
  ) {
    this.directory = `https://localhost:${own[0]}/dir`;
    this.#management = `https://localhost:${own[1]}`;
    this.ca = ca;
    this.#children = children;
  }

  static async start(options: PebbleOptions): Promise<Pebble> {
    const [directory, management, dns] = options.own;
    const folder = mkdtempSync(join(tmpdir(), 'orion-pebble-'));
    const { authority, certificate, privateKey } = await serverCertificate();
    writeFileSync(join(folder, 'cert.pem'), certificate);
    writeFileSync(join(folder, 'key.pem'), privateKey);
    const config = {
      pebble: {
        listenAddress: `127.0.0.1:${directory}`,
        managementListenAddress: `127.0.0.1:${management}`,
        certificate: join(folder, 'cert.pem'),
        privateKey: join(folder, 'key.pem'),
        httpPort: options.ports.http,
        tlsPort: options.ports.tls,
        ocspResponderURL: '',
        externalAccountBindingRequired: false,
      },
    };
    writeFileSync(join(folder, 'config.json'), JSON.stringify(config));
    const address = options.dns ?? `127.0.0.1:${dns}`;
    const off = ['-http01', '', '-https01', '', '-tlsalpn01', ''];
    const names = [
      '-dns01',
      address,
      '-management',
      '127.0.0.1:0',
      '-defaultIPv4',
      '127.0.0.1',
      '-defaultIPv6',
      '',
      ...off,
    ];
    const env = { ...process.env, PEBBLE_VA_NOSLEEP: '1', PEBBLE_WFE_NONCEREJECT: '20' };
    const pebble = ['-strict', '-config', join(folder, 'config.json'), '-dnsserver', address];
    const children = [
      ...(options.dns === undefined ? [spawn('pebble-challtestsrv', names, { stdio: 'ignore' })] : []),
      spawn('pebble', pebble, { stdio: 'ignore', env }),
    ];
    const started = new Pebble(options, { ca: authority.certificate, children });
    await started.#untilItAnswers();
    return started;
  }

  /** PEM: signs the certificates that it issues. */
  root(): Promise<string> {
    return this.#get(`${this.#management}/roots/0`);
  }

  stop(): void {
    for (const child of this.#children) child.kill();
  }

  async #untilItAnswers(): Promise<void> {
    for (;;) {
      try {
        await this.#get(this.directory);
        return;
      } catch (error) {
        const ended = this.#children.find(({ exitCode }) => exitCode !== null);
        if (ended !== undefined) throw new Error(`${ended.spawnfile} ended`, { cause: error });
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }
  }

  #get(url: string): Promise<string> {
    return new Promise((resolve, reject) => {
      request(url, { ca: this.ca }, (response) => resolve(text(response)))
        .on('error', reject)
        .end();
    });
  }
}

/** For `localhost`. */
export async function serverCertificate(): Promise<{
  readonly authority: Authority;
  readonly certificate: string;
  readonly privateKey: string;
}> {
  const [root, own] = [newKeyPair(), newKeyPair()];
  const validity = { fromMs: Date.now() - 60_000, toMs: Date.now() + 86_400_000 };
  const certificate = await issueHere({
    kind: 'authority',
    commonName: 'localhost',
    permitted: { names: ['localhost'], addresses: ['127.0.0.0/8', '::1/128'] },
    ...validity,
    publicKey: root.publicKey,
    signingKey: root.privateKey,
  });
  const leaf = await issueHere({
    kind: 'leaf',
    commonName: 'localhost',
    names: ['localhost'],
    addresses: [],
    isForBrowsers: true,
    ...validity,
    publicKey: own.publicKey,
    signingKey: root.privateKey,
    issuer: certificate,
  });
  return {
    authority: { certificate, privateKey: root.privateKey },
    certificate: leaf,
    privateKey: own.privateKey,
  };
}
