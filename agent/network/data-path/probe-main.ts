// Tests the network of an app from within one of its containers (probes.ts). Writes the part that is blocked, or nothing.

import { Resolver } from 'node:dns/promises';
import { isErrno } from '../../../src/lib/errors.ts';
import { serveHelper } from '../../../src/platform/process/serve-helper.ts';
import { canReach, reachMs, type Target } from './reach.ts';

export interface InnerProbe {
  /** The other containers. */
  readonly members: readonly Target[];
  /** Podman's DNS server is on the node, and so behind its firewall. Docker's is in the container. */
  readonly dns: { readonly server: string; readonly name: string } | undefined;
}

/** A refusal means that Podman has no DNS server, which is a warning of its own. */
async function responds({ server, name }: NonNullable<InnerProbe['dns']>): Promise<boolean> {
  const resolver = new Resolver({ timeout: reachMs, tries: 2 });
  resolver.setServers([server]);
  return resolver.resolve4(name).then(
    () => true,
    (error: unknown) => !isErrno(error, 'ETIMEOUT'),
  );
}

await serveHelper(async ({ members, dns }: InnerProbe) => {
  if (!(await Promise.all(members.map(canReach))).includes(true)) return 'members';
  return dns === undefined || (await responds(dns)) ? '' : 'names';
});
