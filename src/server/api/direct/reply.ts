// The reply to a request on the direct path: the same text that Node's server would send, in one piece.

import { STATUS_CODES } from 'node:http';
import { assert } from '../../../lib/assert.ts';
import type { ApiReply, ApiRequest } from '../exchange.ts';

export class DirectReply implements ApiReply {
  readonly request: ApiRequest;
  readonly #keepAliveMs: number;
  readonly #onSent: (status: number, text: string) => void;
  #status = 200;
  /** Names and values in turn. */
  readonly #headers: (string | number)[] = [];
  #isSent = false;

  constructor(request: ApiRequest, keepAliveMs: number, onSent: (status: number, text: string) => void) {
    this.request = request;
    this.#keepAliveMs = keepAliveMs;
    this.#onSent = onSent;
  }

  code(status: number): void {
    this.#status = status;
  }

  /** `value` never comes from a request, and is not checked for line breaks. */
  header(name: string, value: string | number): void {
    const at = this.#headers.indexOf(name);
    if (at < 0) this.#headers.push(name, value);
    else this.#headers[at + 1] = value;
  }

  send(body?: string): void {
    assert(!this.#isSent, 'a request has one reply');
    this.#isSent = true;
    const headers = this.#headers;
    let text = `HTTP/1.1 ${this.#status} ${STATUS_CODES[this.#status]}\r\n`;
    for (let at = 0; at < headers.length; at += 2) text += `${headers[at]}: ${headers[at + 1]}\r\n`;
    if (body !== undefined) text += `content-length: ${Buffer.byteLength(body)}\r\n`;
    this.#onSent(this.#status, text + lastLines(this.#keepAliveMs) + (body ?? ''));
  }
}

let last = { second: 0, keepAliveMs: 0, text: '' };

/** They change once a second. */
function lastLines(keepAliveMs: number): string {
  const second = Math.floor(Date.now() / 1_000);
  if (second !== last.second || keepAliveMs !== last.keepAliveMs) {
    const date = `Date: ${new Date(second * 1_000).toUTCString()}`;
    const keepAlive = `Keep-Alive: timeout=${Math.floor(keepAliveMs / 1_000)}`;
    last = { second, keepAliveMs, text: [date, 'Connection: keep-alive', keepAlive, '\r\n'].join('\r\n') };
  }
  return last.text;
}
