// Counts the tokens of one request from the `usage` in its response, without buffering or parsing the body.
// Without a usage, as after an abort, it estimates the prompt from its size, and counts one token for each streamed event. If a
// whole stream has none, the length of its text counts too, because some servers send many tokens in one event.

import type { UsageCounts } from '../../../features/llm/schema.ts';
import type { AdmittedRequest, Meter } from '../admission.ts';
import { keyLimits } from './limits.ts';

/** Cannot match generated text, because quotes in a JSON string are escaped. */
const countPattern = /"(prompt|input|completion|output)_tokens"\s*:\s*(\d{1,9})/g;
const textPattern = /"(?:content|text|reasoning|reasoning_content|arguments)"\s*:\s*"((?:[^"\\]|\\.)*)"/g;
/** Longer than a match, which may span two chunks. */
const overlapChars = 64;

type OnUsage = (model: string, counts: Partial<UsageCounts>) => void;

export class TokenMeter implements Meter {
  readonly #request: AdmittedRequest;
  readonly #onUsage: OnUsage;
  /** The model whose server has the request. */
  #model: string | undefined;
  #format: 'events' | 'json' | 'other' | 'error' = 'other';
  /** The end of the body so far. It is decoded as Latin-1, which preserves bytes. */
  #tail = '';
  #input: number | undefined;
  #output: number | undefined;
  #eventsSinceUsage = 0;
  #tokensByLength = 0;
  #isComplete = false;
  /** Inside the event that the client did not ask for. */
  #isDropping = false;

  constructor(request: AdmittedRequest, onUsage: OnUsage) {
    this.#request = request;
    this.#onUsage = onUsage;
  }

  onSent(model: string): void {
    this.#model = model;
  }

  onHead(status: number, contentType = ''): void {
    if (status >= 300) this.#format = 'error';
    else if (/^text\/event-stream/i.test(contentType)) this.#format = 'events';
    else if (/json/i.test(contentType)) this.#format = 'json';
  }

  onBody(data: Buffer, isLast: boolean): Buffer {
    this.#isComplete = isLast;
    if (this.#format !== 'events' && this.#format !== 'json') return data;
    const text = this.#tail + data.toString('latin1');
    if (this.#format === 'json') {
      this.#readCounts(text);
      this.#tail = text.slice(-overlapChars);
      return data;
    }
    const linesEnd = text.lastIndexOf('\n') + 1;
    const end = isLast || text.length - linesEnd > keyLimits.lineBytesMax ? text.length : linesEnd;
    this.#tail = text.slice(end);
    const lines = text.slice(0, end).match(/[^\n]*\n|[^\n]+/g) ?? [];
    const kept = lines.filter((line) => this.#readLine(line));
    return this.#request.isUsageAdded ? Buffer.from(kept.join(''), 'latin1') : data;
  }

  onEnd(): void {
    const { model, bodyBytes } = this.#request;
    if (this.#model === undefined || this.#format === 'error')
      return this.#onUsage(this.#model ?? model, { requests: 1 });
    const estimate = Math.min(Math.ceil(bodyBytes / keyLimits.bytesPerToken), keyLimits.estimatedTokensMax);
    const output = this.#isComplete
      ? (this.#output ?? this.#tokensByLength)
      : (this.#output ?? 0) + this.#eventsSinceUsage;
    this.#onUsage(this.#model, {
      requests: 1,
      inputTokens: this.#input ?? estimate,
      outputTokens: output,
    });
  }

  /** Returns false for the lines of an event that has only the usage. */
  #readLine(line: string): boolean {
    if (this.#isDropping) {
      this.#isDropping = line.trim() !== '';
      return false;
    }
    const isEvent = /^data: ?\{/.test(line);
    if (isEvent) {
      this.#eventsSinceUsage += 1;
      this.#tokensByLength += estimateTokens(line);
    }
    if (!this.#readCounts(line)) return true;
    this.#eventsSinceUsage = 0;
    this.#isDropping = isEvent && /"choices"\s*:\s*\[\s*\]/.test(line);
    return !this.#isDropping;
  }

  /** Keeps the highest counts, because some servers send running totals. Returns whether `text` has any. */
  #readCounts(text: string): boolean {
    const matches = [...text.matchAll(countPattern)];
    for (const [, name, count] of matches) {
      if (name === 'prompt' || name === 'input') this.#input = Math.max(this.#input ?? 0, Number(count));
      else this.#output = Math.max(this.#output ?? 0, Number(count));
    }
    return matches.length > 0;
  }
}

function estimateTokens(event: string): number {
  let bytes = 0;
  for (const [, text = ''] of event.matchAll(textPattern)) bytes += text.length;
  return Math.max(1, Math.floor(bytes / keyLimits.bytesPerToken));
}
