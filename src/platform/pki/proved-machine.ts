// A machine's certificate request, with proof that it holds the keys. The private keys never leave it.

import type { KeyObject } from 'node:crypto';
import { OrionError } from '../../lib/errors.ts';
import { type NewMachine, provedText } from '../../protocol/api/machines.ts';
import type { MachineKeys } from './certify.ts';
import { isSignatureOf, parsePublicKey, signatureOf } from './public-key.ts';

/** Replaces an invitation's secret while a cluster is being secured. The prefix keeps the two kinds of proof apart. */
export const secretOfOffer = (nonce: string): string => `offer ${nonce}`;

/** The receiver checks that the proof covers `secret`. */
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

/** Verifies the proof and returns the public key. Throws INVALID or FORBIDDEN. */
export function provedKey(secret: string, machine: NewMachine): KeyObject {
  const key = parsePublicKey(machine.publicKey);
  if (isSignatureOf(provedText(secret, machine), machine.proof, key)) return key;
  throw new OrionError(
    'FORBIDDEN',
    `The ${machine.role} "${machine.name}" does not prove that it has its key.`,
  );
}
