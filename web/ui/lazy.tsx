// Components whose code is loaded when they are first shown, which keeps the first view small.

import type { FunctionComponent } from 'preact';
import { useEffect, useState } from 'preact/hooks';

export function lazy<Props extends object>(
  load: () => Promise<FunctionComponent<Props>>,
): FunctionComponent<Props> {
  let Loaded: FunctionComponent<Props> | undefined;
  return function Lazy(props) {
    const [state, setState] = useState<'loading' | 'loaded' | 'failed'>('loading');
    useEffect(() => {
      load().then(
        (component) => {
          Loaded = component;
          setState('loaded');
        },
        () => setState('failed'),
      );
    }, []);
    if (Loaded !== undefined) return <Loaded {...props} />;
    if (state === 'loading')
      return (
        <p class="dim" aria-busy="true">
          Loading…
        </p>
      );
    return (
      <p class="notice bad" role="alert">
        This part of the dashboard did not load: {location.host} is down or was upgraded. Reload the page, or
        open it on another peer.
      </p>
    );
  };
}
