// The check of `orion doctor` for what containers can reach: the API of an insecure cluster, and each other.

import type { OrionClient } from '../../client/client.ts';
import { isOrionError } from '../../lib/errors.ts';
import { isolationSetting } from '../../model/network/segments.ts';
import { findNftables, nftablesProblemIn } from '../../platform/net/nftables-support.ts';
import type { Isolation } from '../../protocol/api/isolation.ts';
import { type Finding, good, type Result, warning } from './finding.ts';
import { examineTunnels } from './tunnels.ts';

/** If no cluster responds, which other checks report, it examines only this machine. */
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
      ...(await examineTunnels(client)),
    ];
  } catch (error) {
    if (!isOrionError(error)) throw error;
    const problem = process.platform === 'linux' ? nftablesProblemIn(await findNftables()) : undefined;
    return problem === undefined
      ? []
      : [{ check: 'isolation', ...warning('this machine cannot enforce it', problem) }];
  }
}

function checkIsolation(isolation: Isolation): Result {
  if (!isolation.isStrict)
    return warning(
      'every container reaches the ports of every service',
      `\`orion setting set ${isolationSetting} strict\` keeps the networks of Compose files apart, and first lists what changes`,
    );
  const gaps = isolation.notices.filter(({ kind }) => kind === 'open' || kind === 'node');
  return gaps.length === 0
    ? good('strict')
    : warning('strict, but not for every app or node', gaps.map(({ message }) => message).join('; '));
}
