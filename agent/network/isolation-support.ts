// Whether this machine can enforce strict isolation (strict/). It changes nothing.

import { unprivileged } from '../../src/model/scheduling/isolation.ts';
import {
  findNftables,
  nftablesProblemIn,
  type NftablesSupport,
} from '../../src/platform/net/nftables-support.ts';
import { mayConfigureNetwork } from './capabilities.ts';

export interface IsolationSupport extends NftablesSupport {
  readonly mayConfigure: boolean;
  readonly areNamesOff: boolean;
  /** Undefined without an engine. */
  readonly isRootless: boolean | undefined;
}

/** What the machine lacks, with a hint. */
export function isolationProblemIn(support: IsolationSupport): string | undefined {
  const { mayConfigure, areNamesOff, isRootless } = support;
  const andEngine = isRootless === true ? ' and an engine that runs as root' : '';
  if (!mayConfigure)
    return `${unprivileged.user} with CAP_NET_ADMIN: run it as root, with ORION_NAMES=on${andEngine}`;
  if (areNamesOff) return `${unprivileged.names}: start it with ORION_NAMES=on`;
  if (isRootless === true) return 'its container engine is rootless: use one that runs as root';
  return nftablesProblemIn(support);
}

export async function findIsolationProblem({
  isRootless,
}: Pick<IsolationSupport, 'isRootless'>): Promise<string | undefined> {
  const [mayConfigure, areNamesOff] = [mayConfigureNetwork(), process.env['ORION_NAMES'] === 'off'];
  const nftables = mayConfigure && !areNamesOff ? await findNftables() : { kernel: '', nft: undefined };
  return isolationProblemIn({ mayConfigure, areNamesOff, isRootless, ...nftables });
}
