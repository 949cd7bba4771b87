// The `address` of a published port. As in `bind`, 0.0.0.0 stands for all IPv4 addresses, and :: for all IPv6 addresses.

/** The form in which the kernel reports an address, so that texts can be compared. Undefined if `text` is no IP address. */
export function canonicalAddress(text: string): string | undefined {
  if (/^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?!$)|$)){4}$/.test(text)) return text;
  const url = `http://[${text}]`;
  if (!/^[\da-f:.]+$/i.test(text) || !URL.canParse(url)) return undefined;
  const address = new URL(url).hostname.slice(1, -1);
  // Link-local addresses need a zone, and a mapped address is an IPv4 address.
  return /^(fe[89ab].:|::ffff:\w+:\w+$)/.test(address) ? undefined : address;
}

/** The wildcard that includes `address`. */
export const wildcardOf = (address: string): string => (address.includes(':') ? '::' : '0.0.0.0');

/** Whether a connection could be meant for both. Undefined stands for all addresses. */
export const addressesOverlap = (a: string | undefined, b: string | undefined): boolean =>
  a === undefined || b === undefined || a === b || a === wildcardOf(b) || b === wildcardOf(a);
