// The default trust of nodes (src/model/security/node-trust.ts). It derives from the credentials, never from what an agent says.
// T1. Trust belongs to a machine, not to its name: another key under that name starts without it.

import type { Node } from '../../../model/objects.ts';
import type { Overlay } from '../overlay.ts';
import { withField } from '../with-field.ts';

/** Undefined where trust has no meaning. */
export function defaultTrustOf(
  overlay: Overlay,
  name: string,
  isInherited = false,
): Node['status']['defaultTrust'] {
  if (overlay.security.cluster?.mode !== 'locked') return undefined;
  const peer = overlay.security.credential('peer', name);
  const isNamesake = overlay.security.credential('agent', name)?.isNamesake === true;
  if (peer !== undefined && peer.joins === undefined && !isNamesake) return 'voter';
  return isInherited ? 'inherited' : 'none';
}

/** After a change of the credentials under `name`. `hasNewKey`: of its agent (T1). */
export function reviewTrust(overlay: Overlay, name: string, { hasNewKey = false } = {}): void {
  const node = overlay.get('node', name);
  if (node === undefined) return;
  const spec =
    hasNewKey && node.spec.trusted === true ? withField(node.spec, 'trusted', undefined) : node.spec;
  putDefault(overlay, { ...node, spec }, !hasNewKey && node.status.defaultTrust === 'inherited');
}

/** When trust begins to count, so that every node goes on with its work. */
export function inheritTrust(overlay: Overlay): void {
  if (overlay.security.cluster?.mode !== 'locked') return;
  for (const node of overlay.nodes()) putDefault(overlay, node, true);
}

function putDefault(overlay: Overlay, node: Node, isInherited: boolean): void {
  const trust = defaultTrustOf(overlay, node.metadata.name, isInherited);
  overlay.put('node', { ...node, status: withField(node.status, 'defaultTrust', trust) });
}
