// The check of `orion doctor` that lists the trusted nodes, and warns of those that no admin has decided on.

import type { Node } from '../../model/objects.ts';
import { isTrusted } from '../../model/security/node-trust.ts';
import { type Finding, good, warning } from './finding.ts';

const namesOf = (nodes: readonly Node[]): string => nodes.map(({ metadata }) => metadata.name).join(', ');

/** None where trust has no meaning, or if this machine cannot ask. */
export function examineTrust(nodes: readonly Node[] = []): readonly Finding[] {
  if (nodes.every(({ status }) => status.defaultTrust === undefined)) return [];
  const trusted = nodes.filter(isTrusted);
  const found = trusted.length === 0 ? 'no node is trusted' : `trusted: ${namesOf(trusted)}`;
  const inherited = trusted.filter(
    ({ spec, status }) => spec.trusted === undefined && status.defaultTrust === 'inherited',
  );
  const name = inherited[0]?.metadata.name;
  if (name === undefined) return [{ check: 'trust', ...good(found) }];
  const result = warning(
    `${found}; only because they are from before the upgrade or the lock: ${namesOf(inherited)}`,
    `decide for each, with \`orion node trust ${name}\` or \`orion node untrust ${name}\``,
  );
  return [{ check: 'trust', ...result }];
}
