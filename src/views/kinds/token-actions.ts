// The revocation of a token, which says what will stop.

import type { Token } from '../../model/objects.ts';
import { machineOfToken } from '../../model/security/machine-tokens.ts';
import { deleteAction } from '../model/questions.ts';
import type { World } from '../model/world.ts';
import type { KindAction } from './kind-view.ts';

function revocationEffect(name: string, { objects, user }: World): string {
  const token = objects.Token.get(name);
  const machine = token && machineOfToken(token);
  const isLastAdmin = [...objects.Token.values()].every(
    (one) => (one.spec.role === 'admin') === (one === token),
  );
  return [
    'every user and program that has it loses access',
    name === user &&
      'You are logged in with it, so this page, your other devices and your phone are logged out at once',
    machine !== undefined &&
      `The command \`orion\` on ${machine} stops working until you log in there again. Its peer, its agent and its apps keep running`,
    isLastAdmin && 'No other token has the role admin',
  ]
    .filter(Boolean)
    .join('. ');
}

export const tokenActions: readonly KindAction<Token>[] = [
  { ...deleteAction('Token', revocationEffect, 'Revoke'), role: 'admin' },
];
