// The entry point of the VS Code extension. package.json declares its views, commands and menus.

import type { ExtensionContext } from 'vscode';
import { registerCommands } from './commands.ts';
import { registerEditing } from './editing.ts';
import { Selection } from './selection.ts';
import { Sidebar } from './sidebar.ts';

export function activate(context: ExtensionContext): void {
  const selection = new Selection(context);
  context.subscriptions.push(new Sidebar(selection), registerEditing(selection), registerCommands(selection));
}
