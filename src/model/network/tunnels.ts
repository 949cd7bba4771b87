// Tunnels that make their visitors look private (private-hosts.ts), because they connect from a private address, and the proxies do not
// trust them to name the client.

import { validOrUndefined } from '../documents/yaml-setting.ts';
import { appRanges, containsRange } from './app-ranges.ts';
import { proxyKindOf } from './own-proxies.ts';
import { parseProxyOptions } from './proxy-options.ts';
import { proxySetting } from './setting-names.ts';

export interface Tunnel {
  readonly name: string;
  /** It uses the network of its machine. */
  readonly isOnHost: boolean;
}

/** `program`: the short name of an image, or a command. `words`: its arguments, and the names of its variables. */
export const isTunnelProgram = (program: string, words: readonly string[] = []): boolean =>
  proxyKindOf(program) === 'tunnel' ||
  (program === 'tailscale' && words.some((word) => /\bfunnel\b|^TS_SERVE_CONFIG$/.test(word)));

/** Undefined if all of `tunnels` are trusted. `options`: the text of the setting `orion-proxy`. */
export function tunnelWarningOf(
  tunnels: readonly Tunnel[],
  options = '',
): { readonly problem: string; readonly hint: string } | undefined {
  const trusted = validOrUndefined(parseProxyOptions, options)?.trustedProxies ?? [];
  // A container gets another subnet on each node.
  const missingFor = ({ isOnHost }: Tunnel): readonly string[] =>
    (isOnHost ? ['127.0.0.1'] : appRanges).filter(
      (range) => !trusted.some((one) => containsRange(one, range)),
    );
  const untrusted = tunnels.filter((one) => missingFor(one).length > 0);
  if (untrusted.length === 0) return undefined;
  const names = [...new Set(untrusted.map(({ name }) => name))].join(', ');
  const loopback = untrusted.some(({ isOnHost }) => isOnHost) ? ['::1'] : [];
  const ranges = JSON.stringify([...new Set([...trusted, ...untrusted.flatMap(missingFor), ...loopback])]);
  return {
    problem: `visitors who reach orion's proxy through ${names} look private, and can use routes with private hosts`,
    hint: `let the tunnel connect to its own node, and run \`orion setting set ${proxySetting} 'trustedProxies: ${ranges}'\`. If it forwards plain TCP, give those routes \`allow\` with your LAN instead`,
  };
}
