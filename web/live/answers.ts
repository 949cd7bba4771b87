// Data that the watch does not carry. It is fetched while a view shows it and the tab is visible.

import { useEffect, useState } from 'preact/hooks';
import { failureText } from '../../tui/failure-text.ts';
import type { Answer } from '../../tui/model/answer.ts';
import { store } from './store.ts';

const refreshMs = 10_000;

/** Asks again when `key` changes, and every few seconds. The last answer stays until the next one arrives. */
export function useAnswer<T>(ask: () => Promise<T>, key?: unknown): Answer<T> {
  const [answer, setAnswer] = useState<Answer<T>>(undefined);
  const round = Math.floor(performance.now() / refreshMs); // needs no timer: a visible tab renders every second
  useEffect(() => {
    let isWanted = true;
    ask().then(
      (value) => isWanted && setAnswer({ value }),
      (error: unknown) => isWanted && setAnswer({ error: failureText(error) }),
    );
    return () => void (isWanted = false);
  }, [key, round]);
  return answer;
}

/** Keeps `world.usage.now` current. */
export function useCurrentUsage(isNeeded: boolean): void {
  const { feed } = store;
  useEffect(() => {
    feed?.usage.wish({ now: isNeeded, history: undefined });
    return () => feed?.usage.stop();
  }, [feed, isNeeded]);
}
