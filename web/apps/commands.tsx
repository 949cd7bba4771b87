// The actions on a whole app as commands, with the dashboard's forms for those that need one.

import { type AppAction, appActions, type AppForm, roleOf } from '../../src/views/apps/actions.ts';
import type { AppSubject } from '../../src/views/apps/subject.ts';
import { deleteKey } from '../../src/views/model/questions.ts';
import type { Command } from '../actions/commands.ts';
import { settle } from '../actions/settle.tsx';
import { appPath } from '../paths.ts';
import { navigate } from '../router.ts';
import { may } from '../session/session.ts';
import { lazy } from '../ui/lazy.tsx';
import { openDialog } from '../ui/modal.tsx';
import { openUndo } from './undo.tsx';
import { openUpdate } from './update.tsx';

const Protect = lazy(async () => (await import('./protect.tsx')).Protect);

const forms: Readonly<Record<AppForm, (subject: AppSubject) => void>> = {
  update: openUpdate,
  undo: openUndo,
  restore: ({ app }) => navigate(appPath(app.name, 'data')),
  protect: (subject) => openDialog(`Protect ${subject.app.name}`, () => <Protect subject={subject} />),
};

/** These have their buttons next to what they change. */
const inPanels = new Set(['protect', 'backup', 'restore']);

/** The commands of the heading. */
export const appCommands = (subject: AppSubject): readonly Command[] =>
  appActions.flatMap((action) => (inPanels.has(action.name) ? [] : (commandOf(action, subject) ?? [])));

/** Undefined if the action does not apply now, or the user's role forbids it. */
export function appCommand(name: string, subject: AppSubject): Command | undefined {
  const action = appActions.find((one) => one.name === name);
  return action && commandOf(action, subject);
}

function commandOf(action: AppAction, subject: AppSubject): Command | undefined {
  const { key, label, obstacle, run } = action;
  if (obstacle(subject) !== undefined || !may(roleOf(action, subject))) return undefined;
  return {
    label,
    ...(key === deleteKey && { isDestructive: true }),
    run: () => (typeof run === 'string' ? forms[run](subject) : settle(run(subject))),
  };
}
