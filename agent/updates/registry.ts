// Reads the tags and manifests of one repository, by the OCI distribution specification.
//
// G1. Credentials go only to the registry and to the token service that it names, and only over TLS unless the registry is insecure.
// G2. A digest is read with HEAD, which Docker Hub does not count as a pull.
// G3. An error never quotes a response: a developer chooses the host, and may not be able to reach it.

import { lookup } from 'node:dns';
import { createSha256 } from '../../src/lib/hash.ts';
import { parseJson } from '../../src/lib/json.ts';
import { MiB } from '../../src/lib/limits.ts';
import { type BufferedResponse, request } from '../../src/platform/net/request.ts';
import type { Login } from '../secrets/opened.ts';

const indexTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
];
const accept = [
  ...indexTypes,
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');

const registryLimits = { bodyBytesMax: 8 * MiB, idleMs: 20_000, hopsMax: 6, tagPagesMax: 500 } as const;

export interface RegistryOptions {
  readonly host: string;
  readonly repository: string;
  readonly login: Login | undefined;
  /** Absent: the system's CAs. */
  readonly ca: string[] | undefined;
  /** Its certificate is not verified, and it may speak plain HTTP. */
  readonly isInsecure: boolean;
  readonly signal: AbortSignal;
}

export interface Described {
  readonly digest: string;
  readonly isIndex: boolean;
}

export class NotInRegistry extends Error {}

const fieldOf = (value: unknown, key: string): unknown =>
  typeof value === 'object' && value !== null ? Reflect.get(value, key) : undefined;

const listIn = ({ text }: BufferedResponse, key: string): readonly unknown[] => {
  const list = fieldOf(parseJson(text), key);
  return Array.isArray(list) ? list : [];
};

export class Registry {
  readonly #options: RegistryOptions;
  #base: URL;
  /** By origin. */
  readonly #authorizations = new Map<string, string>();

  constructor(options: RegistryOptions) {
    const host = options.host === 'docker.io' ? 'registry-1.docker.io' : options.host;
    this.#options = options;
    this.#base = new URL(`https://${host}/v2/${options.repository}/`);
  }

  /** G2. The header with the digest is optional, and the manifest itself then gives it. */
  async describe(tag: string): Promise<Described> {
    const { headers } = await this.#read('HEAD', `manifests/${tag}`);
    const isIndex = indexTypes.includes(headers['content-type']?.split(';')[0] ?? '');
    const digest = headers['docker-content-digest'];
    if (typeof digest === 'string') return { digest, isIndex };
    const { text } = await this.#read('GET', `manifests/${tag}`);
    return { digest: `sha256:${createSha256().update(text).digest('hex')}`, isIndex };
  }

  /** The digests of the images for Linux in an index, by their architecture. */
  async imagesIn(index: string): Promise<ReadonlyMap<unknown, readonly unknown[]>> {
    const images = new Map<unknown, readonly unknown[]>();
    for (const one of listIn(await this.#read('GET', `manifests/${index}`), 'manifests')) {
      const [os, architecture] = ['os', 'architecture'].map((key) => fieldOf(fieldOf(one, 'platform'), key));
      if (os === 'linux')
        images.set(architecture, [...(images.get(architecture) ?? []), fieldOf(one, 'digest')]);
    }
    return images;
  }

  /** One page at a time. */
  async *tags(): AsyncGenerator<readonly string[], void> {
    let path: string | undefined = 'tags/list?n=1000';
    for (let pages = 0; path !== undefined; pages++) {
      if (pages === registryLimits.tagPagesMax) throw new Error('the repository has too many tags');
      const response = await this.#read('GET', path);
      yield listIn(response, 'tags').filter((tag) => typeof tag === 'string');
      const link = /<([^>]+)>\s*;[^,]*\brel="?next/.exec(String(response.headers['link']))?.[1];
      path = link && new URL(link, new URL(path, this.#base)).href;
    }
  }

  /** Follows redirects and challenges. Throws unless the status is 200. */
  async #read(method: 'GET' | 'HEAD', path: string): Promise<BufferedResponse> {
    let url = new URL(path, this.#base);
    let isAuthorized = false;
    for (let hops = 0; hops < registryLimits.hopsMax; hops++) {
      const response = await this.#send(method, url, this.#authorizations.get(url.origin)).catch(
        (error: unknown) => {
          if (!this.#options.isInsecure || this.#base.protocol === 'http:') throw error;
          this.#base = new URL(this.#base.href.replace('https:', 'http:'));
          return undefined;
        },
      );
      if (response?.status === 200) return response;
      const { location, 'www-authenticate': challenge } = response?.headers ?? {};
      if (response === undefined) url = new URL(path, this.#base);
      else if (response.status === 401 && challenge !== undefined && !isAuthorized) {
        this.#authorizations.set(url.origin, await this.#authorize(url, challenge));
        isAuthorized = true;
      } else if (response.status >= 300 && response.status < 400 && location !== undefined)
        [url, isAuthorized] = [new URL(location, url), false];
      else throw this.#refusal(response.status);
    }
    throw new Error('the registry redirects too often');
  }

  /** G1. Returns the value of the header Authorization. */
  async #authorize({ origin }: URL, challenge: string): Promise<string> {
    const { login, repository } = this.#options;
    const pair = origin === this.#base.origin && login && `${login.username}:${login.password}`;
    const basic = pair ? `Basic ${Buffer.from(pair).toString('base64')}` : undefined;
    const parameter = (name: string): string | undefined =>
      new RegExp(String.raw`\b${name}=(?:"([^"]*)"|([^\s,]+))`, 'i').exec(challenge)?.slice(1).join('');
    const realm = /^bearer\s/i.test(challenge) ? parameter('realm') : undefined;
    if (realm === undefined || !URL.canParse(realm)) {
      if (basic === undefined) throw this.#refusal(401);
      return basic;
    }
    const url = new URL(realm);
    const service = parameter('service');
    if (service !== undefined) url.searchParams.set('service', service);
    url.searchParams.set('scope', parameter('scope') ?? `repository:${repository}:pull`);
    const { status, text } = await this.#send('GET', url, basic);
    const token = ['token', 'access_token'].map((key) => fieldOf(parseJson(text), key)).find(Boolean);
    if (status !== 200 || typeof token !== 'string') throw this.#refusal(status === 200 ? 401 : status);
    return `Bearer ${token}`;
  }

  async #send(method: string, url: URL, authorization: string | undefined): Promise<BufferedResponse> {
    const { ca, isInsecure, signal } = this.#options;
    if (url.protocol !== 'https:' && !isInsecure) throw new Error('the registry refers to a URL without TLS');
    return request(
      { url, lookup, tls: { ...(ca && { ca }), rejectUnauthorized: !isInsecure } },
      {
        method,
        headers: { accept, 'user-agent': 'orion', ...(authorization !== undefined && { authorization }) },
        signal,
        bytesMax: registryLimits.bodyBytesMax,
        idleMs: registryLimits.idleMs,
      },
    );
  }

  /** G3. */
  #refusal(status: number): Error {
    if (status === 404) return new NotInRegistry('the registry has no such image or tag');
    if (status === 429) return new Error('the registry limits the rate of requests: try again later');
    if (status !== 401 && status !== 403) return new Error(`the registry responds with status ${status}`);
    return new Error(
      this.#options.login === undefined
        ? 'the image does not exist, or needs a login: set `container.credentials`'
        : 'the registry refuses the login in `container.credentials`',
    );
  }
}
