// Traefik's middleware `forwardauth` as the `forwardAuth` of a route.

import { isLoopback } from '../../../lib/address.ts';
import { serverUrlProblem } from '../../../model/manifest/route-rules.ts';
import { costOfSearch } from '../load/budget.ts';
import type { App } from './app.ts';
import { portAt } from './ports.ts';

/** The setting `orion-proxy` replaces `trustforwardheader`, and responses are streamed. */
const known = /^forwardauth\.(?:address|authresponseheaders|trustforwardheader|maxresponsebodysize)$/;

/** `settings`: those of one middleware. Undefined unless it has an exact equivalent. */
export function forwardAuthOf(
  { project, members }: App,
  settings: ReadonlyMap<string, string>,
): object | undefined {
  const address = settings.get('forwardauth.address') ?? '';
  if (serverUrlProblem(address) !== undefined || [...settings.keys()].some((key) => !known.test(key)))
    return undefined;
  const copyHeaders = settings.get('forwardauth.authresponseheaders')?.match(/[^\s,]+/g);
  const copied = copyHeaders && { copyHeaders };
  const { protocol, hostname, port, pathname, search } = new URL(address);
  project.model.spend(costOfSearch(members.size));
  const member = [...members.values()].find(({ title, service }) =>
    [title, service.get('container_name')?.text()].includes(hostname),
  );
  if (member === undefined) {
    // A name without a dot is a container of another project, and loopback was Traefik's own.
    return hostname.includes('.') && !isLoopback(hostname) ? { url: address, ...copied } : undefined;
  }
  if (protocol !== 'http:' || member.container['network'] !== undefined) return undefined;
  return {
    service: member.draft.name,
    port: portAt(member, Number(port || 80)),
    path: pathname + search,
    ...copied,
  };
}
