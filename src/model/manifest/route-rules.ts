// Validates the host names, paths, addresses and mutually exclusive fields of a route in a manifest.

import { limits } from '../../lib/limits.ts';
import { isRaw, type Raw } from '../documents/raw.ts';
import type { RuleIssue } from './service-rules.ts';

const hostPattern = /^(\*\.)?([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)(\.[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)*$/;

export function hostProblem(host: string): string | undefined {
  if (hostPattern.test(host) && host.length <= 253) return undefined;
  if (host === '*') return 'leave host out for every host';
  const [, inner = ''] = /^(?:[a-z]+:\/\/)?([^/:]+)(?::\d+)?(?:\/.*)?$/i.exec(host) ?? [];
  const meant = inner.toLowerCase().replace(/\.$/, '');
  const form = 'a host is a name, as shop.example.org or *.example.org, without scheme, port and path';
  return hostPattern.test(meant) ? `${form}: write ${meant}` : form;
}

export function pathProblem(path: string): string | undefined {
  const plain = `/${path.replace(/\/?\*+$/, '').replace(/^\/+/, '')}`;
  if (!path.startsWith('/')) return `must begin with a slash: write ${plain}`;
  if (path.endsWith('*')) return `everything below a path belongs to it: write ${plain}`;
  if (/[?#]/.test(path)) return 'must not contain ? or #';
  if (!/^[\w\-.~!$&'()+,;=:@%/]*$/.test(path)) return 'a path is written as in a URL, with %20 for a space';
  if (/\/\/|\/\.{1,2}(\/|$)/.test(path)) return 'path segments must not be empty, . or ..';
  return undefined;
}

export function redirectProblem(url: string): string | undefined {
  if (/^https?:\/\/[^\s/]+/i.test(url) && URL.canParse(url) && !/\s/.test(url)) return undefined;
  return 'a URL with https:// or http://';
}

export function serverUrlProblem(url: string): string | undefined {
  if (redirectProblem(url) !== undefined) return 'must be a URL, such as https://192.168.1.5:8006';
  const { username, password, hash, port } = new URL(url);
  if (port === '0') return 'the port must be from 1 to 65535';
  return username + password + hash === '' ? undefined : 'must not contain a user, a password or #';
}

export function originProblem(url: string): string | undefined {
  const problem = serverUrlProblem(url);
  if (problem !== undefined) return problem;
  const { origin, href } = new URL(url);
  return href === `${origin}/` ? undefined : `requests keep their own path and query: write ${origin}`;
}

export function caProblem(pem: string): string | undefined {
  if (pem.length > limits.certificateTextMax)
    return `must have at most ${limits.certificateTextMax} characters`;
  if (pem.includes('PRIVATE KEY')) return 'contains a private key: give only the certificate';
  return /-----BEGIN CERTIFICATE-----\r?\n[\w+/=\s]+\n-----END CERTIFICATE-----/.test(pem)
    ? undefined
    : 'must be a certificate in PEM, below `ca: |`';
}

/** Validates a client address such as `10.0.0.0/8`, `fd00::/8`, or a single IP. */
export function clientAddressProblem(range: string): string | undefined {
  const [, address = '', bits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(range) ?? [];
  const parts = address.split('.');
  const isFour = parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && +part <= 255);
  const isSix =
    /^[0-9a-f:.]+$/i.test(address) && address.includes(':') && URL.canParse(`http://[${address}]`);
  if ((isFour || isSix) && Number(bits ?? 0) <= (isFour ? 32 : 128)) return undefined;
  return 'an address, or a range of them, as 10.0.0.0/8 or fd00::/8';
}

const targets = ['service', 'url', 'models', 'dashboard', 'redirect'] as const;

/** These concern the server of a `url`. */
const verificationFields = ['verify', 'ca'] as const;

/** Fields that only some targets support. The dashboard has its own login, whose tokens no other server may see. */
const targetsByField: Readonly<Record<string, readonly (typeof targets)[number][]>> = {
  port: ['service'],
  public: ['models'],
  strip: ['service', 'url', 'models'],
  requestHeaders: ['service', 'url'],
  timeoutSeconds: ['service', 'url', 'models'],
  sticky: ['service'],
  compress: ['service', 'url'],
  canary: ['service'],
  auth: ['service', 'url', 'redirect'],
  forwardAuth: ['service', 'url', 'redirect'],
};

/** Whether a route that leads to a service can have `field`, besides `service` itself. */
export const goesWithService = (field: string): boolean =>
  ![...targets, ...verificationFields].some((one) => one === field) &&
  (targetsByField[field]?.includes('service') ?? true);

type Report = (field: string | undefined, message: string) => void;

/** Cross-field rules. Paths are relative to the route. */
export function routeIssues(route: Raw): readonly RuleIssue[] {
  const { service, dashboard, forwardAuth, host, tls, canary } = route;
  const issues: RuleIssue[] = [];
  const reportBelow =
    (...path: string[]): Report =>
    (field, message) => {
      issues.push({ path: field === undefined ? path : [...path, field], message });
    };
  const add = reportBelow();
  checkTarget(route, add);
  checkVerification(route, add);
  if (dashboard === true) checkDashboard(route, add);
  if (isRaw(forwardAuth)) checkForwardAuth(forwardAuth, reportBelow('forwardAuth'));
  if (tls === 'auto' && host === undefined)
    add('tls', 'a certificate needs a name: add a host, or write the name of a certificate');
  if (tls === 'true' || tls === 'false') add('tls', `write ${tls === 'true' ? 'auto' : 'off'}`);
  if (isRaw(canary) && canary['service'] !== undefined && canary['service'] === service)
    issues.push({ path: ['canary', 'service'], message: 'it is the service of the route: name another one' });
  return issues;
}

function checkTarget(route: Raw, add: Report): void {
  const [target, second] = targets.filter((field) => route[field] !== undefined && route[field] !== false);
  if (target === undefined || second !== undefined)
    return add(undefined, 'exactly one of service, url, models, dashboard and redirect is needed');
  for (const [field, supported] of Object.entries(targetsByField)) {
    if (route[field] !== undefined && !supported.includes(target))
      add(field, `only allowed on a route with ${supported.join(' or ')}`);
  }
}

function checkVerification(server: Raw, add: Report): void {
  const { url, verify, ca } = server;
  const isHttps = typeof url === 'string' && /^https:/i.test(url);
  for (const field of verificationFields)
    if (server[field] !== undefined && !isHttps)
      add(field, 'only allowed with a url that begins with https://');
  if (verify === false && ca !== undefined) add('ca', 'has no effect with verify: false; remove one of them');
}

function checkDashboard({ host, path = '/', tls = 'off' }: Raw, add: Report): void {
  if (typeof host !== 'string' || host.startsWith('*'))
    add('dashboard', 'needs a host of its own, such as host: orion.example.org');
  if (path !== '/') add('path', 'the dashboard needs the whole host: remove path');
  if (tls === 'off')
    add(
      'dashboard',
      'needs TLS, because tokens pass through it: add tls: auto, or the name of a certificate',
    );
}

function checkForwardAuth(auth: Raw, add: Report): void {
  const { service, port, url, path } = auth;
  if ((service === undefined) === (url === undefined))
    add(undefined, 'exactly one of service and url is needed');
  if (port !== undefined && service === undefined) add('port', 'only allowed with service');
  if (path !== undefined && typeof url === 'string' && /\/\/[^/]+\/./.test(url))
    add('path', 'url has a path already: remove one of them');
  checkVerification(auth, add);
}
