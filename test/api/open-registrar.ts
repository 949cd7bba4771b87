// Of an open cluster: no machine has a certificate.

import { OrionError } from '../../src/lib/errors.ts';
import type { Locking, Registrar } from '../../src/server/api/context.ts';

const refuse = async (): Promise<never> => {
  throw new OrionError('CONFLICT', 'This cluster is open.');
};

export const openRegistrar: Registrar = {
  status: () => ({ mode: 'open', authorities: [], machines: [], plain: [], localAuthorities: [] }),
  invite: refuse,
  join: refuse,
  renew: refuse,
  rotate: refuse,
  openSecret: () => undefined,
  sealSecret: () => {
    throw new OrionError('CONFLICT', 'This cluster is open.');
  },
};

export const noLocking: Locking = {
  lock: refuse,
  offer: () => {
    throw new OrionError('CONFLICT', 'This peer has credentials already.');
  },
};
