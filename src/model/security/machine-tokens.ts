// Machine tokens: the admin tokens that `orion cluster init` and `join` store on a peer's machine. They are revoked with that peer.

import type { Token } from '../objects.ts';

/** This label of a token names its machine. */
export const machineLabel = 'machine';

export const machineOfToken = ({ metadata }: Token): string | undefined => metadata.labels[machineLabel];

export const tokensOfMachine = (tokens: Iterable<Token>, machine: string): readonly Token[] =>
  [...tokens].filter((token) => machineOfToken(token) === machine);

/** Whether removing `machine` would revoke the last valid admin token. */
export function holdsLastAdminToken(tokens: Iterable<Token>, machine: string, nowMs: number): boolean {
  const admins = [...tokens].filter(
    ({ spec }) =>
      spec.role === 'admin' && (spec.expiresAt === undefined || Date.parse(spec.expiresAt) > nowMs),
  );
  return admins.length > 0 && admins.every((token) => machineOfToken(token) === machine);
}
