// The URL is the state of navigation. Views use plain links; a click on one changes the URL without loading the page again.

import { inCluster, keepLinksInCluster, member } from './federation/member.ts';
import { Signal, useSignal } from './signal.ts';

const current = new Signal(new URL(location.href));

export const useUrl = (): URL => useSignal(current);

export function navigate(to: string, { replace = false } = {}): void {
  history[replace ? 'replaceState' : 'pushState'](null, '', inCluster(to));
  current.set(new URL(location.href));
  if (!replace) scrollTo(0, 0);
}

/** A query parameter as state; '' stands for an absent one. A change adds no history entry. */
export function useParam(name: string): readonly [string, (value: string) => void] {
  const set = (value: string): void => {
    const url = new URL(location.href);
    if (value === '') url.searchParams.delete(name);
    else url.searchParams.set(name, value);
    navigate(url.href, { replace: true });
  };
  return [useUrl().searchParams.get(name) ?? '', set];
}

export function startRouter(): void {
  if (member !== undefined) keepLinksInCluster();
  addEventListener('popstate', () => current.set(new URL(location.href)));
  addEventListener('click', (event) => {
    const link = (event.target as Element).closest('a');
    if (link?.origin !== location.origin || link.target + link.download + link.hash !== '') return;
    if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    navigate(link.href);
  });
}
