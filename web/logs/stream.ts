// Reads a log into a buffer while the tab is visible, and renders at most once per frame.

import { useMemo, useState } from 'preact/hooks';
import { pause } from '../../src/client/pause.ts';
import { isOrionError } from '../../src/lib/errors.ts';
import { limits } from '../../src/lib/limits.ts';
import { SeenLines } from '../../src/protocol/agent/seen-lines.ts';
import { failureText } from '../../src/views/live/failure-text.ts';
import { useWhileVisible } from '../live/responses.ts';
import { client } from '../session/session.ts';
import { LogBuffer } from './buffer.ts';

const retryMs = 2_000;

interface LogQuery {
  /** The name of a service, `job/NAME`, `run/NAME` or `app/NAME`. */
  readonly source: string;
  readonly replica: number | undefined;
  readonly tail: number;
  readonly previous: boolean;
  readonly access: boolean;
  /** The nodes send only lines with this text, however far back they are. */
  readonly search: string;
}

class LogStream {
  readonly buffer = new LogBuffer();
  problem: string | undefined;
  isComplete = false;
  readonly #seen = new SeenLines();
  readonly #query: LogQuery;

  constructor(query: LogQuery) {
    this.#query = query;
  }

  /** Continues after the last line of an earlier call. */
  async read(signal: AbortSignal, onChange: () => void): Promise<void> {
    const { source, search, ...options } = this.#query;
    // Between two slashes, it would be an expression. The buffer drops the lines that match only the rest.
    const grep = search.replace(/^\/+(?=.)/, '');
    while (!signal.aborted && !this.isComplete) {
      const tail = this.#seen.isEmpty ? options.tail : limits.logTailLinesMax;
      this.#seen.resume();
      try {
        await client.cluster(); // A quiet log gives no other sign that the peers are back.
        this.problem = undefined;
        onChange();
        for await (const line of client.logs(source, {
          ...options,
          ...(grep !== '' && { grep, ignoreCase: true }),
          tail,
          follow: !options.previous,
          signal,
        })) {
          if (signal.aborted) return;
          if (this.#seen.isNew(line)) this.buffer.add(line);
          onChange();
        }
        if (!signal.aborted) this.isComplete = true;
      } catch (error) {
        this.problem = failureText(error, 'page');
        this.isComplete = isOrionError(error, 'NOT_FOUND', 'MALFORMED', 'FORBIDDEN');
      }
      onChange();
      await pause(retryMs);
    }
  }
}

export function useLogStream(query: LogQuery): LogStream {
  const stream = useMemo(() => new LogStream(query), [JSON.stringify(query)]);
  const [, setDraws] = useState(0);
  useWhileVisible((signal) => {
    let frame: number | undefined;
    const draw = (): void => {
      frame = undefined;
      setDraws((count) => count + 1); // not the time of the frame: an equal state would not render
    };
    void stream.read(signal, () => (frame ??= requestAnimationFrame(draw)));
  }, stream);
  return stream;
}
