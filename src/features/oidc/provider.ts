// One step of the authorization code flow with PKCE, through `openid-client`, which validates the provider's responses.
//
// The provider's tokens stay in this file: they are neither stored nor logged, and a failure that quotes one is masked.
// Why no cache of the provider's metadata and keys: logins are rare, and the first step then notices that the provider is down.

import * as client from 'openid-client';
import { type ErrorCode, isOrionError, messageOf, OrionError } from '../../lib/errors.ts';
import { oidcSetting, providerHostOf, withoutFinalSlash } from '../../model/security/oidc-options.ts';
import { quoted, type User, userOf } from './claims.ts';
import { oidcLimits } from './limits.ts';
import { providerFetch, type TransportOptions } from './transport.ts';

/** The secrets of one login, which bind the provider's response to the browser that started it. */
export interface Challenge {
  readonly redirectUri: string;
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

interface ProviderOptions extends TransportOptions {
  /** The value of `clientSecret`. */
  readonly secret: string;
}

/** Some providers refuse a scope that they do not list. */
const claimScopes = ['profile', 'email', 'groups'];

export class Provider {
  readonly #options: ProviderOptions;
  readonly #masked: string[];

  constructor(options: ProviderOptions) {
    this.#options = options;
    this.#masked = [options.secret, encodeURIComponent(options.secret), this.#basicCredentials];
  }

  /** Returns the page of the provider for the browser. Throws CONFLICT. */
  async start(redirectUri: string): Promise<{ readonly url: string; readonly challenge: Challenge }> {
    const configuration = await this.#discover();
    const verifier = client.randomPKCECodeVerifier();
    const [state, nonce] = [client.randomState(), client.randomNonce()];
    const { scopes_supported: supported } = configuration.serverMetadata();
    const scopes = claimScopes.filter((one) => !Array.isArray(supported) || supported.includes(one));
    const url = await this.#explained('CONFLICT', async () =>
      client.buildAuthorizationUrl(configuration, {
        redirect_uri: redirectUri,
        scope: ['openid', ...scopes].join(' '),
        state,
        nonce,
        code_challenge: await client.calculatePKCECodeChallenge(verifier),
        code_challenge_method: 'S256',
      }),
    );
    return { url: url.href, challenge: { redirectUri, state, nonce, verifier } };
  }

  /** `query` is that of the provider's redirect. Throws UNAUTHENTICATED, or CONFLICT if the provider is out of reach. */
  async finish({ redirectUri, state, nonce, verifier }: Challenge, query: string): Promise<User> {
    const configuration = await this.#discover();
    const callback = Object.assign(new URL(redirectUri), { search: query });
    return this.#explained('UNAUTHENTICATED', async () => {
      const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier };
      const tokens = await client.authorizationCodeGrant(configuration, callback, checks);
      this.#masked.push(tokens.access_token);
      const claims = tokens.claims();
      if (claims === undefined) throw new Error('it sent no ID token');
      const hasUserinfo = configuration.serverMetadata().userinfo_endpoint !== undefined;
      const userinfo = hasUserinfo
        ? await client.fetchUserInfo(configuration, tokens.access_token, claims.sub)
        : {};
      return userOf(claims, userinfo);
    });
  }

  #discover(): Promise<client.Configuration> {
    const { issuer, clientId } = this.#options.options;
    return this.#explained('CONFLICT', async () => {
      // With the URL of the document, the library leaves the issuer to the check below, which accepts a final slash.
      const document = new URL(`${issuer}/.well-known/openid-configuration`);
      const configuration = await client.discovery(document, clientId, undefined, this.#authenticate, {
        [client.customFetch]: providerFetch(this.#options, AbortSignal.timeout(oidcLimits.providerMs)),
        execute: [client.enableNonRepudiationChecks],
      });
      const named = configuration.serverMetadata().issuer;
      if (withoutFinalSlash(named) === issuer) return configuration;
      throw new Error(`it has the issuer ${named}, but ${oidcSetting} has ${issuer}. Correct one of them`);
    });
  }

  /** Why not `client.ClientSecretBasic`: it also escapes `-` and `_`, which Gitea does not decode. */
  readonly #authenticate: client.ClientAuth = (server, metadata, body, headers) => {
    if (server.token_endpoint_auth_methods_supported?.includes('client_secret_basic') === false)
      client.ClientSecretPost(this.#options.secret)(server, metadata, body, headers);
    else headers.set('authorization', `Basic ${this.#basicCredentials}`);
  };

  get #basicCredentials(): string {
    const { options, secret } = this.#options;
    return Buffer.from([options.clientId, secret].map(encodeURIComponent).join(':')).toString('base64');
  }

  async #explained<T>(code: ErrorCode, step: () => Promise<T>): Promise<T> {
    try {
      return await step();
    } catch (error) {
      const cause = innermost(error);
      const reason = this.#masked.reduce((text, one) => text.replaceAll(one, '***'), reasonOf(cause));
      const host = providerHostOf(this.#options.options);
      const message = `The login with ${host} failed: ${quoted(reason.replace(/\.$/, ''))}.`;
      throw new OrionError(isOrionError(cause) ? cause.code : code, message);
    }
  }
}

/** The library wraps errors in ones with a general message. */
const innermost = (error: unknown): unknown =>
  error instanceof Error && error.cause instanceof Error ? innermost(error.cause) : error;

const checkClient = `Check clientId and clientSecret in ${oidcSetting}, and that the client uses client_secret_basic`;

const hints: Readonly<Record<string, string>> = {
  invalid_client: checkClient,
  unauthorized_client: checkClient,
  invalid_grant: 'Start it again',
  invalid_scope: `Allow the client the scopes openid, ${claimScopes.join(', ')}`,
};

function reasonOf(error: unknown): string {
  if (error instanceof client.ResponseBodyError || error instanceof client.AuthorizationResponseError)
    return refusalOf(error);
  if (error instanceof client.WWWAuthenticateChallengeError) {
    const [challenge] = error.cause;
    const fallback = challenge?.scheme === 'basic' ? 'invalid_client' : `status ${error.status}`;
    return refusalOf({ error: fallback, ...challenge?.parameters });
  }
  if (error instanceof Error && error.cause instanceof Response)
    return `its response with status ${error.cause.status} is not that of a provider. Check that it runs, and the issuer in ${oidcSetting}`;
  return messageOf(error);
}

function refusalOf({ error, error_description: description }: Refusal): string {
  const hint = Object.hasOwn(hints, error) ? `. ${hints[error]}` : '';
  return `it responded with ${error}${description === undefined ? '' : ` (${description})`}${hint}`;
}

interface Refusal {
  readonly error: string;
  readonly error_description?: string | undefined;
}
