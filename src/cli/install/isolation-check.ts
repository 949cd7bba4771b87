// The check of `orion doctor` for what containers can reach: the API of an insecure cluster, and each other.

import type { OrionClient } from '../../client/client.ts';
import { isOrionError } from '../../lib/errors.ts';
import type { Isolation } from '../../protocol/api/isolation.ts';
import { isolationCommand } from '../isolation.ts';
import { type Finding, good, type Result, warning } from './finding.ts';
import { examineTunnels } from './tunnels.ts';

/** It finds nothing if no cluster responds, which other checks report. */
export async function examineIsolation(clientOf: () => OrionClient): Promise<readonly Finding[]> {
  try {
    const client = clientOf();
    const [{ mode }, isolation] = await Promise.all([client.security(), client.isolation()]);
    const open = warning(
      'the cluster is insecure, so every container can use its API, also with strict isolation',
      'run `orion cluster lock`',
    );
    return [
      ...(mode === 'open' ? [{ check: 'api', ...open }] : []),
      { check: 'isolation', ...checkIsolation(isolation) },
      ...(isolation.isStrict ? await examineTunnels(client) : []),
    ];
  } catch (error) {
    if (isOrionError(error)) return [];
    throw error;
  }
}

function checkIsolation(isolation: Isolation): Result {
  if (!isolation.isStrict)
    return warning(
      'every container reaches the ports of every service',
      `\`${isolationCommand}\` keeps the networks of Compose files apart, and first lists what changes`,
    );
  const gaps = isolation.notices.filter(({ kind }) => kind === 'open' || kind === 'node');
  return gaps.length === 0
    ? good('strict')
    : warning('strict, but not for every app or node', gaps.map(({ message }) => message).join('; '));
}
