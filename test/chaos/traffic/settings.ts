// Workloads on settings: registers, a set that only grows, and writes that are repeated under their idempotency keys.

import type { Setting } from '../../../src/model/objects.ts';
import { isOk } from '../history.ts';
import type { Request } from '../http.ts';
import type { Condition } from '../linearizability/settings.ts';
import type { Workload } from './client.ts';
import { registersIn, type RegisterStore } from './registers.ts';

const pathOf = (key: string): string => `/api/settings/${key}`;
const put = (key: string, data: string): Request => ({ method: 'PUT', path: pathOf(key), body: { data } });

function headersOf(condition: Condition): Record<string, string> {
  if (condition.kind === 'absent') return { 'if-none-match': '*' };
  return condition.kind === 'version' ? { 'if-match': `"${condition.version}"` } : {};
}

const settingStore: RegisterStore = async (client, url, key, request) => {
  if (request.kind === 'read') {
    const { attempt, status, text } = await client.ask({ path: pathOf(key) }, [200, 404], url);
    if (!isOk(attempt)) return { attempt };
    if (status === 404) return { attempt, call: { kind: 'read', seen: undefined } };
    const { metadata, spec } = JSON.parse(text) as Setting;
    return {
      attempt,
      call: { kind: 'read', seen: { value: spec.data, version: Number(metadata.resourceVersion) } },
    };
  }
  const { condition } = request;
  const headers = headersOf(condition);
  const { attempt, status, version } = await (request.kind === 'put'
    ? client.ask({ ...put(key, request.value), headers }, [200, 201, 404, 412], url)
    : client.ask({ method: 'DELETE', path: pathOf(key), headers }, [204, 404, 412], url));
  if (!isOk(attempt)) return { attempt };
  if (status === 412) return { attempt, call: { kind: 'mismatch', condition } };
  if (request.kind === 'delete') return { attempt, call: status === 404 ? { kind: 'missing' } : request };
  // 404: the peer forwarded the write twice, and another client deleted the setting in between.
  return status === 404
    ? { attempt: { ...attempt, outcome: 'unknown' } }
    : { attempt, call: { ...request, version } };
};

export const registers = registersIn(settingStore);

/** Each key is written once, with itself as its value. These writes also measure the time without writes. */
export const set: Workload = (client) =>
  client.perPeer((peer) => {
    const add = async (): Promise<void> => {
      const key = `set-${client.unique()}`;
      const { attempt, version } = await client.ask(put(key, key), [201], peer());
      client.record({ kind: 'add', ...attempt, key, version });
    };
    return client.every(400, add, client.prng.fraction());
  });

/**
 * Two writes to a new key, which are repeated at once and again some seconds later, across faults. A cluster that applied the first
 * one again would bring back the value that the second has overwritten.
 */
export const repeats: Workload = (client) => {
  const recent: string[] = [];
  const writePair = async (key: string): Promise<void> => {
    for (const value of ['first', 'second'] as const) {
      await client.insist(`${key}-${value}`, put(key, value), [200, 201], ({ attempt, status, version }) => ({
        kind: 'repeat',
        ...attempt,
        key,
        value,
        status,
        version,
      }));
    }
  };
  return client.every(2_000, async () => {
    const key = `repeat-${client.unique()}`;
    recent.push(key);
    for (const one of [key, key, ...recent.splice(0, recent.length - 4)]) await writePair(one);
  });
};
