// The actions on alerts and silences.

import { isReserved } from '../../model/alerts/names.ts';
import type { KindAction } from '../../views/kinds/kind-view.ts';
import { endEffect, silenceAction, unsilenceAction } from '../../views/kinds/silence-actions.ts';
import { deleteAction } from '../../views/model/questions.ts';
import type { Alert, Silence } from './schema.ts';

const deleteRule = deleteAction('Alert', () => 'the next apply of its manifest restores the rule');

export const alertActions: readonly KindAction<Alert>[] = [
  silenceAction,
  unsilenceAction,
  {
    ...deleteRule,
    run: (names, world) => (names.some(isReserved) ? undefined : deleteRule.run(names, world)),
  },
];

export const silenceActions: readonly KindAction<Silence>[] = [
  deleteAction('Silence', () => endEffect, 'End'),
];
