// The view of access tokens.

import type { Token } from '../../model/objects.ts';
import { machineOfToken } from '../../model/security/machine-tokens.ts';
import { plural } from '../model/wording.ts';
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
};
