// The proxy's own responses: error pages and redirects.

import type { Exchange } from './exchange.ts';

const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

const page = (title: string, text: string): string =>
  `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<title>${title}</title>
<style>
  body { font: 1.1rem/1.5 system-ui, sans-serif; margin: 20vh auto; max-width: 36rem; padding: 0 1rem; }
  @media (prefers-color-scheme: dark) { body { background: #111; color: #eee; } }
</style>
<h1>${title}</h1>
<p>${escaped(text).replaceAll(/`([^`]+)`/g, '<code>$1</code>')}</p>
</html>
`;

const titles: Readonly<Record<number, string>> = {
  400: 'Bad request',
  401: 'Login required',
  403: 'Forbidden',
  404: 'Not found',
  405: 'Method not allowed',
  408: 'Request timeout',
  413: 'Request too large',
  431: 'Headers too large',
  502: 'Bad gateway',
  503: 'Service unavailable',
  504: 'Gateway timeout',
  508: 'Loop detected',
};

export interface Refusal {
  readonly status: number;
  /** One sentence, optionally followed by a hint. */
  readonly text: string;
  readonly headers?: readonly string[];
  /** The route's custom HTML, sent in place of the text. */
  readonly errorPage?: string | undefined;
}

export const wantsHtml = (exchange: Exchange): boolean =>
  exchange.header('accept')?.includes('text/html') === true;

/** Responds with an error, or aborts a response that has already begun. */
export function refuse(exchange: Exchange, { status, text, headers = [], errorPage }: Refusal): void {
  exchange.problem ??= text;
  if (exchange.isClosed) return;
  if (exchange.status !== 0) return exchange.abort();
  const isHtml = errorPage !== undefined || wantsHtml(exchange);
  const type = isHtml ? 'text/html; charset=utf-8' : 'text/plain; charset=utf-8';
  exchange.reply(
    status,
    ['Content-Type', type, 'Cache-Control', 'no-store', ...headers],
    errorPage ?? (isHtml ? page(titles[status] ?? 'Error', text) : `${text}\n`),
  );
}

export const bodyTooLarge = (bytesMax: number): string =>
  `The request body exceeds this route's limit of ${bytesMax} bytes.`;

/** Browsers may cache it for an hour only, because a route can change. */
export const sendRedirect = (exchange: Exchange, url: string): void =>
  exchange.reply(308, ['Location', url, 'Cache-Control', 'max-age=3600'], '');
