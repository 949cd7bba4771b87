// `reachable` and `networks[].internal`, which take effect while isolation is strict (src/model/network/segments.ts).

import { isolationSetting } from '../../../model/network/segments.ts';
import { networkKeyOf } from '../../../model/network/shared-networks.ts';
import { extensionOf, serviceExtensionSchema } from '../extension.ts';
import type { App, Member } from './app.ts';
import { isOnEveryNode } from './every-node.ts';

const decided = new WeakMap<App, boolean>();

export const isStrict = ({ cluster }: App): boolean => cluster?.stacks?.isStrict === true;

/**
 * Whether the services of the app get the two fields. An app of release 0.4.0 stays unchanged until isolation is strict, and so does
 * the output of `orion import`, unless the file asks for them.
 */
export function hasIsolationFields(app: App): boolean {
  const has = decided.get(app) ?? decide(app);
  decided.set(app, has);
  return has;
}

function decide(app: App): boolean {
  const { cluster, storage, members } = app;
  if ([...members.values()].some((member) => askedBy(member, app) !== undefined)) return true;
  if (cluster === undefined) return false;
  return isStrict(app) || storage.services.length === 0 || storage.services.some((one) => one.hasReachable);
}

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
  if (!hasIsolationFields(app)) return;
  if (member.container['network'] === undefined && !isOnEveryNode(member))
    member.draft.set('reachable', askedBy(member, app) ?? 'networks');
  else if (writtenBy(member) !== undefined)
    member.draft.say('Left out: x-orion.reachable, because it is on no network of its app.');
}

/** Ends a sentence about a difference from Compose that strict isolation removes. */
export function unlessStrict(app: App): string {
  if (app.cluster === undefined && !hasIsolationFields(app)) return '';
  const restart = hasIsolationFields(app) ? '' : ' and the app is started again';
  return `, until the setting ${isolationSetting} is strict${restart}`;
}
