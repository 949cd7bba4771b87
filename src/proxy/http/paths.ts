// Paths of requests: what a route compares, and what the service gets. Both see the same path, so that nobody reaches
// `/admin` past its route by writing it in another way.

export interface RequestPath {
  /** As the services that read most into a path see it: without query, parameters, and slashes that are written in another way or twice. */
  readonly compared: string;
  /** With query, as the service gets it. */
  readonly target: string;
}

/** A segment `.` or `..` beside something that only some services take for a separator. */
const ambiguous =
  /(?:^|\/|%2f|\\|%5c)(?:\.|%2e){1,2}(?:%2f|\\|%5c|;|%3b)|(?:%2f|\\|%5c)(?:\.|%2e){1,2}(?:\/|$)/i;
const unusual = /%|\/\/|\/\.|\\|;/;
const unreserved = /%(?:2d|2e|3\d|4[1-9a-f]|5[0-9af]|6[1-9a-f]|7[0-9ae])/gi;

/** Undefined: services could understand it in different ways. */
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
