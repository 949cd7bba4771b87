// Reports when a watch loses its peers and when it resumes, so that users know why the output has paused.

import type { WatchPeer } from '../../client/watch.ts';

export class Outages {
  readonly #say: (text: string) => void;
  #isOut = false;

  constructor(say: (text: string) => void) {
    this.#say = say;
  }

  readonly onPeer = ({ kind, peer, reason }: WatchPeer): void => {
    if (kind === 'trying' && reason !== undefined && !this.#isOut) {
      this.#isOut = true;
      this.#say(`the watch was interrupted (${reason}); retrying`);
    }
    if (kind === 'open' && this.#isOut) {
      this.#isOut = false;
      this.#say(`the watch resumed on ${peer}`);
    }
  };
}
