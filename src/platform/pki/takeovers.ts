// Signs takeovers with a peer's key, and verifies them (src/model/takeover.ts).

import { X509Certificate } from 'node:crypto';
import { randomId } from '../../lib/hash.ts';
import { lineageOf, type SignedTakeover, type Takeover, takeoverListMax } from '../../model/takeover.ts';
import type { Credentials } from './credentials.ts';
import { isSignatureOf, keyHashOf, signatureOf } from './public-key.ts';
import { Trust } from './trust.ts';

type NewTakeover = Omit<Takeover, 'id' | 'follows'>;

/** `previous`: the last takeover of this side, whose lists the new one continues. */
export function signTakeover(
  facts: NewTakeover,
  previous: Takeover | undefined,
  credentials: Pick<Credentials, 'certificates' | 'privateKey'> | undefined,
): SignedTakeover {
  const named = [...(previous?.formers ?? []), ...facts.formers].filter(({ name }) => name !== facts.peer);
  const takeover: Takeover = {
    ...facts,
    id: randomId(),
    formers: [...new Map(named.map((one) => [one.name, one])).values()].slice(-takeoverListMax),
    follows: lineageOf(previous).slice(-takeoverListMax),
    overrules: [...new Set([...(previous?.overrules ?? []), ...facts.overrules])].slice(-takeoverListMax),
  };
  if (credentials === undefined) return { takeover, certificates: [], signature: '' };
  const { certificates, privateKey } = credentials;
  return { takeover, certificates, signature: signatureOf(signedText(takeover), privateKey) };
}

/**
 * Why no peer of this cluster has signed it, or undefined. A machine without credentials accepts any: in an insecure cluster, every
 * caller may stop all apps anyway.
 */
export function forgeryOf(
  { takeover, certificates, signature }: SignedTakeover,
  credentials: Pick<Credentials, 'authorities'> | undefined,
): string | undefined {
  if (credentials === undefined) return undefined;
  try {
    const [leaf, ...authorities] = certificates.map((pem) => new X509Certificate(pem));
    if (leaf === undefined) return 'it is not signed';
    const verdict = new Trust(credentials.authorities).verify({ leaf, authorities });
    if (verdict.kind === 'refused') return verdict.reason;
    const { role, name } = verdict.identity;
    if (role !== 'peer' || name !== takeover.peer)
      return `its certificate is that of the ${role} ${name}, not of the peer ${takeover.peer}`;
    return isSignatureOf(signedText(takeover), signature, leaf.publicKey)
      ? undefined
      : 'its signature is wrong';
  } catch {
    return 'its certificate cannot be read';
  }
}

/** `key`: as in the credentials of members, or empty if there is no readable certificate. It does not verify the signature. */
export function signerOf({ takeover: { storeId }, certificates }: SignedTakeover): {
  readonly storeId: string;
  readonly key: string;
} {
  try {
    return { storeId, key: keyHashOf(new X509Certificate(certificates[0] ?? '').publicKey) };
  } catch {
    return { storeId, key: '' };
  }
}

/** Independent of the order of keys. The prefix keeps it apart from all else that a peer's key signs. */
function signedText(takeover: Takeover): string {
  const { id, clusterId, epoch, peer, storeId, api, time, staying, overrules } = takeover;
  const follows = takeover.follows.map((one) => [one.id, one.time]);
  const formers = takeover.formers.map((one) => [one.name, one.api]);
  const fields = [id, clusterId, epoch, peer, storeId, api, time, formers, staying, follows, overrules];
  return `orion takeover 1\n${JSON.stringify(fields)}`;
}
