// Shows how current the page is: the connected peer, the age of the data, and cluster warnings.

import type { VNode } from 'preact';
import { rebalanceNote } from '../../src/views/model/rebalance-progress.ts';
import { printable } from '../../src/views/text.ts';
import { member } from '../federation/member.ts';
import { store } from '../live/store.ts';
import { may } from '../session/session.ts';
import { capitalized } from '../ui/text.tsx';
import { withActions } from './with-actions.ts';

/** The member list may name a peer with another scheme than the page uses. */
const hostOf = (url: string): string => url.split('/')[2] ?? url;

const peerName = (url: string): string =>
  member !== undefined
    ? `hub ${hostOf(url)}`
    : (store.world.cluster?.peers.find(({ api }) => hostOf(api) === hostOf(url))?.id ?? hostOf(url));

export function Liveness(): VNode {
  const { freshness, world } = store;
  const nowMs = performance.now();
  const isLive = freshness.isLive(nowMs);
  return (
    <p class="liveness small">
      <span class={`dot ${isLive ? 'good' : 'warn'}`} />
      <span class="strong" aria-live="polite">
        {isLive ? 'Live' : world.listed ? 'Stale' : 'Connecting'}
      </span>{' '}
      <span class="dim">
        {isLive
          ? `from ${peerName(freshness.peer ?? '')}`
          : `for ${Math.floor(freshness.ageMs(nowMs) / 1_000)} s`}
      </span>
    </p>
  );
}

/** The first lists may take this long before the page calls itself disconnected. */
const loadingMs = { firstAttempt: 30_000, later: 3_000 };

export function Banners(): VNode {
  const { freshness, world } = store;
  const nowMs = performance.now();
  const patienceMs = freshness.isFirstAttempt ? loadingMs.firstAttempt : loadingMs.later;
  const isLoading = world.stats === undefined && freshness.ageMs(nowMs) < patienceMs;
  const banner = isLoading ? undefined : freshness.banner(nowMs, peerName);
  const note = rebalanceNote(world);
  return (
    <>
      {banner && <p class={`notice banner ${banner.tone}`}>{printable(banner.text)}</p>}
      {note && (
        <p class="notice accent row spread">
          {capitalized(note)}.
          {may('admin') && (
            <button onClick={() => withActions((actions) => actions.endRebalance())}>
              Stop after this move
            </button>
          )}
        </p>
      )}
    </>
  );
}
