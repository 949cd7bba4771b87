// One streamed chat completion from an OpenAI-compatible server. It follows no redirects.

import { STATUS_CODES } from 'node:http';
import { z } from 'zod';
import { serverEvents } from '../../client/event-stream.ts';
import { textOf } from '../../lib/http.ts';
import {
  type Destination,
  limitBody,
  type RequestOptions,
  requestStream,
  type StreamedResponse,
} from '../../platform/net/request.ts';
import { assistantLimits } from './limits.ts';
import type { ChatBody } from './schema.ts';

const eventSchema = z.object({
  error: z
    .union([z.string(), z.object({ message: z.string() }).transform(({ message }) => message)])
    .nullish(),
  choices: z
    .array(
      z.object({
        delta: z.object({ content: z.string().nullish() }).nullish(),
        finish_reason: z.string().nullish(),
      }),
    )
    .nullish(),
});

/** Resolves when the response begins. */
export const requestCompletion = (
  to: Destination,
  body: ChatBody,
  { headers, signal }: Pick<RequestOptions, 'headers' | 'signal'>,
): Promise<StreamedResponse> =>
  requestStream(to, {
    method: 'POST',
    headers: { ...headers, 'content-type': 'application/json', 'user-agent': 'orion' },
    body: JSON.stringify({ ...body, stream: true }),
    signal,
    bytesMax: assistantLimits.responseBytesMax,
  });

/** Yields the pieces of the reply. Throws if it is an error or incomplete. */
export async function* readReply({ status, body }: StreamedResponse): AsyncGenerator<string> {
  // The text of such an error often quotes a part of the key.
  if (status === 401 || status === 403) throw new Error(`HTTP ${status}: check the secret with its API key`);
  if (status !== 200) {
    const text = await textOf(limitBody(body, assistantLimits.errorBytesMax)).catch(() => '');
    throw new Error(`HTTP ${status}: ${parseEvent(text)?.error ?? STATUS_CODES[status]}`);
  }
  let isFinished = false;
  for await (const { data } of serverEvents(body)) {
    const { error, choices } = parseEvent(data) ?? {};
    if (error) throw new Error(error);
    const [choice] = choices ?? [];
    if (choice?.delta?.content) yield choice.delta.content;
    isFinished ||= data === '[DONE]' || Boolean(choice?.finish_reason);
  }
  if (!isFinished) throw new Error('the response is not a complete stream of a chat completion');
}

function parseEvent(text: string): z.infer<typeof eventSchema> | undefined {
  try {
    return eventSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}
