// What a machine says of itself to get a certificate, with the proof that it has the keys. The keys themselves never leave it.

import type { KeyObject } from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';
import { type NewMachine, provedText } from '../../protocol/api/machines.ts';
import type { MachineKeys } from './certify.ts';
import { isSignatureOf, parsePublicKey, signatureOf } from './public-key.ts';

/** For a machine of a cluster that is being locked, in place of the secret of an invitation: no proof can be used for the other. */
export const secretOfOffer = (nonce: string): string => `offer ${nonce}`;

/** `secret`: the receiver will look for it in the proof. */
export function provedMachine(
  secret: string,
  { role, name, addresses, joins }: Pick<NewMachine, 'role' | 'name' | 'addresses' | 'joins'>,
  keys: MachineKeys,
): NewMachine {
  const about = {
    role,
    name,
    publicKey: keys.publicKey,
    box: keys.box.publicKey,
    addresses,
    ...(joins !== undefined && { joins }),
  };
  return { ...about, proof: signatureOf(provedText(secret, about), keys.privateKey) };
}

/** Of a machine that said so. Throws INVALID or FORBIDDEN. */
export function provedKey(secret: string, machine: NewMachine): KeyObject {
  const key = parsePublicKey(machine.publicKey);
  if (isSignatureOf(provedText(secret, machine), machine.proof, key)) return key;
  throw new OrionError(
    'FORBIDDEN',
    `The ${machine.role} "${machine.name}" does not prove that it has its key.`,
  );
}
