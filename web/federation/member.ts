// The member of the federation that this page shows, from `?cluster=NAME`.
//
// A switch loads the page again, so no data, draft or open dialog of one cluster can reach another.

import { options } from 'preact';
import { nameFrom } from '../../src/model/names.ts';

const given = new URLSearchParams(location.search).get('cluster');

/** Undefined for the cluster that serves the page. */
export const member = given ? nameFrom(given) : undefined;

/** A URL of the dashboard, for the cluster of this page. */
export function inCluster(to: string): string {
  if (member === undefined) return to;
  const url = new URL(to, location.href);
  url.searchParams.set('cluster', member);
  return url.href;
}

/** Adds the member to every link without a `target`, so that a new tab or a copied link stays in its cluster. */
export function keepLinksInCluster(): void {
  const next = options.vnode?.bind(options);
  options.vnode = (vnode) => {
    const props = vnode.props as { href?: string; readonly target?: string };
    if (vnode.type === 'a' && props.target === undefined && props.href?.startsWith('/'))
      props.href = inCluster(props.href);
    next?.(vnode);
  };
}
