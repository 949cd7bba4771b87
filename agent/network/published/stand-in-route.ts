// Gives the machine the addresses from which its proxy connects for clients from the internet (src/model/network/stand-ins.ts).

import { fnv1a } from '../../../src/lib/fnv.ts';
import { standInFor, standInRange } from '../../../src/model/network/stand-ins.ts';
import { sourceAddressTo } from '../../../src/platform/net/interfaces.ts';
import { ip } from '../tools.ts';

/** A UDP server that listens on all addresses responds from the source of the route, and the proxy has called this one. */
const loopback = '127.0.0.1';

/** Starts no program if nothing is to do. Each agent of a machine has its own metric, and restores the route if it is missing. */
export async function routeStandIns(agentId: string, isWanted: boolean): Promise<void> {
  const route = ['local', standInRange, 'dev', 'lo', 'src', loopback, 'metric', String(fnv1a(agentId))];
  const isRouted = (await sourceAddressTo(standInFor(''))) === loopback;
  if (isWanted && !isRouted) await ip('route', 'replace', ...route);
  if (!isWanted && isRouted) await ip('route', 'delete', ...route).catch(() => {}); // It may be that of another agent.
}
