// Finds volumes whose files or copies are damaged.

import { damageOf } from '../volumes/control/notices.ts';
import type { Facts, Finding } from './finding.ts';

export const findDamage = ({ view, states }: Facts): readonly Finding[] =>
  [...view.table('volume').values()].flatMap((volume): Finding[] => {
    const { name } = volume.metadata;
    const about = { alert: 'volume-damaged', subject: name };
    const damage = damageOf(volume, states);
    if (damage !== undefined)
      return [
        {
          kind: 'problem',
          ...about,
          severity: 'critical',
          summary: `Volume ${name}: ${damage.message}.`,
          forMs: 0,
        },
      ];
    const { phase, node = '' } = volume.status;
    return phase === 'ready' && !states.current.has(node) ? [{ kind: 'unknown', ...about }] : [];
  });
