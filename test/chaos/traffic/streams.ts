// One watch over one connection, as server-sent events or over a WebSocket, message by message.

import http from 'node:http';
import { WebSocket } from 'ws';

export interface Message {
  readonly event: string;
  readonly id: number | undefined;
  readonly data: string;
}

interface StreamOptions {
  /** URL of the peer's API. */
  readonly api: string;
  /** Path and query. */
  readonly target: string;
  readonly agent: http.Agent;
  readonly headers: Readonly<Record<string, string>>;
  readonly onMessage: (message: Message) => void;
  /** Once, however it ended: an answer that is no stream, an end, a reset. */
  readonly onEnd: (why: string) => void;
}

/** Returns a function that closes the stream. */
export type Open = (options: StreamOptions) => () => void;

export const openEvents: Open = ({ api, target, agent, headers, onMessage, onEnd }) => {
  let ended = false;
  const end = (why: string): void => {
    if (!ended) onEnd(why);
    ended = true;
  };
  const request = http.get(`${api}${target}`, { agent, headers }, (response) => {
    let text = '';
    response.setEncoding('utf8');
    response.on('data', (chunk: string) => {
      if (response.statusCode !== 200) return end(`${response.statusCode} ${chunk}`);
      text += chunk;
      const parts = text.split('\n\n');
      text = parts.pop() ?? '';
      for (const part of parts) if (!ended) onMessage(messageOf(part));
    });
    response.on('close', () => end('it ended'));
  });
  request.on('error', (error) => end(error.message));
  return () => {
    ended = true;
    request.destroy();
  };
};

function messageOf(text: string): Message {
  const fields = new Map(
    text.split('\n').map((line): [string, string] => {
      const colon = line.indexOf(': ');
      return [line.slice(0, colon), line.slice(colon + 2)];
    }),
  );
  const id = fields.get('id');
  return {
    event: fields.get('event') ?? '',
    id: id === undefined ? undefined : Number(id),
    data: fields.get('data') ?? '',
  };
}

export const openSocket: Open = ({ api, target, agent, headers, onMessage, onEnd }) => {
  const socket = new WebSocket(`${api.replace(/^http/, 'ws')}${target}`, { agent, headers });
  let ended = false;
  const end = (why: string): void => {
    if (!ended) onEnd(why);
    ended = true;
  };
  socket.on('message', (bytes: Buffer) => {
    if (ended) return;
    const { event, id, data } = JSON.parse(bytes.toString()) as { event: string; id?: string; data: unknown };
    onMessage({ event, id: id === undefined ? undefined : Number(id), data: JSON.stringify(data) });
  });
  socket.on('close', () => end('it ended'));
  socket.on('error', (error) => end(error.message));
  return () => {
    ended = true;
    socket.terminate();
  };
};
