// Signs takeovers with a peer's key, and verifies them (src/model/takeover.ts).

import { randomId } from '../../lib/hash.ts';
import { lineageOf, type SignedTakeover, type Takeover, takeoverListMax } from '../../model/takeover.ts';
import type { Credentials } from './credentials.ts';
import { signatureOf } from './public-key.ts';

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

/** Independent of the order of keys. The prefix keeps it apart from all else that a peer's key signs. */
function signedText(takeover: Takeover): string {
  const { id, clusterId, epoch, peer, storeId, api, time, lost, overrules } = takeover;
  const follows = takeover.follows.map((one) => [one.id, one.time]);
  const formers = takeover.formers.map((one) => [one.name, one.api]);
  const fields = [id, clusterId, epoch, peer, storeId, api, time, formers, lost, follows, overrules];
  return `orion takeover 1\n${JSON.stringify(fields)}`;
}
