// Makes the text of a recovery sheet from the secrets and objects of a cluster, for the CLI and for the dashboard's download.

import { version } from '../../model/version.ts';
import { parseCredentials } from '../../model/volumes/target-credentials.ts';
import { gapsOf, type Holdings } from './gaps.ts';
import { assertKeyOf, clusterIdChars, keyIdOf, type Sheet, writeSheet } from './sheet.ts';

interface Content {
  readonly cluster: string;
  readonly clusterId: string;
  readonly stateRepository: string;
  readonly targets: readonly {
    readonly name: string;
    readonly repository: string;
    readonly password: string;
    readonly credentials?: string | undefined;
  }[];
}

interface Printing {
  readonly holdings: Holdings;
  readonly peers: readonly { readonly api: string }[];
  readonly day: string;
  /** Absent: the sheet has a blank for it. */
  readonly recoveryKey?: string | undefined;
}

/** `warnings`: what a recovery would not bring back. The text has them, too. */
export function printSheet(
  content: Content,
  { holdings, peers, day, recoveryKey }: Printing,
): { readonly text: string; readonly warnings: readonly string[] } {
  const sheet: Sheet = {
    recoveryKey,
    clusterId: content.clusterId.slice(0, clusterIdChars),
    keyId: keyIdOf(content.stateRepository),
    peers: peers.map(({ api }) => api.replace(/^http:/, 'https:')),
    targets: content.targets.map(({ name, repository, password, credentials = '' }) => ({
      name,
      repository,
      password: password.replace(/\r?\n$/, ''),
      credentials: parseCredentials(`credentials of ${name}`, credentials),
    })),
  };
  if (recoveryKey !== undefined) assertKeyOf(sheet, recoveryKey);
  const gaps = gapsOf(holdings);
  return { text: writeSheet(sheet, { cluster: content.cluster, version, day, gaps }), warnings: gaps };
}
