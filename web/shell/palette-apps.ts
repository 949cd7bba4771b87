// The entries of the command palette for apps: their pages, and every action that applies to one.

import type { AppView } from '../../src/protocol/api/apps.ts';
import { appActions } from '../../src/views/apps/actions.ts';
import { type AppSubject, subjectNamed } from '../../src/views/apps/subject.ts';
import { readSurvival } from '../../src/views/apps/survival.ts';
import { fetched } from '../../src/views/live/failure-text.ts';
import { say } from '../../src/views/model/outcome.ts';
import { valueOf } from '../../src/views/model/response.ts';
import type { Command } from '../actions/commands.ts';
import { settle } from '../actions/settle.tsx';
import { appCommand } from '../apps/commands.tsx';
import { store } from '../live/store.ts';
import { client, may } from '../session/session.ts';

let views: ReadonlyMap<string, AppView> | undefined;

/** Whether an app can be protected depends on the leader's verdict, which no watch carries. */
export async function loadVerdicts(): Promise<void> {
  views = undefined;
  views = valueOf(await fetched(readSurvival(client)));
}

const subjectOf = (name: string): AppSubject | undefined =>
  subjectNamed(name, { world: store.world, view: views?.get(name), nowMs: store.wallMs });

export function commandsOfApp(name: string): readonly Command[] {
  const subject = subjectOf(name);
  return appActions.flatMap((action) => (subject && appCommand(action.name, subject)) ?? []);
}

/** For a line of the terminal UI, such as `backup blog` or `restart app/blog`. It says why an action does not apply. */
export function typedAppCommand([verb, word = '', ...rest]: readonly string[]): Command | undefined {
  const name = word.replace(/^app\//, '');
  const action = appActions.find((one) => one.name === verb);
  if (action === undefined || rest.length > 0 || subjectOf(name) === undefined || !may('developer'))
    return undefined;
  const run = async (): Promise<void> => {
    if (views === undefined) await loadVerdicts();
    const subject = subjectOf(name);
    const command = subject && appCommand(action.name, subject);
    if (command !== undefined) command.run();
    else
      settle(
        say(
          `${action.label} ${name}: ${(subject && action.obstacle(subject)) ?? 'this needs the role admin'}`,
        ),
      );
  };
  return { label: `${action.label} ${name}`, run: () => void run() };
}
