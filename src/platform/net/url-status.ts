// Gets the status of a URL from any server that curl can talk to: with the CAs of the system, and in HTTP/2 if it has nothing else.

import './address-attempts.ts';
import { constants } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http2';
import { isIP } from 'node:net';
import * as tls from 'node:tls';
import { addressOfUrl } from '../../lib/address.ts';
import { isErrno } from '../../lib/errors.ts';
import { trustedCertificates } from '../pki/system-cas.ts';
import { checkHeaders, requestStatus } from './http-status.ts';
import { connectFastest, type RaceOptions } from './sockets.ts';

interface StatusOptions extends RaceOptions {
  /** False accepts any certificate, and outdated versions and ciphers of TLS. */
  readonly verify: boolean;
}

/** By `verify`. Parsing the CAs takes too long to repeat for each check. */
const contexts = new Map<boolean, tls.SecureContext>();

/** The connection stays open until `signal` aborts. */
export async function statusOfUrl(url: URL, options: StatusOptions): Promise<number> {
  const request = { host: url.host, path: url.pathname + url.search };
  if (url.protocol === 'http:')
    return requestStatus(await connectFastest(addressOfUrl(url.href), options), request);
  try {
    return await requestStatus(await connectTls(url, 'http/1.1', options), request);
  } catch (error) {
    if (!isErrno(error, 'ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL')) throw error;
    return statusByHttp2(url, request.path, await connectTls(url, 'h2', options));
  }
}

async function connectTls(url: URL, protocol: string, options: StatusOptions): Promise<tls.TLSSocket> {
  const { verify, signal } = options;
  const address = addressOfUrl(url.href);
  const host = address.host.replace(/\.$/, '');
  const secureContext = contexts.get(verify) ?? createContext(verify);
  contexts.set(verify, secureContext);
  const socket = tls.connect({
    socket: await connectFastest(address, options),
    host,
    ...(isIP(host) === 0 && { servername: host }),
    secureContext,
    ALPNProtocols: [protocol],
    rejectUnauthorized: verify,
    // Node compares only host names with the common name, but devices also have their address there.
    checkServerIdentity: (name, certificate) =>
      certificate.subjectaltname === undefined && certificate.subject?.CN === name
        ? undefined
        : tls.checkServerIdentity(name, certificate),
  });
  socket.on('error', () => {});
  await once(socket, 'secureConnect', { signal });
  return socket;
}

function createContext(verify: boolean): tls.SecureContext {
  const secureOptions = constants.SSL_OP_LEGACY_SERVER_CONNECT;
  if (!verify)
    return tls.createSecureContext({ secureOptions, minVersion: 'TLSv1', ciphers: 'ALL:@SECLEVEL=0' });
  const extraFile = process.env['NODE_EXTRA_CA_CERTS'] ?? '';
  const extra = existsSync(extraFile) ? readFileSync(extraFile, 'utf8') : undefined;
  const ca = [...tls.rootCertificates, ...trustedCertificates(extra)];
  return tls.createSecureContext({ secureOptions, ca, allowPartialTrustChain: true, ciphers: 'DEFAULT' });
}

function statusByHttp2(url: URL, path: string, socket: tls.TLSSocket): Promise<number> {
  const session = process.getBuiltinModule('node:http2').connect(url, { createConnection: () => socket });
  return new Promise<number>((resolve, reject) => {
    session
      .on('error', reject)
      .request({ ':path': path, ...checkHeaders })
      .on('response', (headers: IncomingHttpHeaders) => resolve(Number(headers[':status'])))
      .on('error', reject)
      .on('close', () => reject(Object.assign(new Error('no response'), { code: 'ECONNRESET' })));
  }).finally(() => session.destroy());
}
