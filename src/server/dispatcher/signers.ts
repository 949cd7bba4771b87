// The message by which agents know whose takeover they may follow (src/model/takeover-signers.ts).

import { signersOf } from '../../model/takeover-signers.ts';
import type { AgentDown } from '../../protocol/agent/agent.ts';
import type { ControlPlane } from '../peer/control-plane.ts';

/** As text. Undefined in an insecure cluster that has never lost a peer, where any takeover counts. */
export function signersMessage({ view, configuration }: ControlPlane): string | undefined {
  const removedDisks = configuration?.removed ?? [];
  const signers = signersOf(view, removedDisks);
  if (signers.keys.length + removedDisks.length === 0) return undefined;
  const side = view.security.takeover?.own?.takeover.id;
  return JSON.stringify({ type: 'signers', ...signers, side } satisfies AgentDown);
}
