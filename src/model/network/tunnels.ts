// Tunnels that forward plain TCP. They name no client, so their visitors have the tunnel's private address (private-hosts.ts).

/** `program`: the short name of an image, or a command. */
export const isTcpTunnel = (program: string): boolean => program === 'frpc' || program === 'rathole';

export const tunnelWarningOf = (
  names: readonly string[],
): { readonly problem: string; readonly hint: string } => ({
  problem: `visitors who reach orion's proxy through ${[...new Set(names)].join(', ')} as plain TCP look private, and can use routes with private hosts`,
  hint: 'give those routes an `allow` without the address of the tunnel, or put an HTTP proxy at its public end',
});
