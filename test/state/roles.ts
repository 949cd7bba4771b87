// A secure cluster, and commands in the role developer.

import type { CommandBody } from '../../src/model/command.ts';
import { Lab } from './lab.ts';

export function secure(mode: 'locked' | 'converting' = 'locked', lab = new Lab()): Lab {
  const authority = { certificate: '', fingerprint: '', expires: '' };
  const keys = { domain: '', authority, authorityKey: '', secret: {}, recoveryKey: '' };
  lab.run({ kind: 'security.found', mode, ...keys, machines: [] });
  return lab;
}

/** The code with which a developer's command is refused, or `OK`. */
export function asDeveloper(lab: Lab, body: CommandBody): string {
  const operation = String(lab.state.appliedIndex);
  const origin = {
    actor: 'dev',
    agent: '',
    from: '',
    method: 'POST',
    path: '/',
    operation,
    role: 'developer',
  } as const;
  const { result } = lab.entry(body, origin);
  return result?.kind === 'refused' ? result.code : 'OK';
}
