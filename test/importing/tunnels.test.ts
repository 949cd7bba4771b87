// The warning of an import for a tunnel that makes its visitors look private.

import { expect, test } from 'vitest';
import { secure } from '../state/roles.ts';
import { imported } from './isolated-cluster.ts';

test.each([
  ['snowdreamtech/frpc', true],
  ['rapiz1/rathole', true],
  ['cloudflare/cloudflared:latest', false],
])('only a tunnel that names no client gets a warning: %s, %s', (image, isWarned) => {
  const { summary } = imported(secure(), 'edge', `services: { tunnel: { image: "${image}" } }`);
  expect(summary.some((one) => one.includes('look private'))).toBe(isWarned);
});
