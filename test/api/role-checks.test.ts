// A developer's open connections, when an admin makes their service and its volume privileged.

import { once } from 'node:events';
import { Duplex } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { WebSocket } from 'ws';
import { apiLimits } from '../../src/server/api/limits.ts';
import { CopyWorld, mounting } from '../control/copy-world.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { secure } from '../state/roles.ts';
import { FakeControlPlane } from './fake-control-plane.ts';
import { buildTestApi, everyone } from './rig.ts';

/** A leader whose agents never end a transfer. */
async function started() {
  const world = await CopyWorld.with();
  secure('locked', world.lab);
  const clock = new FakeClock();
  const echo = (client: WebSocket): void => void client.on('message', (data: Buffer) => client.send(data));
  const download = new Duplex({ read: () => {} });
  download.push('9\nfirst');
  const { app } = buildTestApi({
    controlPlane: Object.assign(new FakeControlPlane(), { view: world.lab.state }),
    states: world.states,
    clock,
    access: { ...everyone, isLocked: () => true, machineOf: () => ({ role: 'peer', name: 'pi-1' }) },
    tunnels: {
      find: (service) => ({ service, assignment: 'a', storage: undefined, index: 0, node: 'n1' }),
      open: echo,
    },
    streams: { assertReachable: () => {}, attach: echo, openStream: async () => download },
  });
  onTestFinished(() => {
    app.server.closeAllConnections();
    return app.close();
  });
  const url = await app.listen({ host: '127.0.0.1', port: 0 });
  const [service = ''] = world.row().status.usedBy;
  const look = (): void => clock.advance(apiLimits.tokenLookMs);
  const protect = (): void => {
    const db = { ...mounting('data'), container: { privileged: true } };
    expect(world.applyApp({ services: { db } })).toMatchObject({ kind: 'applied' });
    look();
  };
  return { url, service, look, protect };
}

const headersOf = (role: string): Record<string, string> => ({ 'orion-caller': `${role} ann` });

async function expectEcho(client: WebSocket): Promise<void> {
  client.send('hello');
  expect(String((await once(client, 'message'))[0])).toBe('hello');
}

test.for([
  'services/SERVICE/tunnel',
  'volumes/data/upload?path=a&bytes=1',
  'volumes/data/export?withExcluded=true',
])('%s closes for a developer, and stays open for an admin', async (path) => {
  const { url, service, look, protect } = await started();
  const open = async (role: string): Promise<WebSocket> => {
    const client = new WebSocket(`${url}/api/${path.replace('SERVICE', service)}`, {
      headers: headersOf(role),
    });
    await once(client, 'open');
    return client;
  };
  const [developer, admin] = [await open('developer'), await open('admin')];
  look();
  await expectEcho(developer);
  protect();
  await once(developer, 'close');
  await expectEcho(admin);
  await expect(open('developer')).rejects.toThrow('403');
});

test('a download is cut short', async () => {
  const { url, protect } = await started();
  const response = await fetch(`${url}/api/volumes/data/file?path=a`, { headers: headersOf('developer') });
  expect(response.status).toBe(200);
  protect();
  await expect(response.text()).rejects.toThrow('terminated');
});
