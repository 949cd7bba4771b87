import { expect, test } from 'vitest';
import { isolationProblemIn, type IsolationSupport } from '../../agent/network/isolation-support.ts';

const oldest = {
  mayConfigure: true,
  areNamesOff: false,
  kernel: '5.13.0-52-generic',
  nft: '0.9.9',
  isRootless: false,
};

test.each<Partial<IsolationSupport>>([
  {},
  { kernel: '6.1.0-rpi7-rpi-v8', nft: '1.0.6' },
  { kernel: '10.0', nft: '0.10.0' },
  { isRootless: undefined },
])('a machine with %j can enforce strict isolation', (support) => {
  expect(isolationProblemIn({ ...oldest, ...support })).toBeUndefined();
});

test.each<[Partial<IsolationSupport>, string]>([
  [{ mayConfigure: false }, 'CAP_NET_ADMIN'],
  [{ areNamesOff: true }, 'ORION_NAMES'],
  [{ isRootless: true }, 'rootless'],
  [{ kernel: '5.4.0-150-generic' }, '5.13'],
  [{ kernel: '5.12.19' }, '5.13'],
  [{ nft: undefined }, 'nftables'],
  [{ nft: '0.9.8' }, '0.9.9'],
  [{ nft: '' }, 'unknown version'],
])('one with %j cannot', (support, hint) => {
  expect(isolationProblemIn({ ...oldest, ...support })).toContain(hint);
});
