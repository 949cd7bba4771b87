// The warning of an import for a tunnel that makes its visitors look private.

import { expect, test } from 'vitest';
import { tunnelWarningOf } from '../../src/model/network/tunnels.ts';
import { secure } from '../state/roles.ts';
import { imported, setIsolation } from './isolated-cluster.ts';

test.each([
  ['{ image: cloudflare/cloudflared:latest }', true],
  ['{ image: fosrl/newt, network_mode: host }', true],
  ['{ image: tailscale/tailscale, environment: { TS_SERVE_CONFIG: /serve.json } }', true],
  ['{ image: tailscale/tailscale }', false],
])('%s gets a warning under strict isolation: %s, until its hint is followed', (service, isTunnel) => {
  const lab = secure();
  const warning = (): string | undefined =>
    imported(lab, 'edge', `services: { tunnel: ${service} }`).summary.find((one) =>
      one.includes('look private'),
    );
  expect(warning()).toBeUndefined();
  setIsolation(lab, 'strict');
  const [, data] = /set orion-proxy '(.*)'/.exec(warning() ?? '') ?? [];
  expect(data !== undefined).toBe(isTunnel);
  lab.run({ kind: 'setting.put', name: 'orion-proxy', data: data ?? '' });
  expect(warning()).toBeUndefined();
});

test('the hint keeps the trusted proxies, and adds only what they lack', () => {
  const found = tunnelWarningOf(
    [{ name: 'frpc', isOnHost: false }],
    'trustedProxies: [10.0.0.0/8, 172.16.128.2, "::/0"]',
  );
  expect(found?.hint).toContain('["10.0.0.0/8","172.16.128.2","::/0","172.16.128.0/17","192.168.192.0/18"]');
});
