// [[plugin]] in cluster.toml: the documented forms load, and each mistake is reported with its line.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseCluster } from '../../src/platform/config/cluster.ts';

const cluster =
  '[cluster]\nname = "home"\n[[peer]]\nid = "a"\napi = "http://127.0.0.1:1"\nraft = "127.0.0.1:2"\n';

test('the example of the manual loads', () => {
  const manual = readFileSync(new URL('../../docs/guides/plugins.md', import.meta.url), 'utf8');
  const { plugins } = parseCluster(cluster + /```toml\n([^`]+)/.exec(manual)?.[1], 'cluster.toml');
  expect(plugins).toMatchObject([{ webhook: { template: 'slack' } }, { email: { tls: 'starttls' } }]);
});

test.each([
  ['', '1: plugin[0]: give exactly one of'],
  ['command = "a b"', '3: plugin[0].command: a list of the program'],
  ['command = ["a"]\nrole = "root"', '4: plugin[0].role:'],
  ['command = ["a"]\nevents = ["Warning"]', '4: plugin[0].events[0]: a selector is a table'],
  ['command = ["a"]\nevents = [{ kind = "node" }]', '4: plugin[0].events[0].kind:'],
  ['command = ["a"]\nenv = { A = "${secrets.x" }', '4: plugin[0].env.A:'],
  ['command = ["a"]\nscoreSeconds = 1', '4: plugin[0].scoreSeconds: it applies only with scheduling'],
  [
    'command = ["a"]\n[[plugin]]\nname = "p"\ncommand = ["b"]',
    '5: plugin[1].name: p is plugin[0].name already',
  ],
  ['webhook = { url = "example.org" }', '3: plugin[0].webhook.url: not an http'],
  [
    'webhook = { url = "http://example.org" }\nrole = "admin"',
    '4: plugin[0].role: it applies only to a command',
  ],
  ['[plugin.email]\nhost = "h"\nfrom = "a@b"\nto = ["c"]', '6: plugin[0].email.to[0]: not an email address'],
])('%j is refused', (lines, message) => {
  expect(() => parseCluster(`[[plugin]]\nname = "p"\n${lines}\n${cluster}`, 'f')).toThrow(`f:${message}`);
});
