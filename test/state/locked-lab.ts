// The state of a locked cluster, which keeps secrets.

import type { CommandBody } from '../../src/model/command.ts';
import { Lab } from './lab.ts';

const founding: CommandBody = {
  kind: 'security.found',
  mode: 'locked',
  domain: 'abc.orion.internal',
  authority: { certificate: 'PEM', fingerprint: 'a1', expires: '2036-01-01T00:00:00.000Z' },
  authorityKey: 'sealed',
  secret: { recovery: 'r1' },
  recoveryKey: 'recovery',
  machines: [],
};

export function lockedLab(): Lab {
  const lab = new Lab();
  lab.raiseLevel(2);
  lab.run(founding);
  return lab;
}
