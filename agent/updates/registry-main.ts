// A short-lived process that asks a registry about one image. The agent holds the credentials only sealed (../secrets/opening.ts).

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { sleep } from '../../src/lib/until.ts';
import { parseImageName } from '../../src/model/services/image-name.ts';
import { namesIn } from '../../src/platform/fs/directories.ts';
import { serveHelper } from '../../src/platform/process/serve-helper.ts';
import type { RegistryQuestion } from '../../src/protocol/agent/updates.ts';
import { loginOf, openAll } from '../secrets/opened.ts';
import { findNewestImage } from './newest-image.ts';
import { Registry } from './registry.ts';

export interface RegistryRequest {
  /** REGISTRY/PATH:TAG. */
  readonly image: string;
  readonly question: RegistryQuestion;
  readonly isInsecure: boolean;
  /** `secret`: the name of the one with USER:PASSWORD. */
  readonly login: ({ readonly secret: string } & Parameters<typeof openAll>[0]) | undefined;
}

/** Docker and Podman find the CAs of a registry here, in a directory of its name. */
const caDirectories = ['/etc/docker/certs.d', '/etc/containers/certs.d'];
/** The CAs of the system on Debian and on Fedora, which the engines trust, too. */
const caBundles = ['/etc/ssl/certs/ca-certificates.crt', '/etc/pki/tls/certs/ca-bundle.crt'];

function trustedCasOf(host: string): string[] {
  const own = caDirectories.flatMap((directory) =>
    namesIn(join(directory, host)).flatMap((name) =>
      name.endsWith('.crt') ? join(directory, host, name) : [],
    ),
  );
  return [...rootCertificates, ...[...caBundles, ...own].flatMap(readIfAllowed)];
}

await serveHelper(async ({ image, question, isInsecure, login }: RegistryRequest) => {
  const { name, version } = parseImageName(image);
  const [host = '', ...path] = name.split('/');
  const registry = new Registry({
    host,
    repository: path.join('/'),
    login: login && loginOf(login.secret, openAll(login)),
    ca: trustedCasOf(host),
    isInsecure,
    signal: new AbortController().signal, // The agent ends this process instead.
    sleep,
  });
  return JSON.stringify(await findNewestImage(registry, version, question));
});

function readIfAllowed(file: string): string[] {
  try {
    return [readFileSync(file, 'utf8')];
  } catch {
    return [];
  }
}
