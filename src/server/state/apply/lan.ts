// Keeps each address in a LAN at one container (L1 and L3 of src/model/network/lan.ts).

import type { ApplyResult } from '../../../model/command.ts';
import { hasLan, lansOf } from '../../../model/network/lan.ts';
import { hasOneReplica } from '../../../model/services/image-volumes.ts';
import type { Overlay } from '../overlay.ts';
import { refused } from './validate.ts';

/** Called after the writes of a request, which a refusal discards. A conflict counts only if the request has changed one side. */
export function refusedLans(overlay: Overlay): ApplyResult | undefined {
  const services = overlay.services().filter(({ spec }) => hasLan(spec));
  for (const { metadata, spec } of services) {
    const { name } = metadata;
    if (overlay.before('service', name)?.spec === spec) continue;
    for (const { address, mac, subnet } of lansOf(spec)) {
      if (!hasOneReplica(spec)) return refused('CONFLICT', ['lan-replicas', name, address]);
      const node = overlay.nodes().find(({ status }) => status.address === address);
      if (node !== undefined)
        return refused('CONFLICT', ['lan-taken', name, address, 'Node', node.metadata.name]);
      for (const other of services.filter((one) => one.metadata.name !== name)) {
        const same = lansOf(other.spec).find(
          (one) => one.address === address || (mac !== undefined && one.mac === mac && one.subnet === subnet),
        );
        const taken = same?.address === address ? address : same?.mac;
        if (taken !== undefined)
          return refused('CONFLICT', ['lan-taken', name, taken, 'Service', other.metadata.name]);
      }
    }
  }
  return undefined;
}
