// Asks the user for what a command lacks, and reports its result.

import { window } from 'vscode';
import { OrionClient } from '../src/client/index.ts';
import { OrionError } from '../src/lib/errors.ts';
import { collectionOf } from '../src/model/kinds.ts';
import type { Write } from '../src/views/model/messages.ts';
import type { Outcome } from '../src/views/model/outcome.ts';
import type { Subject } from './rows.ts';
import { connectionOf, memberOf, type Target } from './targets.ts';

export const clientFor = (target: Target): OrionClient => new OrionClient(connectionOf(target));

/** In a notification, `[text](command:NAME)` is a link that runs a command. Text from a cluster must not make one. */
export const withoutLinks = (text: string): string => text.replaceAll('](', '] (');

export async function confirm(question: string, detail: string, button: string): Promise<boolean> {
  return (await window.showWarningMessage(question, { modal: true, detail }, button)) === button;
}

/** Members appear as their hubs respond, so an unreachable cluster delays nothing. */
export function pickTarget(all: readonly Target[]): Promise<Target | undefined> {
  if (all.length === 0)
    throw new OrionError('USAGE', 'no cluster is known: run `orion login URL` or `orion dev`');
  const pick = window.createQuickPick<{ readonly label: string; readonly target: Target }>();
  const add = (targets: readonly Target[]): void => {
    const { activeItems } = pick;
    pick.items = [...pick.items, ...targets.map((target) => ({ label: target.name, target }))];
    if (activeItems.length > 0) pick.activeItems = activeItems;
  };
  pick.title = 'Select a cluster';
  add(all);
  for (const hub of all) {
    clientFor(hub)
      .listAll('clusters')
      .then(
        ({ items }) => add(items.map(({ metadata }) => memberOf(hub, metadata.name))),
        () => undefined, // the tree of clusters shows the failure
      );
  }
  return new Promise<Target | undefined>((resolve) => {
    pick.onDidAccept(() => resolve(pick.selectedItems[0]?.target));
    pick.onDidHide(() => resolve(undefined));
    pick.show();
  }).finally(() => pick.dispose());
}

export async function pickSubject(
  target: Target,
  kinds: readonly ('Service' | 'Job')[],
): Promise<Subject | undefined> {
  const client = clientFor(target);
  const lists = kinds.map(async (kind) => {
    const { items } = await client.listAll(collectionOf(kind));
    return items.map(({ metadata: { name } }) => ({
      label: name,
      description: kind.toLowerCase(),
      subject: { target, kind, name },
    }));
  });
  const choices = Promise.all(lists).then((all) => all.flat());
  const title = `Select a ${kinds.join(' or ').toLowerCase()} on ${target.name}`;
  return (await window.showQuickPick(choices, { title }))?.subject;
}

/** Carries out an action of a view descriptor, with the same questions as the terminal UI and the dashboard. */
export async function carryOut(outcome: Outcome, target: Target): Promise<void> {
  switch (outcome.kind) {
    case 'prompt': {
      const text = await window.showInputBox({
        title: `${outcome.title} on ${target.name}`,
        value: outcome.text,
      });
      if (text !== undefined) await carryOut(outcome.onText(text), target);
      return;
    }
    case 'ask': {
      const { title, lines, writes, options, next } = outcome.question;
      if (next !== undefined)
        return carryOut(await next(clientFor(target), new AbortController().signal), target);
      const detail = lines.map(({ text }) => text).join('\n');
      if (options !== undefined) {
        const labels = options.map(({ label }) => label);
        const chosen = await window.showWarningMessage(
          `${title} on ${target.name}?`,
          { modal: true, detail },
          ...labels,
        );
        const picked = options.find(({ label }) => label === chosen)?.outcome();
        return picked && carryOut(picked, target);
      }
      if (writes.length === 0) throw new OrionError('USAGE', detail);
      if (await confirm(`${title} on ${target.name}?`, detail, title)) await send(writes, target);
      return;
    }
    case 'do':
      await send(
        outcome.effects.flatMap((effect) => (effect.kind === 'write' ? [effect.write] : [])),
        target,
      );
      return;
    case 'say':
      throw new OrionError('USAGE', outcome.text);
    default:
      throw new Error(`the extension cannot show the outcome "${outcome.kind}"`);
  }
}

async function send(writes: readonly Write[], target: Target): Promise<void> {
  for (const write of writes) {
    const result = await write.send(clientFor(target));
    void window.showInformationMessage(withoutLinks(`${write.what} on ${target.name}: ${result}`));
  }
}
