// `POST /api/assistant/{facts,prompt,chat}`. They need the agents, so the leader serves them.

import type { FastifyInstance, FastifyReply } from 'fastify';
import type { z } from 'zod';
import { present } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { parseFields } from '../../model/documents/parse-fields.ts';
import { type ApiContext, type Assistant, sendJson } from '../../server/api/context.ts';
import { passOn } from '../../server/api/pass-on.ts';
import { ReplyStream } from '../../server/api/reply-stream.ts';
import { bodyTextOf, queryOf } from '../../server/api/request.ts';
import { viewerOf } from '../../server/api/resources/visible.ts';
import { allowResponse } from '../../server/api/serving.ts';
import { jsonResponse, type Route, unavailable } from '../../server/api/spec/route.ts';
import { assistantLimits } from './limits.ts';
import { assistantModel, type ChatLine } from './schema.ts';

const ndjson = 'application/x-ndjson';
const common = {
  method: 'post',
  tag: 'assistant',
  errors: ['INVALID', 'NOT_FOUND', ...unavailable],
} as const;

export const assistantSpec: readonly Route[] = [
  {
    ...common,
    path: '/api/assistant/facts',
    access: 'readonly',
    summary: 'Describe the cluster for a model',
    body: { schema: 'FactsBody', required: true },
    responses: { 200: jsonResponse('Facts', 'bounded text, with secrets masked') },
  },
  {
    ...common,
    path: '/api/assistant/prompt',
    access: 'readonly',
    summary: 'Build the prompt for a question about the cluster',
    body: { schema: 'PromptBody', required: true },
    responses: { 200: jsonResponse('Prompt', 'the prompt; it was not sent to a model') },
  },
  {
    ...common,
    path: '/api/assistant/chat',
    access: 'developer',
    summary: 'Send a conversation to a model',
    body: { schema: 'ChatBody', required: true },
    responses: {
      200: {
        description:
          'a line {"text"} for each piece of the reply, which may be empty; after a failure, a last line {"error"}',
        content: { type: ndjson, schema: { type: 'string' } },
      },
    },
    errors: ['CONFLICT', ...common.errors],
  },
];

export function assistantRoutes(app: FastifyInstance, context: ApiContext, clock: Clock): void {
  const { controlPlane, bodies, clients } = context;
  const { FactsBody, PromptBody, ChatBody } = assistantModel.bodies;
  let chats = 0;

  function onLeader<Schema extends z.ZodObject>(
    name: string,
    schema: Schema,
    serve: (assistant: Assistant, body: z.infer<Schema>, reply: FastifyReply) => Promise<FastifyReply>,
  ): void {
    app.post(`/api/assistant/${name}`, async (request, reply) => {
      queryOf(request, []);
      allowResponse(request, assistantLimits.silenceMs);
      if (controlPlane.controlTerm() === undefined)
        return passOn(context, request, reply, assistantLimits.silenceMs);
      const fields = await bodies.fields(bodyTextOf(request), {
        required: [],
        optional: Object.keys(schema.shape),
      });
      const body = parseFields(schema, fields);
      await controlPlane.readBarrier();
      return serve(await present(context.assistant, 'a peer has an assistant')(), body, reply);
    });
  }

  onLeader('facts', FactsBody, async (assistant, body, reply) =>
    sendJson(reply, 200, { text: await assistant.facts(body, viewerOf(reply.request.raw)) }),
  );

  onLeader('prompt', PromptBody, async (assistant, body, reply) =>
    sendJson(reply, 200, { messages: await assistant.prompt(body, viewerOf(reply.request.raw)) }),
  );

  onLeader('chat', ChatBody, async (assistant, body, reply) => {
    if (chats >= assistantLimits.chatsMax)
      throw new OrionError('BUSY', 'Too many chats are in flight; retry later.');
    const stop = new AbortController();
    const pieces = assistant.chat(body, stop.signal);
    const stream = new ReplyStream(reply.request, reply, clients);
    stream.start(200, { 'content-type': ndjson }, () => stop.abort());
    const cancel = clock.after(assistantLimits.chatMs, () => stop.abort());
    chats += 1;
    await relay(pieces, stream, clock);
    chats -= 1;
    cancel();
    return reply;
  });
}

/** Never rejects. */
async function relay(pieces: AsyncIterable<string>, stream: ReplyStream, clock: Clock): Promise<void> {
  const write = (line: ChatLine): Promise<void> => stream.write(`${JSON.stringify(line)}\n`);
  const keepAlive = (): void => {
    void write({ text: '' });
    cancel = clock.after(assistantLimits.keepAliveMs, keepAlive);
  };
  let cancel = clock.after(assistantLimits.keepAliveMs, keepAlive);
  try {
    for await (const text of pieces) await write({ text });
  } catch (error) {
    void write({ error: messageOf(error) });
  }
  cancel();
  stream.end();
}
