// The view of access tokens.

import type { Token } from '../../model/objects.ts';
import { machineOfToken } from '../../model/security/machine-tokens.ts';
import { deleteAction } from '../model/questions.ts';
import { plural } from '../model/wording.ts';
import type { World } from '../model/world.ts';
import { timeText } from '../time.ts';
import { nameColumn, ageColumn, expiresColumn } from './columns.ts';
import type { KindView } from './kind-view.ts';

const limitsText = ({ models, requestsPerMinute, tokensPerDay }: Token['spec']): string =>
  [
    models?.join(','),
    requestsPerMinute && `${plural(requestsPerMinute, 'request')}/min`,
    tokensPerDay && `${plural(tokensPerDay, 'token')}/day`,
  ]
    .filter(Boolean)
    .join('; ');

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

export const tokenView: KindView<Token> = {
  page: {
    id: 'tokens',
    title: 'Tokens',
    aliases: ['token', 'tok'],
    description: 'access tokens and their roles',
  },
  area: 'Settings',
  empty: 'no tokens: only a secure cluster has them',
  columns: [
    nameColumn,
    { title: 'ROLE', cell: (one) => one.spec.role },
    expiresColumn((one: Token) => one.spec.expiresAt, 'never'),
    { ...ageColumn(), leaves: 1 },
    { title: 'MACHINE', cell: (one) => machineOfToken(one) ?? '-' },
    { title: 'LIMITS', cell: ({ spec }) => limitsText(spec), isWide: true },
  ],
  role: 'admin',
  facts: ({ spec }) => [
    { title: 'Role', value: spec.role },
    { title: 'Expires', value: timeText(spec.expiresAt) || 'never' },
    { title: 'Limits', value: limitsText(spec) },
  ],
  actions: [
    {
      ...deleteAction('Token', revocationEffect, 'Revoke'),
      role: 'admin',
    },
  ],
};
