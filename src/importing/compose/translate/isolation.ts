// `reachable` and `networks[].internal`, which take effect while isolation is strict (src/model/network/segments.ts).

import { reachableWrittenLabel } from '../../../model/network/segments.ts';
import { hostOfService } from '../../../model/network/service-address.ts';
import { networkKeyOf } from '../../../model/network/shared-networks.ts';
import { levelIn } from '../../../model/network/stack-facts.ts';
import { extensionOf, serviceExtensionSchema } from '../extension.ts';
import type { App, Member } from './app.ts';
import { isOnEveryNode } from './every-node.ts';

/** Without a cluster, an import is for one with the defaults. */
export const isStrict = ({ cluster }: App): boolean =>
  cluster?.stacks === undefined || cluster.stacks.isStrict === true;

const writtenBy = ({ service }: Member): 'networks' | 'cluster' | undefined =>
  extensionOf(service.get('x-orion'), serviceExtensionSchema)?.reachable;

const askedBy = (member: Member, { storage }: App): 'networks' | 'cluster' | undefined =>
  writtenBy(member) ?? storage.extension.reachable;

/**
 * An external network is as its creator has made it: the engine in an adoption, and otherwise the app that has joined it first.
 * A developer's app cannot cut off that of an admin.
 */
export function isInternalElsewhere(name: string, app: App): boolean {
  const { joins = [], isAdmin } = app.cluster?.stacks ?? {};
  if (app.engineInternals.includes(name)) return true;
  const known = joins.filter(
    (one) => one.network === networkKeyOf(name) && !(isAdmin === true && one.byDeveloper),
  );
  return (known.find((one) => one.app !== app.name) ?? known[0])?.isInternal === true;
}

export function setReachable(member: Member, app: App): void {
  const { draft, container } = member;
  if (container['network'] !== undefined || isOnEveryNode(member)) {
    if (writtenBy(member) !== undefined)
      draft.say('Left out: x-orion.reachable, because it is on no network of its app.');
    return;
  }
  const asked = askedBy(member, app);
  draft.set('reachable', asked ?? (isNamedByMonitor(member, app) ? 'cluster' : 'networks'));
  if (asked === 'networks' && app.storage.services.length > 0 && levelIn(app.cluster?.stacks) >= 6)
    draft.label(reachableWrittenLabel, '');
}

/** A service on every node is on no network of its app, so it reaches only those that are open. */
const isNamedByMonitor = ({ draft }: Member, { members }: App): boolean =>
  [...members.values()].some(
    (other) =>
      isOnEveryNode(other) &&
      other.service.get('network_mode')?.text() !== 'host' &&
      JSON.stringify(other.service)
        .match(/[\w.-]+/g)
        ?.includes(hostOfService(draft.name)),
  );
