// Scrapes replicas on the leader. Each scrape has its own tunnel, so it delays no heartbeat, and no proxy counts it as demand.
//
// Developers control the response, and the API shares its origin with the dashboard. So only listed headers pass in either
// direction, and a browser can neither render nor run the body.

import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Clock } from '../../lib/clock.ts';
import { messageOf, OrionError } from '../../lib/errors.ts';
import { MiB } from '../../lib/limits.ts';
import { requestStream, type StreamedResponse } from '../../platform/net/request.ts';
import { pickHeaders, negotiationHeaders } from '../../server/api/pass-on.ts';
import type { ReplyStream } from '../../server/api/reply-stream.ts';
import { textFormat } from './exposition.ts';
import { scrapeLimits } from './limits.ts';

export interface Scrape {
  readonly replica: string;
  readonly path: string;
  /** The client has sent these. */
  readonly headers: IncomingHttpHeaders;
  readonly connect: (signal: AbortSignal) => Promise<Duplex>;
}

type Sink = Pick<ReplyStream, 'start' | 'write' | 'end'>;

/** Without commas: a browser would use the last type of a list. */
const metricsType = /^(text\/plain|application\/(openmetrics-text|vnd\.google\.protobuf))( *;[\w .;="-]*)?$/i;

const tooLarge = `the response exceeds ${scrapeLimits.bytesMax / MiB} MiB`;

export class Scraper {
  readonly #clock: Clock;
  readonly #active = new Set<Scrape>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Throws BUSY or SCRAPE_FAILED. A failure after the start of the response aborts `sink` instead. */
  async relay(scrape: Scrape, sink: Sink): Promise<void> {
    this.#admit(scrape);
    const end = new AbortController();
    const cancel = this.#clock.after(scrapeLimits.timeoutMs, () => end.abort());
    try {
      const response = await requestMetrics(scrape, end.signal);
      sink.start(200, safeHeaders(response.headers), () => end.abort());
      await copy(response.body, sink, end.signal);
    } catch (error) {
      const reason = end.signal.aborted
        ? `no response within ${scrapeLimits.timeoutMs / 1_000} s`
        : messageOf(error);
      throw new OrionError(
        'SCRAPE_FAILED',
        `Cannot scrape ${scrape.path} of replica ${scrape.replica}: ${reason}`,
        { cause: error },
      );
    } finally {
      cancel();
      end.abort();
      this.#active.delete(scrape);
    }
  }

  #admit(scrape: Scrape): void {
    const ofReplica = [...this.#active].filter(({ replica }) => replica === scrape.replica).length;
    if (this.#active.size >= scrapeLimits.scrapesMax || ofReplica >= scrapeLimits.scrapesPerReplicaMax) {
      throw new OrionError('BUSY', 'Too many scrapes are in flight; retry later.');
    }
    this.#active.add(scrape);
  }
}

async function requestMetrics(scrape: Scrape, signal: AbortSignal): Promise<StreamedResponse> {
  const headers = {
    ...pickHeaders(scrape.headers, negotiationHeaders),
    host: 'localhost',
    'user-agent': 'orion',
  };
  const response = await requestStream(
    { connection: await scrape.connect(signal), path: scrape.path },
    { headers, signal, bytesMax: scrapeLimits.bytesMax },
  );
  if (response.status !== 200) throw new Error(`it responded with status ${response.status}`);
  if (Number(response.headers['content-length']) > scrapeLimits.bytesMax) throw new Error(tooLarge);
  return response;
}

function safeHeaders(headers: IncomingHttpHeaders): Record<string, string> {
  const type = headers['content-type'] ?? '';
  return {
    ...pickHeaders(headers, ['content-encoding']),
    'content-type': metricsType.test(type) ? type : textFormat,
    'x-content-type-options': 'nosniff',
    'content-security-policy': "default-src 'none'; sandbox",
  };
}

async function copy(body: AsyncIterable<Buffer>, sink: Sink, signal: AbortSignal): Promise<void> {
  const abort = (): void => sink.end(new OrionError('SCRAPE_FAILED', 'The response is incomplete.'));
  signal.addEventListener('abort', abort); // also ends a write that waits for a slow client
  try {
    for await (const chunk of body) await sink.write(chunk);
    sink.end();
  } catch {
    abort();
  } finally {
    signal.removeEventListener('abort', abort);
  }
}
