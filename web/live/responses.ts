// Data that the watch does not carry. It is fetched while a view shows it and the tab is visible.

import { useEffect, useState } from 'preact/hooks';
import { isOrionError } from '../../src/lib/errors.ts';
import { failureText } from '../../src/views/live/failure-text.ts';
import { type Fetched, valueOf } from '../../src/views/model/response.ts';
import { store } from './store.ts';

const refreshMs = 10_000;

/** Requests again when `key` changes, and every few seconds. The last response stays until the next one, and during an outage. */
export function useResponse<T>(ask: () => Promise<T>, key?: unknown): Fetched<T> {
  const [response, setResponse] = useState<Fetched<T>>(undefined);
  const round = Math.floor(performance.now() / refreshMs); // needs no timer: a visible tab renders every second
  useEffect(() => {
    let isWanted = true;
    ask().then(
      (value) => isWanted && setResponse({ value }),
      (error: unknown) => {
        if (!isWanted) return;
        const isOutage = isOrionError(error, 'UNREACHABLE', 'CLUSTER_UNREACHABLE', 'NO_LEADER', 'NO_QUORUM'); // the banner reports these
        setResponse((last) =>
          isOutage && valueOf(last) !== undefined ? last : { error: failureText(error, 'page') },
        );
      },
    );
    return () => void (isWanted = false);
  }, [key, round]);
  return response;
}

/** Keeps `world.usage.now` current. */
export function useCurrentUsage(isNeeded: boolean): void {
  const { feed } = store;
  useEffect(() => {
    feed?.usage.query({ now: isNeeded, history: undefined });
    return () => feed?.usage.stop();
  }, [feed, isNeeded]);
}

/** Calls `start` whenever the tab becomes visible, and aborts its signal when the tab is hidden or `key` changes. */
export function useWhileVisible(start: (signal: AbortSignal) => void, key?: unknown): void {
  useEffect(() => {
    let stop: AbortController | undefined;
    const restart = (): void => {
      stop?.abort();
      stop = new AbortController();
      if (!document.hidden) start(stop.signal);
    };
    restart();
    document.addEventListener('visibilitychange', restart);
    return () => {
      stop?.abort();
      document.removeEventListener('visibilitychange', restart);
    };
  }, [key]);
}
