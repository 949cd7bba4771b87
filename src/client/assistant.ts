// The client of `/api/assistant/`, for Node.

import type { ChatBody, ChatLine, ChatMessage, FactsBody, PromptBody } from '../features/assistant/schema.ts';
import { isOrionError, OrionError } from '../lib/errors.ts';
import { textOf } from '../lib/http.ts';
import { nodeHttp } from '../platform/net/node-http.ts';
import { responseMsOf } from '../protocol/api/deadlines.ts';
import { problemError } from '../protocol/api/problem.ts';
import type { Connection } from './connection.ts';
import { textLines } from './event-stream.ts';
import { jsonBody } from './request-parts.ts';
import { SilenceTimer } from './silence.ts';

export class AssistantClient {
  readonly #connect: Connection['connect'];

  constructor(connect: Connection['connect']) {
    this.#connect = connect;
  }

  /** Bounded text about the cluster for a model, with secrets masked. */
  async facts(body: FactsBody): Promise<string> {
    return (JSON.parse(await textOf(this.#post('facts', body))) as { text: string }).text;
  }

  /** A question with the facts that it needs, for {@link chat}. */
  async prompt(body: PromptBody): Promise<ChatMessage[]> {
    return (JSON.parse(await textOf(this.#post('prompt', body))) as { messages: ChatMessage[] }).messages;
  }

  /** The pieces of a model's reply. The end of the iteration aborts the request. Throws CONFLICT if the model fails. */
  async *chat(body: ChatBody): AsyncGenerator<string, void, undefined> {
    for await (const text of textLines(this.#post('chat', body))) {
      const line = JSON.parse(text) as ChatLine;
      if ('error' in line) throw new OrionError('CONFLICT', line.error);
      if (line.text !== '') yield line.text;
    }
  }

  async *#post(name: string, value: object): AsyncGenerator<Uint8Array> {
    const stop = new AbortController();
    const request = {
      method: 'POST',
      path: `/api/assistant/${name}`,
      ...jsonBody(value),
      signal: stop.signal,
    };
    const silence = new SilenceTimer(responseMsOf(request.method, request.path), () => stop.abort());
    try {
      const chunks = await this.#connect(async (peer) => {
        silence.start();
        const { status, body } = await nodeHttp.stream(peer, request);
        if (status !== 200) throw problemError(status, await textOf(body));
        return body;
      });
      for await (const chunk of chunks) {
        silence.heard();
        yield chunk;
      }
    } catch (error) {
      if (isOrionError(error)) throw error;
      throw new OrionError('UNREACHABLE', 'Lost the connection to the leader. Try again.', { cause: error });
    } finally {
      silence.stop();
    }
  }
}
