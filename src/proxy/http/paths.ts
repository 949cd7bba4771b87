// Normalises request paths. The router and the service see the same path, so that another spelling of `/admin` cannot bypass its
// route.

export interface RequestPath {
  /** The most lenient reading of the path: no query or parameters, and encoded or repeated slashes collapsed. */
  readonly compared: string;
  /** With query, as the service gets it. */
  readonly target: string;
}

/** A `.` or `..` segment next to a character that only some services treat as a separator. */
const ambiguous =
  /(?:^|\/|%2f|\\|%5c)(?:\.|%2e){1,2}(?:%2f|\\|%5c|;|%3b)|(?:%2f|\\|%5c)(?:\.|%2e){1,2}(?:\/|$)/i;
const unusual = /%|\/\/|\/\.|\\|;/;
const unreserved = /%(?:2d|2e|3\d|4[1-9a-f]|5[0-9af]|6[1-9a-f]|7[0-9ae])/gi;

/** Undefined if the path is ambiguous. */
export function parsePath(target: string): RequestPath | undefined {
  const query = target.indexOf('?');
  const path = query < 0 ? target : target.slice(0, query);
  if (!unusual.test(path)) return { compared: path, target };
  if (ambiguous.test(path)) return undefined;
  const plain = path.replaceAll(unreserved, (code) =>
    String.fromCharCode(Number.parseInt(code.slice(1), 16)),
  );
  const sent = plain.includes('/.') ? withoutDots(plain) : plain;
  return {
    compared: sent
      .replaceAll(/\\|%2f|%5c/gi, '/')
      .replaceAll(/;[^/]*/g, '')
      .replaceAll(/\/{2,}/g, '/'),
    target: query < 0 ? sent : sent + target.slice(query),
  };
}

/** RFC 3986, section 5.2.4. */
function withoutDots(path: string): string {
  const kept: string[] = [];
  const segments = path.slice(1).split('/');
  for (const [at, segment] of segments.entries()) {
    if (segment !== '.' && segment !== '..') kept.push(segment);
    else {
      if (segment === '..') kept.pop();
      if (at === segments.length - 1) kept.push('');
    }
  }
  return `/${kept.join('/')}`;
}

/** Without `prefix` in front. */
export function stripped({ compared, target }: RequestPath, prefix: string): string {
  const length = prefix.endsWith('/') ? prefix.length - 1 : prefix.length;
  if (length === 0) return target;
  const query = target.indexOf('?');
  const rest = (target.startsWith(prefix) ? target.slice(0, query < 0 ? undefined : query) : compared).slice(
    length,
  );
  return (rest.startsWith('/') ? rest : `/${rest}`) + (query < 0 ? '' : target.slice(query));
}
