// The steps of an ACME order, using acme-client.

import '../../platform/net/address-attempts.ts';
import { type Authorization, axios, Client, crypto, type Order } from 'acme-client';
import { Agent } from 'node:https';
import { rootCertificates } from 'node:tls';
import { unreachable } from '../../lib/assert.ts';
import { messageOf } from '../../lib/errors.ts';
import { retryAfterSeconds } from './failures.ts';
import { type AcmeOrder, type Answer, OrderError, type PlaceOrder, type Refusal } from './order.ts';

export const orderHere: PlaceOrder = async (order, { serve, signal }) => {
  const problems = new Problems(order.ca);
  const client = new Client({
    directoryUrl: order.directory,
    accountKey: order.accountKey,
    backoffAttempts: 90,
    backoffMin: 500,
    backoffMax: 2_000,
  });
  try {
    // Pebble refuses to change an account that exists, if no contacts are given.
    const contact = order.email === undefined ? [] : [`mailto:${order.email}`];
    await client.createAccount({ termsOfServiceAgreed: true, contact });
    const placed = await createOrder(client, order, problems);
    for (const authorization of await client.getAuthorizations(placed)) {
      if (authorization.status === 'valid') continue; // from an order before
      const challenge = authorization.challenges.find(({ type }) => type === order.challenge);
      if (challenge === undefined) {
        const offered = authorization.challenges.map(({ type }) => type).join(', ');
        throw new OrderError({
          message: `it does not offer ${order.challenge} for this name, but ${offered}`,
        });
      }
      const text = await client.getChallengeKeyAuthorization(challenge);
      await serve(await responseTo(order, authorization, { token: challenge.token, text }));
      signal.throwIfAborted();
      await client.completeChallenge(challenge);
      await client.waitForValidStatus(challenge);
    }
    const [, request] = await crypto.createCsr({ altNames: [order.host] }, order.privateKey);
    return await client.getCertificate(await client.finalizeOrder(placed, request));
  } catch (error) {
    throw error instanceof OrderError ? error : new OrderError(problems.explain(error));
  }
};

/** Names the predecessor if the CA supports that (RFC 9773 §5), which can exempt the order from rate limits. */
async function createOrder(
  client: Client,
  { directory, host, replaces }: AcmeOrder,
  problems: Problems,
): Promise<Order> {
  const identifiers = [{ type: 'dns', value: host }];
  if (replaces !== undefined) {
    try {
      const { data } = await axios.get<{ readonly renewalInfo?: string }>(directory);
      const renewal = { identifiers, replaces };
      if (data.renewalInfo !== undefined) return await client.createOrder(renewal);
    } catch {
      // An interrupted order has replaced it already, or another CA issued it. CAs differ in their errors for this.
      problems.clear();
    }
  }
  return client.createOrder({ identifiers });
}

async function responseTo(
  { challenge }: AcmeOrder,
  authorization: Authorization,
  { token, text }: { readonly token: string; readonly text: string },
): Promise<Answer> {
  const host = authorization.identifier.value;
  switch (challenge) {
    case 'http-01':
      return { type: challenge, host, token, answer: text };
    case 'dns-01':
      return { type: challenge, value: text };
    case 'tls-alpn-01': {
      const key = await crypto.createPrivateEcdsaKey();
      const [privateKey, certificate] = await crypto.createAlpnCertificate(authorization, text, key);
      return {
        type: challenge,
        host,
        certificate: certificate.toString(),
        privateKey: privateKey.toString(),
      };
    }
    default:
      return unreachable(challenge);
  }
}

interface Problem {
  readonly type?: string;
  readonly detail?: string;
}

/** Records the CA's last response, because the library's errors have only a part of it. Disables retries, which the controller does. */
class Problems {
  #last: Refusal | undefined;

  constructor(ca: string | undefined) {
    axios.interceptors.request.clear();
    axios.interceptors.response.clear();
    axios.defaults.timeout = 30_000;
    if (ca !== undefined) axios.defaults.httpsAgent = new Agent({ ca: [...rootCertificates, ca] });
    axios.interceptors.response.use((response) => {
      const data = response.data as { readonly status?: unknown; readonly error?: Problem } | undefined;
      const problem =
        response.status >= 400 ? (data as Problem) : data?.status === 'invalid' ? data.error : undefined;
      if (typeof problem === 'object') this.#keep(problem, response.headers['retry-after']);
      return response;
    });
  }

  clear(): void {
    this.#last = undefined;
  }

  explain(error: unknown): Refusal {
    const message = messageOf(error);
    return this.#last === undefined ? { message } : { ...this.#last, message: this.#last.message || message };
  }

  #keep({ type, detail = '' }: Problem, retryAfter: unknown): void {
    const seconds = retryAfterSeconds(retryAfter);
    this.#last = { message: detail, type: type?.split(':').at(-1), retryAfterSeconds: seconds };
  }
}
