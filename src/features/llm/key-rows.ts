// The rows with which proxies verify and limit the clients of models. They contain no secrets.

import type { NetworkRowOf } from '../../model/network/network-rows.ts';
import { tokensIn, usageOn } from '../../model/services/usage-counts.ts';
import type { GatewayRow } from '../../server/dispatcher/network.ts';
import type { View } from '../../server/state/view.ts';

/** `publicKeys` verify access tokens, and are PEM. */
export const gatewayRows =
  (view: Pick<View, 'table'>, publicKeys: () => string[]): GatewayRow =>
  (kind) =>
    kind === 'keys' ? keysRow(view, publicKeys) : usageRow(view);

/** Leaves out read-only tokens, because a request wakes a model and may cost money. */
function keysRow(view: Pick<View, 'table'>, publicKeys: () => string[]): NetworkRowOf['keys'] | undefined {
  const tokens = [...view.table('token').values()].filter(({ spec }) => spec.role !== 'readonly');
  const isUsed = [...view.table('route').values()].some(({ spec }) => spec.models !== undefined);
  if (!isUsed || tokens.length === 0) return undefined;
  return {
    publicKeys: publicKeys(),
    tokens: Object.fromEntries(
      tokens.map(({ metadata: { uid, name }, spec: { role: _role, ...limits } }) => [
        uid,
        { name, ...limits },
      ]),
    ),
  };
}

function usageRow(view: Pick<View, 'table'>): NetworkRowOf['usage'] | undefined {
  const all = [...view.table('modelUsage').values()];
  if (all.length === 0) return undefined;
  const day = all.reduce((latest, { status }) => (status.day > latest ? status.day : latest), '');
  const tokens = new Map<string, number>();
  const reports = new Map<string, number>();
  for (const usage of all) {
    const { key } = usage.spec;
    tokens.set(key, (tokens.get(key) ?? 0) + tokensIn(usageOn(day, usage)));
    for (const { reporter, sequence } of usage.status.reports)
      reports.set(reporter, Math.max(reports.get(reporter) ?? 0, sequence));
  }
  return { day, tokens: [...tokens], reports: Object.fromEntries(reports) };
}
