// Peers that are given by name. A script takes the place of getent(1), so that no DNS server is asked.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { getentResolver } from '../../src/platform/resolver/getent.ts';
import { tempDirectory } from '../storage/temp-directory.ts';
import { FakeApi } from './fake-api.ts';
import { orion } from './terminal.ts';

const getent = `#!/bin/sh
case "$3" in
  off.test) while [ -e "$0" ]; do sleep 0.1; done; exit 2 ;;
  on.test) printf '127.0.0.1       STREAM on.test\\n127.0.0.1       DGRAM\\n' ;;
  *) exit 2 ;;
esac
`;

function usePath(path: string): void {
  vi.stubEnv('PATH', path);
  onTestFinished(() => void vi.unstubAllEnvs());
}

async function useScript(): Promise<void> {
  const directory = await tempDirectory();
  writeFileSync(join(directory, 'getent'), getent, { mode: 0o755 });
  usePath(`${directory}:${process.env['PATH']}`);
}

test('a command succeeds while another process still looks up the name of its first peer', async () => {
  await useScript();
  const api = await FakeApi.start({ 'GET /api/nodes': { body: { items: [], resourceVersion: '7' } } });
  const peers = ['off.test', 'on.test'].map((name) => api.url.replace('127.0.0.1', name)).join(',');
  expect(await orion(['get', 'nodes', '-o', 'name', '--peers', peers])).toMatchObject({
    exitCode: 0,
    stderr: '',
  });
});

test('an unknown name fails as in dns.lookup', async () => {
  await useScript();
  await expect(getentResolver.addressesOf('absent.test')).rejects.toMatchObject({ code: 'ENOTFOUND' });
});

// Only getaddrinfo(3) understands these short forms.
test('the getent of this system resolves names, and so does Node where there is none', async () => {
  expect(await getentResolver.addressesOf('127.1')).toEqual([{ address: '127.0.0.1', family: 4 }]);
  usePath(await tempDirectory());
  expect(await getentResolver.addressesOf('127.2')).toEqual([{ address: '127.0.0.2', family: 4 }]);
});
