// `/api/oidc`: the two steps of a login through the provider in `orion-oidc`. Anyone may call them.
//
// O1. Peers keep nothing between the steps. The browser holds the secrets of its login, sealed with a key of the cluster, so any peer
//     can finish it under any leader, and the provider's response is useless in another browser.
// O2. Only the first login with an email that has a role writes to the log (accounts.ts). The result is a login link, and the audit records the user when the page uses it.
// O3. The steps that wait for the provider are bounded in number and rate, and no other way to log in depends on it.

import { present } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { randomId } from '../../lib/hash.ts';
import {
  oidcLoginMs,
  type OidcOptions,
  oidcSetting,
  providerHostOf,
  providerIdOf,
} from '../../model/security/oidc-options.ts';
import { oidcUse } from '../../model/security/secret-uses.ts';
import { loginFragment } from '../../model/security/sessions.ts';
import type { LoginLink } from '../../protocol/api/tokens.ts';
import { clientAddressOf } from '../../server/api/client-address.ts';
import { type ApiContext, sendJson } from '../../server/api/context.ts';
import { type Call, handle, type Handler } from '../../server/api/handle.ts';
import { apiLimits } from '../../server/api/limits.ts';
import { LoginRate } from '../../server/api/login-rate.ts';
import type { BodyText } from '../../server/api/request.ts';
import { jsonResponse, type Spec, writing } from '../../server/api/spec/route.ts';
import type { PeerHost } from '../../server/feature.ts';
import { oidcOptionsIn } from '../../server/state/provider-protection.ts';
import { type Rows, rowsOf } from '../../server/state/rows.ts';
import { accountRoutes, accountSpec, claimEmail } from './accounts.ts';
import { admit } from './admission.ts';
import { oidcLimits } from './limits.ts';
import type { Challenge, Provider } from './provider.ts';
import type { OidcFlow, OidcProvider } from './schema.ts';

const common = { access: 'public', tag: 'tokens' } as const;

export const oidcSpec = {
  ...accountSpec,
  provider: {
    ...common,
    method: 'get',
    path: '/api/oidc',
    summary: 'Name the OpenID Connect provider, without contacting it',
    responses: { 200: jsonResponse('OidcProvider', 'the provider, if there is one') },
    errors: [],
  },
  start: {
    ...common,
    method: 'post',
    path: '/api/oidc/start',
    summary: 'Start a login at the provider',
    body: { schema: 'OidcStartBody', required: true },
    responses: { 200: jsonResponse('OidcFlow', 'where to send the browser') },
    errors: ['INVALID', 'NOT_FOUND', 'CONFLICT'],
  },
  finish: {
    ...common,
    method: 'post',
    path: '/api/oidc/finish',
    summary: 'Exchange the response of the provider for a login link',
    body: { schema: 'OidcFinishBody', required: true },
    responses: { 200: jsonResponse('LoginLink', 'the link, whose session ends within a day') },
    errors: ['INVALID', 'NOT_FOUND', 'CONFLICT', 'UNAUTHENTICATED', ...writing],
  },
} as const satisfies Spec;

type OidcHost = Pick<PeerHost, 'openSecret' | 'lookup'>;

/** The state of a login in progress, which the browser holds in sealed form (O1). */
interface Flow {
  readonly challenge: Challenge;
  readonly providerId: string;
  readonly expiresMs: number;
}

const flowPurpose = 'oidc flow';

export function oidcRoutes(host: OidcHost): readonly Handler[] {
  const bounded = boundSteps();
  return [
    ...accountRoutes,

    handle(oidcSpec.provider, async ({ context, reply }) => {
      const options = context.access.isLocked() ? oidcOptionsIn(rowsOf(context.unredactedView)) : undefined;
      const provider: OidcProvider = options === undefined ? {} : { host: providerHostOf(options) };
      return sendJson(reply, 200, provider);
    }),

    handle(oidcSpec.start, ({ context, request, reply, readBody }) =>
      bounded(context, request, async () => {
        const { redirectUri } = await readBody();
        const { rows, options, providerId } = configurationOf(context);
        const { url, challenge } = await (await providerFor(host, rows, options)).start(redirectUri);
        const flow: Flow = { challenge, providerId, expiresMs: context.clock.wallMs() + oidcLimits.flowMs };
        const seal = present(context.access.sessionSeal, 'a secure cluster seals sessions');
        const started: OidcFlow = { url, flow: seal.seal(JSON.stringify(flow), flowPurpose) };
        return sendJson(reply.header('cache-control', 'no-store'), 200, started);
      }),
    ),

    handle(oidcSpec.finish, ({ context, request, reply, readBody }) =>
      bounded(context, request, async () => {
        const { flow, query } = await readBody();
        // This comes first, so that a made-up flow does not reach the leader.
        const { challenge, providerId: startedWith } = openFlow(context, flow);
        await context.controlPlane.readBarrier(oidcLimits.leaderMs); // A role may just have been withdrawn.
        const { rows, options, providerId } = configurationOf(context);
        if (providerId !== startedWith) throw expired();
        const user = await (await providerFor(host, rows, options)).finish(challenge, query);
        const isTaken = await claimEmail({ context, request }, options, user);
        const callback = { redirectUri: challenge.redirectUri, peerApis: context.controlPlane.peerApis() };
        const { name, grant } = admit(rows, options, user, callback, isTaken);
        context.log({ user: name, subject: user.subject, role: grant.role }, 'user logged in through OIDC');
        const startedMs = context.clock.wallMs();
        const code = context.sessionCredentials.issue('link', {
          name,
          uid: providerId,
          generation: rows.security.cluster?.secrets.at(-1)?.generation ?? 0,
          oidc: { ...grant, subject: user.subject, endsMs: startedMs + oidcLoginMs },
          session: { id: randomId(), startedMs, endsMs: startedMs + apiLimits.loginLinkMs },
        });
        const link: LoginLink = {
          path: `/${loginFragment}${code}`,
          ttlSeconds: apiLimits.loginLinkMs / 1_000,
        };
        return sendJson(reply.header('cache-control', 'no-store'), 200, link);
      }),
    ),
  ];
}

/** O3. The returned function runs a step, or throws TOO_LARGE or RATE_LIMITED. */
function boundSteps(): <T>(
  context: ApiContext,
  request: Call['request'],
  step: () => Promise<T>,
) => Promise<T> {
  const clients: string[] = [];
  const rate = new LoginRate();
  return async (context, request, step) => {
    rate.take(context, request);
    if (((request.body as BodyText | null | undefined)?.text.length ?? 0) > oidcLimits.bodyCharsMax)
      throw new OrionError('TOO_LARGE', `The body has more than ${oidcLimits.bodyCharsMax} characters.`);
    const client = clientAddressOf(request.raw.socket);
    const own = clients.filter((one) => one === client).length;
    if (clients.length >= oidcLimits.stepsMax || own >= oidcLimits.stepsPerClientMax)
      throw new OrionError('RATE_LIMITED', 'Too many logins are waiting for the provider; retry later.');
    clients.push(client);
    try {
      return await step();
    } finally {
      clients.splice(clients.indexOf(client), 1);
    }
  };
}

/** Throws NOT_FOUND without a provider. */
function configurationOf({ access, unredactedView }: ApiContext): {
  readonly rows: Rows;
  readonly options: OidcOptions;
  readonly providerId: string;
} {
  const rows = rowsOf(unredactedView);
  const options = oidcOptionsIn(rows);
  if (options === undefined || !access.isLocked())
    throw new OrionError('NOT_FOUND', `This cluster has no provider: an admin names it in ${oidcSetting}.`);
  const setting = present(rows.get('setting', oidcSetting), 'the options are from the setting');
  return { rows, options, providerId: providerIdOf(setting, options) };
}

async function providerFor(
  { openSecret, lookup }: OidcHost,
  rows: Rows,
  options: OidcOptions,
): Promise<Provider> {
  const secret = openSecret(oidcUse(options.clientSecret))?.trim();
  if (!secret) {
    const command = `orion secret set ${options.clientSecret}`;
    throw new OrionError(
      'CONFLICT',
      `The client secret is empty or cannot be decrypted: run \`${command}\`.`,
    );
  }
  const { Provider } = await import('./provider.ts');
  return new Provider({ rows, options, secret, lookup });
}

/** Throws UNAUTHENTICATED. */
function openFlow({ access, clock }: ApiContext, sealed: string): Flow {
  const text = access.sessionSeal?.open(sealed, flowPurpose);
  const flow = text === undefined ? undefined : (JSON.parse(text) as Flow);
  if (flow === undefined || flow.expiresMs <= clock.wallMs()) throw expired();
  return flow;
}

const expired = (): OrionError =>
  new OrionError('UNAUTHENTICATED', 'This login has expired, or began in another tab. Start it again.');
