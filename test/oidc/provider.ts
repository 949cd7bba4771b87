// A real OpenID Connect provider on loopback, with the habits of Authelia or Authentik, and a browser that only follows redirects.
//
//   const provider = await TestProvider.start();
//   await client.putSetting('orion-oidc', provider.setting({ groups: { family: 'readonly' } }));
//   const query = await provider.visit(url, { sub: 'ann', groups: ['family'] });

import { decodeJwt, type JWTPayload, SignJWT } from 'jose';
import { generateKeyPairSync, type KeyObject, randomUUID } from 'node:crypto';
import { lookup } from 'node:dns';
import { once } from 'node:events';
import { createServer as createPlainServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import OidcProvider, { type AccountClaims, type Configuration } from 'oidc-provider';
import { present } from '../../src/lib/assert.ts';
import { request } from '../../src/platform/net/request.ts';
import { selfSigned } from '../proxy/http/self-signed.ts';

export const redirectUri = 'https://orion.test/oidc/callback';
export const newSigningKey = (): KeyObject => generateKeyPairSync('rsa', { modulusLength: 2_048 }).privateKey;

interface ProviderOptions {
  /** Authelia sends email and groups only at its userinfo endpoint. Authentik's issuer has a path and ends in a slash. */
  readonly habits?: 'authelia' | 'authentik';
  /** It serves plain HTTP to a proxy that has this origin. */
  readonly behind?: string;
  readonly secret?: string;
}

export class TestProvider {
  readonly clientId = 'orion';
  readonly secret: string;
  /** The access and ID tokens that it has issued. */
  readonly tokens: string[] = [];
  /** Overrides claims of ID tokens, or the key that signs them. */
  forgery: { readonly claims?: JWTPayload; readonly key?: KeyObject } | undefined;
  /** Responds in place of the provider if it returns true. */
  intercept: ((request: IncomingMessage, response: ServerResponse) => boolean) | undefined;
  readonly #options: ProviderOptions;
  readonly #certificate = selfSigned('localhost');
  readonly #key = newSigningKey();
  readonly #users = new Map<string, AccountClaims>();
  readonly #server;

  private constructor(options: ProviderOptions) {
    const { chain: cert, privateKey: key } = this.#certificate;
    this.#options = options;
    this.secret = options.secret ?? `a+b ${randomUUID()}`;
    this.#server = options.behind === undefined ? createServer({ cert, key }) : createPlainServer();
  }

  static async start(options: ProviderOptions = {}): Promise<TestProvider> {
    const started = new TestProvider(options);
    await once(started.#server.listen(0, '127.0.0.1'), 'listening');
    started.#serve();
    return started;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get issuer(): string {
    const { behind = `https://localhost:${this.port}`, habits } = this.#options;
    return habits === 'authentik' ? `${behind}/application/o/orion/` : behind;
  }

  /** The text of `orion-oidc`, for a cluster that has {@link secret} under the name `oidc`. */
  setting(roles: object, more: object = {}): string {
    const { issuer, clientId } = this;
    const ca = this.#options.behind === undefined ? this.#certificate.chain : undefined;
    return JSON.stringify({ issuer, clientId, clientSecret: 'oidc', ca, roles, ...more });
  }

  /** Logs `user` in at `start`. Returns the query of the redirect to the dashboard. */
  async visit(start: string, user: AccountClaims): Promise<string> {
    this.#users.set(user.sub, user);
    const cookies = new Map<string, string>();
    let url = new URL(start);
    while (!url.href.startsWith(redirectUri)) {
      const scheme = this.#options.behind === undefined ? 'https://localhost' : 'http://127.0.0.1';
      const sent = { host: url.host, 'x-forwarded-proto': 'https', 'x-user': user.sub };
      const { headers, text } = await request(
        {
          url: `${scheme}:${this.port}${url.pathname}${url.search}`,
          lookup,
          tls: { ca: this.#certificate.chain },
        },
        {
          headers: { ...sent, cookie: [...cookies.values()].join('; ') },
          signal: AbortSignal.timeout(60_000),
          bytesMax: Infinity,
        },
      );
      for (const line of headers['set-cookie'] ?? [])
        cookies.set(line.replace(/=.*/, ''), line.replace(/;.*/, ''));
      url = new URL(present(headers.location, `the provider redirects: ${text}`), url);
    }
    return url.search;
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  #serve(): void {
    const prefix = new URL(this.issuer).pathname.slice(0, -1);
    const provider = new OidcProvider(this.issuer, this.#configuration(prefix));
    provider.proxy = true;
    provider.use(async (context, next) => {
      await next();
      const body = context.body as { access_token: string; id_token?: string } | undefined;
      if (body?.id_token === undefined) return;
      if (this.forgery !== undefined) {
        body.id_token = await new SignJWT({ ...decodeJwt(body.id_token), ...this.forgery.claims })
          .setProtectedHeader({ alg: 'RS256' })
          .sign(this.forgery.key ?? this.#key);
      }
      this.tokens.push(body.access_token, body.id_token);
    });
    const serve = provider.callback();
    this.#server.on('request', (incoming: IncomingMessage, response: ServerResponse) => {
      if (this.intercept?.(incoming, response) === true) return;
      Object.assign(incoming, { originalUrl: incoming.url, url: incoming.url?.slice(prefix.length) });
      void (incoming.url === '/login' ? logIn(provider, incoming, response) : serve(incoming, response));
    });
  }

  #configuration(prefix: string): Configuration {
    const isAuthentik = this.#options.habits === 'authentik';
    const ttl = 600;
    return {
      clients: [{ client_id: this.clientId, client_secret: this.secret, redirect_uris: [redirectUri] }],
      claims: {
        email: ['email', 'email_verified'],
        ...(isAuthentik
          ? { profile: ['preferred_username', 'groups'] }
          : { profile: ['preferred_username'], groups: ['groups'] }),
      },
      conformIdTokenClaims: !isAuthentik,
      findAccount: (_context, accountId) => ({
        accountId,
        claims: () => ({ email_verified: !isAuthentik, ...present(this.#users.get(accountId), 'a user') }),
      }),
      pkce: { required: () => true, methods: ['S256'] },
      jwks: { keys: [this.#key.export({ format: 'jwk' })] },
      cookies: { keys: [randomUUID()] },
      features: { devInteractions: { enabled: false } },
      interactions: { url: () => `${prefix}/login` },
      ttl: { AccessToken: ttl, Grant: ttl, IdToken: ttl, Interaction: ttl, Session: ttl },
    };
  }
}

/** Logs in the user whom the request names, who consents to all scopes. */
async function logIn(
  provider: OidcProvider,
  incoming: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { params } = await provider.interactionDetails(incoming, response);
  const accountId = String(incoming.headers['x-user']);
  const grant = new provider.Grant({ accountId, clientId: String(params['client_id']) });
  grant.addOIDCScope(String(params['scope']));
  const consent = { grantId: await grant.save() };
  await provider.interactionFinished(incoming, response, { login: { accountId }, consent });
}
