// `POST /api/assistant/{facts,prompt,chat}`. They need the agents, so the leader serves them.

import type { FastifyReply } from 'fastify';
import type { Clock } from '../../lib/clock.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import type { BodyName } from '../../protocol/api/request-bodies.ts';
import { sendJson } from '../../server/api/context.ts';
import { type BodyOf, type Call, handle, type Handler } from '../../server/api/handle.ts';
import { ReplyStream } from '../../server/api/reply-stream.ts';
import { viewerOf } from '../../server/api/resources/visible.ts';
import { jsonResponse, type Route, type Spec, unavailable } from '../../server/api/spec/route.ts';
import type { Assistant } from './assistant.ts';
import { assistantLimits } from './limits.ts';
import type { ChatLine } from './schema.ts';

const ndjson = 'application/x-ndjson';
const common = {
  method: 'post',
  tag: 'assistant',
  errors: ['INVALID', 'NOT_FOUND', ...unavailable],
} as const;

export const assistantSpec = {
  facts: {
    ...common,
    path: '/api/assistant/facts',
    access: 'readonly',
    linked: true,
    summary: 'Describe the cluster for a model',
    body: { schema: 'FactsBody', required: true },
    responses: { 200: jsonResponse('Facts', 'bounded text, with secrets masked') },
  },
  prompt: {
    ...common,
    path: '/api/assistant/prompt',
    access: 'readonly',
    linked: true,
    summary: 'Build the prompt for a question about the cluster',
    body: { schema: 'PromptBody', required: true },
    responses: { 200: jsonResponse('Prompt', 'the prompt; it was not sent to a model') },
  },
  chat: {
    ...common,
    path: '/api/assistant/chat',
    access: 'developer',
    linked: true,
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
} as const satisfies Spec;

export function assistantRoutes(load: () => Promise<Assistant>, clock: Clock): readonly Handler[] {
  let chats = 0;

  function handleOnLeader<Body extends BodyName>(
    route: Route<string, Body>,
    serve: (assistant: Assistant, body: BodyOf<Body>, call: Call) => Promise<FastifyReply>,
  ): Handler {
    return handle(route, async (call) => {
      const { context, isLeader, forward } = call;
      if (!isLeader()) return forward();
      const body = await call.readBody({ required: [] });
      await context.controlPlane.readBarrier();
      return serve(await load(), body, call);
    });
  }

  return [
    handleOnLeader(assistantSpec.facts, async (assistant, body, { request, reply }) =>
      sendJson(reply, 200, { text: await assistant.facts(body, viewerOf(request.raw)) }),
    ),

    handleOnLeader(assistantSpec.prompt, async (assistant, body, { request, reply }) =>
      sendJson(reply, 200, { messages: await assistant.prompt(body, viewerOf(request.raw)) }),
    ),

    handleOnLeader(assistantSpec.chat, async (assistant, body, { context, request, reply }) => {
      if (chats >= assistantLimits.chatsMax)
        throw new OrionError('BUSY', 'Too many chats are in flight; retry later.');
      const stop = new AbortController();
      const pieces = assistant.chat(body, stop.signal);
      const stream = new ReplyStream(request, reply, context.clients);
      stream.start(200, { 'content-type': ndjson }, () => stop.abort());
      const cancel = clock.after(assistantLimits.chatMs, () => stop.abort());
      chats += 1;
      await relay(pieces, stream, clock);
      chats -= 1;
      cancel();
      return reply;
    }),
  ];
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
