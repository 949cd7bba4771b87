// `tls`: plain HTTP gets only a redirect to HTTPS, also while the host has no certificate.
//
// If that redirect cannot lead to the site, its body says why. A browser would never show that body, so it gets an error page instead.

import { proxySetting } from '../../../model/network/setting-names.ts';
import type { Exchange } from '../exchange.ts';
import { refuse, sendRedirect, wantsHtml } from '../pages.ts';
import type { Middleware } from './middleware.ts';

export const httpsRedirect: Middleware = ({ tls }, { certificates, httpsPort }) => {
  if (tls === 'off') return undefined;
  return {
    onRequest(exchange, request, next) {
      if (exchange.requester.isSecure) return next(exchange, request);
      const { hostName } = request;
      const port = httpsPort() ?? 443;
      const url = `https://${hostName}${port === 443 ? '' : `:${port}`}${exchange.target}`;
      const text = obstacleOf(exchange, certificates.has(hostName));
      if (text === undefined) return sendRedirect(exchange, url);
      const isPage = wantsHtml(exchange);
      return refuse(
        exchange,
        isPage ? { status: 503, text } : { status: 308, text, headers: ['Location', url] },
      );
    },
  };
};

function obstacleOf(exchange: Exchange, hasCertificate: boolean): string | undefined {
  if (
    exchange.requester.via === undefined &&
    /^(?:https|wss)\b/i.test(exchange.header('x-forwarded-proto') ?? '')
  )
    return `This site needs HTTPS, and the proxy at ${exchange.client.address} connects over HTTP. If that proxy is yours, add it to \`trustedProxies\` in the setting \`${proxySetting}\`.`;
  return hasCertificate
    ? undefined
    : 'This site needs HTTPS, and has no certificate yet. Run `orion get certificates` for details.';
}
