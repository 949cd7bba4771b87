// The example of a website, as its manifest says: an agent runs it, and the real proxy serves it.

import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { randomHex } from '../../src/lib/hash.ts';
import { workloadWith } from '../../src/model/services/references.ts';
import { ManifestFiles } from '../../src/project/manifest-file.ts';
import { networkKeys, networkRow } from '../../src/server/dispatcher/network.ts';
import { freePorts } from '../e2e/ports.ts';
import { until } from '../e2e/until.ts';
import { Lab } from '../state/lab.ts';
import { agentFor, assigned, gateway } from './rig.ts';

const directory = resolve(import.meta.dirname, '../../examples/website');

/** What a browser gets that asks for `host` at `port`. */
async function pageOf(port: number, host: string): Promise<{ status: number | undefined; page: string }> {
  const asked = request({ port, host: '127.0.0.1', headers: { host } }).end();
  const [response] = (await once(asked, 'response')) as [IncomingMessage];
  return { status: response.statusCode, page: await text(response) };
}

test('examples/website: a published port and a route lead to its replicas, and to its page while there is none', async () => {
  const { manifests } = await ManifestFiles.read([join(directory, 'orion.yaml')], { ...process, env: {} });
  const [publish, http, https, dns] = (await freePorts(4)) as [number, number, number, number];
  const { spec } = present(manifests[0]?.services[0], 'the example has a service');
  expect(spec.publish).toEqual({ http: { port: 3000 } });
  spec.publish = { http: { port: publish } }; // another one, which is free
  const lab = new Lab();
  expect(lab.run({ kind: 'manifest.apply', manifests, prune: false })).toMatchObject({ kind: 'applied' });
  const leader = await gateway();
  leader.clusterId = `cluster-${randomHex(4)}`;
  const greet = leader.greet;
  leader.greet = (socket) => {
    greet(socket);
    const { epoch, term, version } = leader;
    const rows = Object.fromEntries(
      networkKeys(lab.state).map((key) => [key, networkRow(key, lab.state) ?? null]),
    );
    leader.say(socket, { type: 'network', version: { epoch, term, version }, complete: true, rows });
  };
  const workload = workloadWith(spec, () => undefined);
  const replicas = [0, 1].map((index) =>
    Object.assign(assigned(`website-${index}`, workload, index), { service: 'website' }),
  );
  leader.desire(...replicas);
  const agent = await agentFor(leader, { proxyPorts: { http, https, dns } });
  const works = { status: 200, page: expect.stringContaining('It works') as string };
  await until('the published port is served', async () =>
    expect(await pageOf(publish, 'localhost')).toEqual(works),
  );
  expect(await pageOf(http, 'website.localhost')).toEqual(works);
  expect(await pageOf(http, 'other.localhost')).toMatchObject({ status: 404 });
  leader.desire();
  await until('its own page is shown', async () =>
    expect(await pageOf(http, 'website.localhost')).toMatchObject({
      status: 503,
      page: expect.stringContaining('Back soon'),
    }),
  );
  await agent.stopAll();
});
