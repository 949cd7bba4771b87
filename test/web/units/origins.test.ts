import { expect, test } from 'vitest';
import { remoteOrigins } from '../../../src/views/dashboard-origins.ts';

test('a phone is offered each address once, with HTTPS, and none that leads to itself', () => {
  const local = ['localhost', 'orion.localhost', '127.0.0.2', '[::1]', '0.0.0.0'].map(
    (host) => `https://${host}:6060`,
  );
  const remote = ['https://orion.test', 'https://192.0.2.1:6060', 'https://[2001:db8::1]:6060'];
  expect(remoteOrigins([...local, ...remote, 'http://192.0.2.1:6060'])).toEqual(remote);
});
