// Replicas of a service on boxes, as other boxes see them, and as the machine does.

import { readFileSync } from 'node:fs';
import type { Assignment } from '../../src/model/objects.ts';
import { request } from '../e2e/http.ts';
import type { Box } from './box.ts';
import type { Hosts } from './hosts.ts';

/** What the replica answers at its port `http` to a client in box `from`. */
export async function ask(hosts: Hosts, from: Box, replica: Assignment): Promise<unknown> {
  const { address } = hosts.box(replica.spec.node);
  const url = await from.reach(`http://${address}:${replica.status.ports['http']}`);
  const { status, body } = await request(url, { timeoutMs: 1_000 });
  if (status === 200) return body;
  throw new Error(`${url} answers ${status}`);
}

/** The replicas that run in `box`, one entry a process, as `web-0`, whatever the cluster knows of them. */
export function copiesIn(box: Box): string[] {
  return box.pids().flatMap((pid) => {
    const replica = environmentOf(pid).find((entry) => entry.startsWith('ORION_REPLICA_ID='));
    return replica === undefined ? [] : [replica.slice('ORION_REPLICA_ID='.length)];
  });
}

export function environmentOf(pid: number): string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0');
  } catch {
    return []; // it has ended meanwhile
  }
}
