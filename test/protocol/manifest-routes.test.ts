import { expect, test } from 'vitest';
import { isOrionError } from '../../src/lib/errors.ts';
import type { ManifestRoute } from '../../src/model/command.ts';
import { type ParseOptions, renderManifests } from '../../src/model/manifest/manifest.ts';
import { like } from '../wording.ts';
import { parseManifests } from './file-schema.ts';

const manifest = (route: string): string =>
  `{ apiVersion: orion/v1, kind: Config, metadata: { name: shop }, spec: { services: [], routes: [${route}] } }`;

function routeOf(route: string, options: ParseOptions = {}): ManifestRoute | undefined {
  const manifests = parseManifests(manifest(route), 'yaml', options);
  expect(parseManifests(renderManifests(manifests), 'json')).toEqual(manifests);
  return manifests[0]?.routes?.[0];
}

function problemsOf(route: string): readonly string[] {
  try {
    parseManifests(manifest(route), 'yaml');
  } catch (error) {
    if (isOrionError(error))
      return error.issues.map(({ path, message }) => `${path.replace('spec.routes[0]', '')}: ${message}`);
    throw error;
  }
  return [];
}

test('a route is stored without what applies anyway, and written again as it was', () => {
  expect(routeOf('{ service: web }')).toEqual({
    name: 'any',
    spec: { path: '/', tls: 'off', service: 'web' },
  });
  const long =
    '{ host: Shop.Example.org, path: /api/, service: web, strip: true, sticky: false, headers: {}, allow: 10.0.0.0/8, bodyMax: 10Mi, timeoutSeconds: "5" }';
  expect(routeOf(long)).toEqual({
    name: 'shop-example-org-api',
    spec: {
      host: 'shop.example.org',
      path: '/api',
      service: 'web',
      tls: 'off',
      strip: true,
      allow: ['10.0.0.0/8'],
      bodyMax: 10 * 1024 ** 2,
      timeoutSeconds: 5,
    },
  });
});

test('names are labels of DNS, whatever the host and path', () => {
  expect(routeOf('{ host: "*.example.org", service: web }')?.name).toBe('wildcard-example-org');
  const long = (path: string): string | undefined =>
    routeOf(`{ path: /${'long-'.repeat(20)}${path}, service: web }`)?.name;
  expect(long('a')).toMatch(/^any-long-[a-z0-9-]{54}$/);
  expect(long('a')).not.toBe(long('b'));
  const short = (path: string): string | undefined => routeOf(`{ path: ${path}, service: web }`)?.name;
  expect(short('/api')).toBe('any-api');
  expect(short('/API')).toMatch(/^any-api-[a-z0-9]+$/);
});

test('an error page is a file for the command line, and text for the API', () => {
  const route = '{ service: web, errorPage: down.html }';
  expect(routeOf(route, { readPage: (path) => `<p>${path}` })?.spec.errorPage).toBe('<p>down.html');
  expect(problemsOf(route)).toEqual([like('.errorPage: HTML … command line …')]);
});

test('`verify` is stored only when it is off', () => {
  const plain = { path: '/', tls: 'off', url: 'https://nas' };
  expect(routeOf('{ url: "https://nas", verify: true }')?.spec).toEqual(plain);
  expect(routeOf('{ url: "https://nas", verify: false }')?.spec).toEqual({ ...plain, verify: false });
});

test('`ca` may name a file', () => {
  const ca = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  const route = '{ url: "https://nas", ca: ca.pem, forwardAuth: { url: "https://sso", ca: ca.pem } }';
  expect(routeOf(route, { readPage: () => ca })?.spec).toMatchObject({ ca, forwardAuth: { ca } });
});

test.each([
  ['{}', ': exactly one of service, url, models, dashboard and redirect …'],
  ['{ redirect: "https://a.example", strip: true }', '.strip: only … with service or url or models'],
  ['{ url: "nas:5000" }', '.url: must be a URL, such as https://192.168.1.5:8006'],
  ['{ url: "http://nas/app" }', '.url: … path and query … http://nas'],
  ['{ url: "http://ann:pw@nas" }', '.url: must not contain a user, a password or #'],
  ['{ url: "http://nas", verify: false }', '.verify: only … https://'],
  [
    '{ url: "https://nas", ca: "-----BEGIN PRIVATE KEY-----" }',
    '.ca: contains a private key: give only the certificate',
  ],
  ['{ service: web, forwardAuth: {} }', '.forwardAuth: exactly one of service and url is needed'],
  [
    '{ service: web, forwardAuth: { url: "http://sso/a", path: /b } }',
    '.forwardAuth.path: url has a path … remove …',
  ],
  [
    '{ service: web, forwardAuth: { service: sso, path: "/a b" } }',
    '.forwardAuth.path: must be a path … /api/authz/forward-auth',
  ],
  ['{ dashboard: true, host: "*.example", tls: auto }', '.dashboard: needs a host … host: orion.example.org'],
  [
    '{ dashboard: true, host: a.example, tls: auto, path: /ui }',
    '.path: the dashboard needs the whole host: remove path',
  ],
  ['{ dashboard: true, host: a.example }', '.dashboard: needs TLS … tls: auto …'],
  ['{ service: web, path: api/* }', '.path: must begin with a slash: write /api'],
  ['{ service: web, path: /api/* }', '.path: … below … /api'],
  ['{ service: web, path: /a/../b }', '.path: path segments must not be empty, . or ..'],
  ['{ service: web, host: "a.example:80" }', '.host: … without scheme … a.example'],
  ['{ service: web, tls: true, host: a.example }', '.tls: write auto'],
  ['{ service: web, tls: auto }', '.tls: … add a host …'],
  ['{ service: web, allow: [10.0.0.0/33] }', '.allow[0]: … address … 10.0.0.0/8 …'],
  ['{ service: web, allow: ["fd00::/8", 300.0.0.1] }', '.allow[1]: … address … 10.0.0.0/8 …'],
  ['{ service: web, headers: { x: "a\\nb" } }', '.headers.x: a header has one line, of visible characters'],
  ['{ service: web, headers: { Content-Length: 5 } }', '.headers.Content-Length: nodes set … framing'],
  [
    '{ service: web, canary: { service: web, percent: 5 } }',
    '.canary.service: … service of the route … another …',
  ],
])('%s is refused', (route, problem) => {
  expect(problemsOf(route)).toEqual([like(problem)]);
});
