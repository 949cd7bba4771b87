// A minimal client of the OCI distribution API, which reads the tags and manifests of one repository. It runs
// in a helper process (registry-main.ts), and pulls no layers.

import { isErrno } from '../../src/lib/errors.ts';
import { createSha256 } from '../../src/lib/hash.ts';
import { parseJson } from '../../src/lib/json.ts';
import type { BufferedResponse } from '../../src/platform/net/request.ts';
import { noSuchTag } from '../../src/protocol/agent/updates.ts';
import type { Login } from '../secrets/opened.ts';
import { RegistryTransport, retryAfterMs, type TransportOptions } from './registry-transport.ts';

const indexTypes = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
];
const accept = [
  ...indexTypes,
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.v2+json',
].join(', ');

/** Some registries put only 50 or 100 tags on a page. */
const registryLimits = { hopsMax: 6, tagPagesMax: 20_000 } as const;

export interface RegistryOptions extends TransportOptions {
  readonly host: string;
  readonly repository: string;
  readonly login: Login | undefined;
}

export interface ManifestInfo {
  readonly digest: string;
  readonly isIndex: boolean;
}

export class NotInRegistry extends Error {}

const fieldOf = (value: unknown, key: string): unknown =>
  typeof value === 'object' && value !== null ? Reflect.get(value, key) : undefined;

const isDigest = (value: unknown): value is string =>
  typeof value === 'string' && /^sha(256|512):[\da-f]+$/.test(value);

const listIn = ({ text }: BufferedResponse, key: string): readonly unknown[] => {
  const list = fieldOf(parseJson(text), key);
  return Array.isArray(list) ? list : [];
};

export class Registry {
  readonly #options: RegistryOptions;
  readonly #transport: RegistryTransport;
  #base: URL;
  #isShortOfPulls = false;
  /** By origin. */
  readonly #authorizations = new Map<string, string>();

  constructor(options: RegistryOptions) {
    const host = options.host === 'docker.io' ? 'registry-1.docker.io' : options.host;
    this.#options = options;
    this.#transport = new RegistryTransport(options);
    this.#base = new URL(`https://${host}/v2/${options.repository}/`);
  }

  /**
   * Resolves a tag to its digest with HEAD, which Docker Hub does not count as a pull. If the optional digest
   * header is missing, it hashes the manifest instead.
   */
  async describe(tag: string): Promise<ManifestInfo> {
    const { headers } = await this.#read('HEAD', `manifests/${tag}`);
    const countIn = (header: string): number => Number.parseInt(String(headers[header]), 10);
    this.#isShortOfPulls = countIn('ratelimit-remaining') <= countIn('ratelimit-limit') / 2;
    const isIndex = indexTypes.includes(headers['content-type']?.split(';')[0] ?? '');
    const digest = headers['docker-content-digest'];
    if (typeof digest === 'string') return { digest, isIndex };
    const { text } = await this.#read('GET', `manifests/${tag}`);
    return { digest: `sha256:${createSha256().update(text).digest('hex')}`, isIndex };
  }

  /** Whether at most half of its pull limit is left, as Docker Hub says with each manifest. */
  get isShortOfPulls(): boolean {
    return this.#isShortOfPulls;
  }

  /** When the image was built, or the first one for Linux in an index. NaN if it does not say. This counts as a pull. */
  async createdMs(image: ManifestInfo): Promise<number> {
    return Date.parse(String(fieldOf(await this.#configurationOf(image), 'created')));
  }

  /** Of the same image. This counts as a pull, too. */
  async labels(image: ManifestInfo): Promise<unknown> {
    return fieldOf(fieldOf(await this.#configurationOf(image), 'config'), 'Labels');
  }

  async #configurationOf({ digest, isIndex }: ManifestInfo): Promise<unknown> {
    const [image] = isIndex ? [...(await this.imagesIn(digest)).values()].flat() : [digest];
    if (!isDigest(image)) return undefined;
    const manifest = parseJson((await this.#read('GET', `manifests/${image}`)).text);
    const config = fieldOf(fieldOf(manifest, 'config'), 'digest');
    // A manifest of the first schema has the configuration in its history.
    const text = isDigest(config)
      ? (await this.#read('GET', `blobs/${config}`)).text
      : fieldOf(fieldOf(fieldOf(manifest, 'history'), '0'), 'v1Compatibility');
    return parseJson(String(text));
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

  /** Yields one page at a time, so that memory does not grow with the number of tags. */
  async *tags(): AsyncGenerator<readonly string[], void> {
    let path: string | undefined = 'tags/list?n=1000';
    for (let pages = 0; path !== undefined; pages++) {
      if (pages === registryLimits.tagPagesMax) throw new Error('the repository has too many tags');
      const response = await this.#read('GET', path);
      yield listIn(response, 'tags').filter((tag) => typeof tag === 'string');
      const link = /<([^>]+)>\s*;[^,]*\brel="?next/.exec(String(response.headers['link']))?.[1];
      const page: URL = new URL(path, this.#base);
      path = link && new URL(link, page).href;
      if (path === page.href) throw new Error('the registry repeats a page of its tags');
    }
  }

  /** Follows redirects and challenges. Throws unless the status is 200. */
  async #read(method: 'GET' | 'HEAD', path: string): Promise<BufferedResponse> {
    let url = new URL(path, this.#base);
    let isAuthorized = false;
    for (let hops = 0; hops < registryLimits.hopsMax; hops++) {
      let response: BufferedResponse;
      try {
        response = await this.#send(method, url, this.#authorizations.get(url.origin));
      } catch (error) {
        response = await this.#sendWithoutTls(method, path, error);
        url = new URL(path, this.#base);
      }
      if (response.status === 200) return response;
      const { location, 'www-authenticate': challenge } = response.headers;
      if (response.status === 401 && challenge !== undefined && !isAuthorized) {
        this.#authorizations.set(url.origin, await this.#authorize(url, challenge));
        isAuthorized = true;
      } else if (response.status >= 300 && response.status < 400 && location !== undefined)
        [url, isAuthorized] = [new URL(location, url), false];
      else throw this.#refusal(response);
    }
    throw new Error('the registry redirects too often');
  }

  /**
   * Like Docker and Podman, asks an insecure registry without TLS after any error with it, since a firewall may drop the port 443.
   * Throws `tlsError` if the registry has shown that it has TLS, so that a passing failure never sends a login in plain text.
   */
  async #sendWithoutTls(method: 'GET' | 'HEAD', path: string, tlsError: unknown): Promise<BufferedResponse> {
    if (!this.#options.isInsecure || this.#transport.hasResponse) throw tlsError;
    const lacksTls = isErrno(tlsError, 'EPROTO');
    this.#base = new URL(this.#base.href.replace('https:', 'http:'));
    const response = await this.#send(method, new URL(path, this.#base), undefined).catch(
      (error: unknown) => {
        throw lacksTls ? error : tlsError;
      },
    );
    if (response.status === 400 && !lacksTls) throw tlsError; // The response of a TLS port to plain HTTP.
    return response;
  }

  /**
   * Responds to a challenge, and returns the value of the Authorization header. Credentials go only to the
   * registry and to the token service that it names, and only over TLS unless the registry is insecure.
   */
  async #authorize({ origin }: URL, challenge: string): Promise<string> {
    const { login, repository } = this.#options;
    const pair = origin === this.#base.origin && login && `${login.username}:${login.password}`;
    const basic = pair ? `Basic ${Buffer.from(pair).toString('base64')}` : undefined;
    const parameter = (name: string): string | undefined =>
      new RegExp(String.raw`\b${name}=(?:"([^"]*)"|([^\s,]+))`, 'i').exec(challenge)?.slice(1).join('');
    const realm = /^bearer\s/i.test(challenge) ? parameter('realm') : undefined;
    if (realm === undefined || !URL.canParse(realm)) {
      if (basic === undefined) throw this.#refusedLogin();
      return basic;
    }
    const url = new URL(realm);
    const service = parameter('service');
    if (service !== undefined) url.searchParams.set('service', service);
    url.searchParams.set('scope', parameter('scope') ?? `repository:${repository}:pull`);
    const response = await this.#send('GET', url, basic);
    if (response.status !== 200) throw this.#refusal(response);
    const body = parseJson(response.text);
    const token = ['token', 'access_token'].map((key) => fieldOf(body, key)).find(Boolean);
    if (typeof token !== 'string') throw this.#refusedLogin();
    return `Bearer ${token}`;
  }

  #send(method: 'GET' | 'HEAD', url: URL, authorization: string | undefined): Promise<BufferedResponse> {
    const headers = { accept, 'user-agent': 'orion', ...(authorization !== undefined && { authorization }) };
    return this.#transport.send(method, url, headers);
  }

  /**
   * The error for a failed request. It never quotes the response: a developer chooses the host, and may not
   * be able to reach it otherwise.
   */
  #refusal(response: BufferedResponse): Error {
    const { status } = response;
    if (status === 401 || status === 403) return this.#refusedLogin();
    if (status === 404) return new NotInRegistry(noSuchTag);
    if (status !== 429) return new Error(`the registry responds with status ${status}`);
    const minutes = Math.ceil((retryAfterMs(response) ?? 0) / 60_000);
    const when = minutes > 1 ? `in ${minutes} minutes` : 'later';
    return new Error(`the registry limits the rate of requests: try again ${when}`);
  }

  #refusedLogin(): Error {
    return new Error(
      this.#options.login === undefined
        ? 'the image does not exist, or needs a login: set `container.credentials`'
        : 'the registry refuses the login in `container.credentials`',
    );
  }
}
