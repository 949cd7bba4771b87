// The networks of containers, on a real engine.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { AppLab, canRunApps, image } from './app-lab.ts';

describe.skipIf(!canRunApps)('the network of an app', () => {
  let lab: AppLab;
  beforeAll(async () => void (lab = await AppLab.start()));
  afterAll(() => lab.close());

  test('other machines reach a published port', async () => {
    const ports = [{ name: 'web', target: 80, publish: 8_080 }];
    await lab.apply('site', { services: [{ name: 'site', image, ports }] });
    const url = `http://${lab.node.box.address}:8080/`;
    expect(await lab.cluster.until('it responds', () => lab.fetch(lab.stranger, url), 60_000)).toBe(
      'hello\n',
    );
    expect((await lab.exec('site', 'cat /state/first.txt')).stdout).toBe('seed\n');
  });
});
