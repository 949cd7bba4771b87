// Resolves a host name with getent(1), for commands. Node cannot exit while a `dns.lookup` is in flight, and the name of a machine
// that is off often takes seconds to fail. lookup-process.ts would add another start of Node to every command.

import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import { systemClock } from '../../lib/clock.ts';
import { quickTool, tryRun } from '../process/run.ts';
import { resolverLimits } from './limits.ts';
import { type AskForAddresses, lookupError, Resolver } from './resolver.ts';

const notFoundStatus = 2;

const askGetent: AskForAddresses = async (name) => {
  const options = { ...quickTool, timeoutMs: resolverLimits.lookupMs };
  const { stdout, error } = await tryRun(['getent', 'ahosts', '--', name], options);
  const addresses = [...new Set(stdout.match(/^\S+/gm))]
    .map((address) => ({ address, family: isIP(address) }))
    .filter(({ family }) => family !== 0);
  if (addresses.length > 0) return addresses;
  if (error?.status === notFoundStatus) throw lookupError('ENOTFOUND', name);
  return lookup(name, { all: true }); // macOS has no getent.
};

export const getentResolver = new Resolver({ ask: askGetent, clock: systemClock });
