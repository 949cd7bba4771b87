// The state of a locked cluster, which keeps secrets.

import type { CommandBody } from '../../src/model/command.ts';
import type { JoinedMachine, MachineRole, NewInvite } from '../../src/model/security/security.ts';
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
  lab.run(founding);
  return lab;
}

/** Lets a machine join under `name`: with its agent alone, or also with a peer that is not a voter yet. */
export function joinMachine(
  lab: Lab,
  name: string,
  role: MachineRole = 'agent',
  invite: Partial<NewInvite> = {},
): void {
  const id = `invitation-${lab.state.appliedIndex}`;
  const machine = (part: MachineRole): JoinedMachine => ({
    role: part,
    name,
    key: `${part} of ${id}`,
    box: '',
    authority: 'a1',
    expires: '2036-01-01T00:00:00.000Z',
    replaces: lab.state.security.credential(part, name)?.key,
    ...(part === 'peer' && { joins: { api: '', raft: '' } }),
  });
  const machines = role === 'peer' ? [machine('peer'), machine('agent')] : [machine('agent')];
  lab.run({ kind: 'invite.create', invite: { id, role, seconds: 60, ...invite } });
  lab.run({ kind: 'machine.join', invite: id, machines, sealed: { 1: 'sealed' } });
}
