// Sends conversations from the leader to a model: through a tunnel to the gateway of a node, or to the `url` of `orion-ai`.
// Neither prompts nor replies are logged.

import { messageOf, OrionError } from '../../lib/errors.ts';
import { type AiOptions, aiSetting } from '../../model/ai-options.ts';
import { assistantUse } from '../../model/security/secret-uses.ts';
import type { StreamedResponse } from '../../platform/net/request.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { readReply, requestCompletion } from './completion.ts';
import { assistantLimits } from './limits.ts';
import type { ChatBody, ChatMessage } from './schema.ts';
import { cut } from './sections.ts';

type Send = (body: ChatBody, signal: AbortSignal) => Promise<StreamedResponse>;

/** Throws NOT_FOUND, CONFLICT or BUSY at once. The request starts with the iteration. The caller must abort `signal` after it. */
export function chat(
  host: FeatureHost,
  { model, url, secret }: Omit<AiOptions, 'contextTokens'>,
  messages: ChatMessage[],
  signal: AbortSignal,
): AsyncIterable<string> {
  const key = secret === undefined ? undefined : host.openSecret(assistantUse(secret))?.trim();
  if (secret !== undefined && !key)
    throw new OrionError(
      'CONFLICT',
      `The setting ${aiSetting} needs the secret "${secret}": run \`orion secret set ${secret} -f FILE\`.`,
    );
  const send = url === undefined ? toGateway(host, model) : toUrl(host, url, key);
  return (async function* () {
    try {
      yield* readReply(await send({ model, messages }, signal));
    } catch (error) {
      const reason = signal.aborted ? 'it did not finish in time' : reasonOf(error);
      const shown = cut(
        key === undefined ? reason : reason.replaceAll(key, '***'),
        assistantLimits.lineCharsMax,
      );
      throw new OrionError('CONFLICT', `The request to the model "${model}" failed: ${shown}`);
    }
  })();
}

/** Node's message for a broken response is only "aborted". */
const reasonOf = (error: unknown): string =>
  (error as NodeJS.ErrnoException).code === 'ECONNRESET' ? 'the connection was lost' : messageOf(error);

function toUrl({ lookup }: FeatureHost, url: string, key: string | undefined): Send {
  const headers = key === undefined ? {} : { authorization: `Bearer ${key}` };
  return (body, signal) =>
    requestCompletion({ url: `${url}/chat/completions`, lookup }, body, { headers, signal });
}

function toGateway({ peer: { view }, tunnels }: FeatureHost, model: string): Send {
  const names = [...view.services.values()].flatMap(({ spec }) => spec.model?.names ?? []);
  if (!names.includes(model))
    throw new OrionError('NOT_FOUND', `There is no model "${model}": see \`orion get models\`.`);
  const nodes = tunnels.gatewayNodes().slice(0, assistantLimits.gatewaysMax);
  if (nodes.length === 0)
    throw new OrionError('BUSY', 'No connected node runs a proxy that serves models: see `orion get nodes`.');
  return async (body, signal) => {
    let failure: unknown;
    for (const node of nodes) {
      signal.throwIfAborted();
      try {
        const connection = await tunnels.openGateway(node, signal);
        return await requestCompletion({ connection, path: '/v1/chat/completions' }, body, { signal });
      } catch (error) {
        failure = error;
      }
    }
    throw failure;
  };
}
