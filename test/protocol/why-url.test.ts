import { expect, test } from 'vitest';
import type { Service } from '../../src/model/objects.ts';
import { whyUrl } from '../../src/views/explain/why-url.ts';
import { applying, Lab } from '../state/lab.ts';
import { like } from '../wording.ts';

const route = (name: string, spec: object) => ({
  kind: 'Route' as const,
  metadata: { name } as Service['metadata'],
  spec: { path: '/', tls: 'off', ...spec },
  status: {},
});

function explain(url: string, over: object = {}) {
  const lab = new Lab();
  lab.run(
    applying('shop', {
      web: { ports: [{ name: 'http' }] },
      api: { ports: [{ name: 'http' }], publish: { http: { port: 3000 } } },
    }),
  );
  return whyUrl(new URL(url), {
    routes: [
      route('shop', { host: 'shop.example.org', service: 'web' }),
      route('cart', { host: 'shop.example.org', path: '/cart', service: 'gone' }),
      route('others', { host: '*.example.org', redirect: 'https://example.org', tls: 'auto' }),
    ],
    services: [...lab.state.services.values()],
    certificates: [],
    nodes: [],
    ...over,
  });
}

test('a URL leads to the route with the longest path of its host', () => {
  expect(explain('http://Shop.example.org/carts')).toEqual({
    answer: 'route shop, which leads to web',
    service: 'web',
    problems: ['no replica of "web" is ready'],
  });
  expect(explain('http://shop.example.org/cart/1').problems).toEqual(['there is no service "gone"']);
  expect(explain('http://blog.example.org')).toEqual({
    answer: 'route others, which leads to https://example.org',
    service: undefined,
    problems: [],
  });
});

test('it says which hosts there are, which certificate is missing, and which service publishes a port', () => {
  expect(explain('http://10.0.0.1/x')).toEqual({
    answer: 'nothing',
    problems: [like('no route … 10.0.0.1/x … for *.example.org, shop.example.org')],
  });
  expect(explain('https://shop.example.org').problems).toContain(
    'the route has no certificate: it has `tls: off`',
  );
  expect(explain('https://a.example.org').problems).toEqual([
    'there is no certificate for a.example.org yet',
  ]);
  expect(explain('http://10.0.0.1:3000/x')).toMatchObject({
    answer: 'service api, which publishes port 3000',
    service: 'api',
    problems: ['no replica of "api" is ready'],
  });
});
