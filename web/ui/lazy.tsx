// Components whose code is loaded when they are first shown, which keeps the first view small.

import type { FunctionComponent, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';

const preloadAfterMs = 10_000;
const loaders: (() => Promise<unknown>)[] = [];

async function preload(): Promise<void> {
  // One at a time, which leaves the browser's connections free for the API. A loaded module may add loaders.
  for (let load = loaders.shift(); load !== undefined; load = loaders.shift()) await load().catch(() => {});
}

/**
 * Code comes only from the peer that served the page. A page that stays open fetches its remaining views, so that they
 * work after that peer has failed. Returns the function that cancels it.
 */
export function schedulePreload(): () => void {
  const timer = setTimeout(() => void preload(), preloadAfterMs);
  return () => clearTimeout(timer);
}

export function preloaded<Code>(load: () => Promise<Code>): () => Promise<Code> {
  loaders.push(load);
  return load;
}

export const Loading = (): VNode => (
  <p class="dim" aria-busy="true">
    Loading…
  </p>
);

export const NotLoaded = (): VNode => (
  <p class="notice bad" role="alert">
    This part of the dashboard did not load: {location.host} is down or was upgraded. Reload the page, or open
    it on another peer.
  </p>
);

export function lazy<Props extends object>(
  load: () => Promise<FunctionComponent<Props>>,
  { isPreloaded = true } = {},
): FunctionComponent<Props> {
  let Loaded: FunctionComponent<Props> | undefined;
  const loadOnce = async (): Promise<void> => {
    Loaded ??= await load();
  };
  if (isPreloaded) loaders.push(loadOnce);
  return function Lazy(props) {
    const [state, setState] = useState<'loading' | 'loaded' | 'failed'>('loading');
    useEffect(() => {
      loadOnce().then(
        () => setState('loaded'),
        () => setState('failed'),
      );
    }, []);
    if (Loaded !== undefined) return <Loaded {...props} />;
    return state === 'loading' ? <Loading /> : <NotLoaded />;
  };
}
