// Rules for a manifest with `together`: what its services and jobs cannot ask for on one node.

import { isRaw, type Raw } from '../documents/raw.ts';
import { modelLimits } from '../limits.ts';
import type { RuleIssue } from './service-rules.ts';

interface Member {
  readonly path: readonly PropertyKey[];
  readonly fields: Raw;
}

/** Paths start at the root of the manifest. */
export function appIssues(manifest: unknown, members: readonly Member[]): readonly RuleIssue[] {
  if (!isRaw(manifest) || !isRaw(manifest['spec']) || manifest['spec']['together'] !== true) return [];
  if (members.length > modelLimits.appMembersMax) {
    const message = `an app has at most ${modelLimits.appMembersMax} services and jobs: split it`;
    return [{ path: ['spec', 'together'], message }];
  }
  const issues: RuleIssue[] = [];
  const fixedPorts = new Map<unknown, unknown>();
  const labels = new Map<string, { readonly value: unknown; readonly name: unknown }>();
  for (const { path, fields } of members) {
    const add = (field: readonly PropertyKey[], message: string): void => {
      issues.push({ path: [...path, ...field], message });
    };
    const { name, everyNode, replicas, scale, ports } = fields;
    if (everyNode === true) continue; // It is outside the app.
    const placement = isRaw(fields['placement']) ? fields['placement'] : {};
    if (placement['apart'] === true) add(['placement', 'apart'], oneNode);
    if (placement['spreadBy'] !== undefined) add(['placement', 'spreadBy'], oneNode);
    if (placement['plugin'] !== undefined)
      add(['placement', 'plugin'], 'a plugin cannot place an app: remove it');
    for (const [key, value] of Object.entries(isRaw(placement['labels']) ? placement['labels'] : {})) {
      const first = labels.get(key) ?? { value, name };
      labels.set(key, first);
      if (first.value === value) continue;
      const message = `"${String(first.name)}" needs ${key}=${String(first.value)} on the same node: change one of the two`;
      add(['placement', 'labels', key], message);
    }
    const hasSeveral = Number(isRaw(scale) ? scale['max'] : replicas) > 1;
    for (const [at, port] of (Array.isArray(ports) ? ports : []).entries()) {
      if (!isRaw(port) || port['port'] === undefined) continue;
      const first = fixedPorts.get(port['port']) ?? name;
      fixedPorts.set(port['port'], first);
      const rival = first === name ? hasSeveral && 'its other replicas' : `"${String(first)}"`;
      if (rival !== false)
        add(['ports', at, 'port'], `${rival} would need this port of the same node: use publish`);
    }
  }
  return issues;
}

const oneNode = 'with `together`, all replicas run on one node: remove it, or move this to another manifest';
