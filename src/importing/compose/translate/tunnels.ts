// Warns of a tunnel that defeats the rule for private routes (src/model/network/tunnels.ts).

import { isTcpTunnel, tunnelWarningOf } from '../../../model/network/tunnels.ts';
import { imageNameOf, type Member } from './app.ts';

export function checkTunnel(member: Member): void {
  if (!isTcpTunnel(imageNameOf(member))) return;
  const { problem, hint } = tunnelWarningOf([member.draft.name]);
  member.draft.say(`All ${problem}. To prevent that, ${hint}.`);
}
