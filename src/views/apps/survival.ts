// Words for whether an app survives the loss of its machine. The leader decides that (src/features/apps/survival.ts).

import type { AppLoss, AppView, Obstacle } from '../../protocol/api/apps.ts';

type Outcome = Pick<AppLoss, 'survives' | 'obstacles'>;

const isLasting = ({ isPassing }: Obstacle): boolean => isPassing !== true;

/** Whether a failover by hand gets past it. */
const needsOnlyUser = ({ kind }: Obstacle): boolean => kind === 'manual-failover' || kind === 'stale-copy';

/** What holds once the passing obstacles have passed. */
function outlookOf({ survives, obstacles }: Outcome): AppLoss['survives'] {
  const lasting = obstacles.filter(isLasting);
  if (lasting.length === obstacles.length) return survives;
  if (lasting.length === 0) return 'yes';
  return lasting.every(needsOnlyUser) ? 'manual' : 'no';
}

const listed = (names: readonly string[], word: string): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} ${word} ${names.at(-1)}`;

/** One sentence or two, such as "photos survives the loss of pi-1: it continues on pi-2 by itself." */
export function survivalLine({ metadata: { name }, status }: AppView): string {
  const outlook = outlookOf(status);
  const losses = status.losses.filter((loss) => outlookOf(loss) === outlook);
  const nodes = losses.map(({ node }) => node);
  const lost = nodes.length > 3 ? `any of ${nodes.length} nodes` : listed(nodes, 'or') || 'its machine';
  return sentenceOf(name, lost, { ...status, to: losses.length === 1 ? (losses[0]?.to ?? []) : [] });
}

function sentenceOf(name: string, lost: string, loss: Omit<AppLoss, 'node'>): string {
  const outlook = outlookOf(loss);
  const lasting = loss.obstacles.filter(isLasting);
  const reasons = outlook === 'no' ? lasting.filter((one) => !needsOnlyUser(one)) : lasting;
  const [first] = reasons;
  const more = reasons.length > 1 ? ` (and ${reasons.length - 1} more: \`orion get app ${name}\`)` : '';
  const hint = first?.hint === undefined ? '' : ` To change that: ${first.hint}.`;
  if (outlook === 'no')
    return `${name} does not survive the loss of ${lost}: ${first?.message}${more}.${hint}`;
  const failover = `only after \`orion volume failover app/${name}\`: ${first?.message}${more}.${hint}`;
  const where = loss.to.length === 0 || loss.to.length > 3 ? '' : ` on ${listed(loss.to, 'and')}`;
  const passing = loss.obstacles.find((one) => !isLasting(one));
  if (passing !== undefined && outlook !== loss.survives) {
    const then = outlook === 'yes' ? `continue${where} by itself.` : `continue${where} ${failover}`;
    return `${name} does not survive the loss of ${lost} yet: ${passing.message}. After that, it will ${then}`;
  }
  return outlook === 'yes'
    ? `${name} survives the loss of ${lost}: it continues${where} by itself.`
    : `${name} survives the loss of ${lost} ${failover}`;
}
