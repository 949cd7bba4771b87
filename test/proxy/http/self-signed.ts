// Certificates for tests, signed by their own keys.

import { execFileSync } from 'node:child_process';

export interface SelfSigned {
  readonly chain: string;
  readonly privateKey: string;
}

export function selfSigned(...hosts: readonly string[]): SelfSigned {
  const names = hosts.map((host) => `DNS:${host}`).join(',');
  const args = [
    'req',
    '-x509',
    '-newkey',
    'ec',
    '-pkeyopt',
    'ec_paramgen_curve:P-256',
    '-nodes',
    '-days',
    '2',
  ];
  const pem = execFileSync(
    'openssl',
    [...args, '-subj', `/CN=${hosts[0]}`, '-addext', `subjectAltName=${names}`, '-keyout', '-', '-out', '-'],
    { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] },
  );
  const at = pem.indexOf('-----BEGIN CERTIFICATE-----');
  return { privateKey: pem.slice(0, at), chain: pem.slice(at) };
}
