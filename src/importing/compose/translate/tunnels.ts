// Warns of a tunnel that defeats the rule for private routes (src/model/network/tunnels.ts).

import { isTunnelProgram, tunnelWarningOf } from '../../../model/network/tunnels.ts';
import { type App, imageNameOf, type Member } from './app.ts';

export function checkTunnel(member: Member, { cluster }: App): void {
  const { draft, container } = member;
  if (cluster?.stacks?.isStrict !== true) return;
  const words = [
    ...Object.keys(draft.get('env') ?? {}),
    JSON.stringify([draft.get('command'), draft.get('args')]),
  ];
  if (!isTunnelProgram(imageNameOf(member), words)) return;
  const tunnel = { name: draft.name, isOnHost: container['network'] === 'host' };
  const found = tunnelWarningOf([tunnel], cluster.stacks.proxyOptions);
  if (found !== undefined) draft.say(`All ${found.problem}. To prevent that, ${found.hint}.`);
}
