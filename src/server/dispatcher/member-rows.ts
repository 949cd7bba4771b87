// The rows with which nodes tell the current members from removed machines (src/platform/pki/members.ts).

import { membersKey, type NetworkKey, type NetworkRowOf } from '../../model/network/network-rows.ts';
import { restrictsNodes } from '../../model/security/node-trust.ts';
import type { View } from '../state/view.ts';

type MemberView = Pick<View, 'level' | 'security'>;

export const memberKeys = ({ security }: MemberView): readonly NetworkKey[] => [
  membersKey,
  ...security
    .credentials()
    .flatMap(({ role, name }) => (role === 'agent' ? (`member/${name}` as const) : [])),
];

export function memberRow(node: string, view: MemberView): NetworkRowOf['member'] | undefined {
  const key = view.security.credential('agent', node)?.key;
  return key !== undefined && restrictsNodes(view) ? { key } : undefined;
}
