// A browser that a user has had remembered.

import assert from 'node:assert/strict';
import { present } from '../../../src/lib/assert.ts';
import { send } from '../installed.ts';
import type { Site } from '../site.ts';
import type { Sample } from './sample.ts';

const post = (site: Site, path: string, headers: Record<string, string>): ReturnType<typeof send> =>
  send(site.first.api + path, { ca: site.access.ca, headers, checkServerIdentity: () => undefined }, '');

export const devices: Sample = {
  level: 5,

  async write(site) {
    const { cookies } = await post(site, '/api/session/devices', {
      authorization: `Bearer ${site.access.token}`,
    });
    const cookie = present(
      cookies.find((one) => one.includes('-device=')),
      'it sets the cookie of a device',
    );
    site.write('device.cookie', cookie.replace(/;.*/, ''));
  },

  uses: {},

  freshUses: {
    'the remembered browser starts a session': async (site) => {
      const { status, body } = await post(site, '/api/session', { cookie: site.read('device.cookie') });
      assert.equal(status, 200, String(body));
      assert.equal((await site.client.devices()).length, 1);
    },
  },
};
