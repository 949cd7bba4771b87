// Responses that are costly, or that a user confirms, and so must not change by themselves.

import { useEffect, useState } from 'preact/hooks';
import { fetched } from '../../src/views/live/failure-text.ts';
import type { Fetched } from '../../src/views/model/response.ts';

/** Requests again only when `key` changes. The last response stays until the next one. The signal aborts when it is no longer wanted. */
export function useOnce<T>(ask: (signal: AbortSignal) => Promise<T>, key?: unknown): Fetched<T> {
  const [response, setResponse] = useState<Fetched<T>>(undefined);
  useEffect(() => {
    const stop = new AbortController();
    void fetched(ask(stop.signal), 'page').then((result) => stop.signal.aborted || setResponse(result));
    return () => stop.abort();
  }, [key]);
  return response;
}
