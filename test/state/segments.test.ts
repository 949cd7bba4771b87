// Who may reach whom under strict isolation, as the leader tells the agents.

import { expect, test } from 'vitest';
import { present } from '../../src/lib/assert.ts';
import { isRewired, segmentsOf } from '../../src/model/network/segments.ts';
import { segmentsRowOf } from '../../src/server/state/segments.ts';
import { setIsolation, shop, start } from '../importing/isolated-cluster.ts';
import type { Lab } from './lab.ts';
import { secure } from './roles.ts';

const blog = 'services: { web: { image: app }, cache: { image: app } }';

/** For each segment, whom it reaches. */
const reached = ({ state }: Lab): string[] =>
  present(segmentsRowOf(state), 'it is strict').segments.map(
    ({ isInternal, reaches }) => `${isInternal ? 'only ' : ''}${reaches.join(' ')}`,
  );

test('each segment reaches the services on its networks', () => {
  const lab = secure();
  expect(segmentsRowOf(lab.state)).toBeUndefined();
  start(lab, 'shop', shop);
  start(lab, 'blog', blog);
  expect(reached(lab).toSorted()).toEqual([
    'blog-cache blog-web',
    'only shop-db shop-web',
    'shop-db shop-front shop-web',
    'shop-front shop-web',
  ]);
  setIsolation(lab, 'off');
  expect(segmentsRowOf(lab.state)).toBeUndefined();
});

test('a network of another app opens only the services on it', () => {
  const lab = secure();
  start(lab, 'shop', shop);
  const networks = 'networks: { shop_outer: { external: true } }';
  start(lab, 'blog', `services: { web: { image: app, networks: [shop_outer] } }\n${networks}`);
  expect(reached(lab).filter((one) => one.includes('blog-web'))).toEqual([
    'blog-web shop-front shop-web',
    'blog-web shop-front shop-web',
    'blog-web shop-db shop-front shop-web',
  ]);
});

test('an app whose containers have the same networks keeps its bridge, unless these are internal', () => {
  const lab = secure();
  start(lab, 'shop', shop);
  start(lab, 'blog', blog);
  start(lab, 'safe', `${blog}\nnetworks: { default: { internal: true } }`);
  const layoutOf = (app: string): unknown[] =>
    segmentsOf(lab.state.membersOf(app)).map((one) => [isRewired(one), one.links.length]);
  expect(['blog', 'safe', 'shop'].map(layoutOf)).toEqual([
    [[false, 0]],
    [[true, 0]],
    [
      [true, 1],
      [true, 1],
      [true, 2],
    ],
  ]);
});
