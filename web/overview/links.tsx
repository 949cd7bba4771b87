// The URLs of a service as links that open in a new tab.

import type { VNode } from 'preact';
import { endpointsIn, isBrowsable } from '../../src/views/apps/endpoints.ts';
import { printable } from '../../src/views/text.ts';
import { store } from '../live/store.ts';

export const Url = ({ url }: { readonly url: string }): VNode =>
  isBrowsable(url) ? (
    <a class="url" href={url} target="_blank" rel="noreferrer">
      {printable(url.replace(/^https?:\/\/|\/$/g, ''))}
    </a>
  ) : (
    <span class="url">{printable(url)}</span>
  );

export const Urls = ({
  urls,
  max = 3,
}: {
  readonly urls: readonly string[];
  readonly max?: number;
}): VNode => (
  <span class="urls">
    {urls.slice(0, max).map((url) => (
      <Url key={url} url={url} />
    ))}
    {urls.length > max && <span class="dim">and {urls.length - max} more</span>}
  </span>
);

export function ServiceLinks({ name }: { readonly name: string }): VNode | null {
  const service = store.world.services.get(name);
  const urls = service === undefined ? [] : endpointsIn(store.world).of(service);
  return urls.length === 0 ? null : <Urls urls={urls} />;
}
