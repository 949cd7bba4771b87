// Races peers and takes the first response.
//
// Requests are staggered because the first peer nearly always responds, which spares the others.

/** How long to wait for one peer before also trying the next, as RFC 8305 recommends for addresses. */
const apartMs = 250;

export interface Winner<T> {
  readonly peer: string;
  readonly value: T;
}

/**
 * Tries `peers` in order, 250 ms apart or as soon as one fails. Resolves with the first response and aborts the others, or with
 * undefined if all fail. Reports each failure to `onFailure`. `slackMs` extends the head start of each peer.
 */
export function firstResponse<T>(
  peers: readonly string[],
  ask: (peer: string, signal: AbortSignal) => Promise<T>,
  onFailure: (peer: string, error: unknown) => void,
  slackMs = 0,
): Promise<Winner<T> | undefined> {
  return new Promise((resolve) => {
    const losers = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let next = 0;
    let open = 0;
    let isOver = false;
    const settle = (winner: Winner<T> | undefined): void => {
      isOver = true;
      clearTimeout(timer);
      resolve(winner);
      losers.abort();
    };
    const askNext = (): void => {
      clearTimeout(timer);
      const peer = peers[next];
      if (peer === undefined) {
        if (open === 0) settle(undefined);
        return;
      }
      next += 1;
      open += 1;
      timer = setTimeout(askNext, apartMs + slackMs);
      ask(peer, losers.signal).then(
        (value) => {
          if (!isOver) settle({ peer, value });
        },
        (error: unknown) => {
          if (isOver) return;
          open -= 1;
          onFailure(peer, error);
          askNext();
        },
      );
    };
    askNext();
  });
}
