// Runs the CLI in VS Code's terminal, which gives streaming commands their colours, input and Ctrl-C. No shell is involved.

import { randomUUID } from 'node:crypto';
import { homedir } from 'node:os';
import { ProcessExecution, Task, TaskPanelKind, tasks, TaskScope, workspace } from 'vscode';
import { OrionError } from '../src/lib/errors.ts';
import { findExecutable } from '../src/platform/process/find-executable.ts';
import { flagsOf, type Target, variablesOf } from './targets.ts';

export interface CliCall {
  readonly target: Target;
  /** The terminal is named by this and the cluster. */
  readonly title: string;
  readonly args: readonly [command: string, ...rest: string[]];
  readonly cwd?: string;
}

/** Resolves when the task has started. Throws USAGE. */
export async function runCli({
  target,
  title,
  args: [command, ...rest],
  cwd = homedir(),
}: CliCall): Promise<void> {
  const args = [command, ...flagsOf(target), ...rest];
  // VS Code expands variables such as ${command:NAME} in a task, and has no escape for them.
  const expanded = [cwd, ...args].find((text) => text.includes('${'));
  if (expanded !== undefined)
    throw new OrionError('USAGE', `VS Code would expand "\${" in ${expanded}: rename it`);
  const execution = new ProcessExecution(cliPath(), args, { cwd, env: variablesOf(target) });
  const definition = { type: 'orion', id: randomUUID() }; // tasks with equal definitions cannot run at once
  const task = new Task(
    definition,
    TaskScope.Workspace,
    `${title} on ${target.name}`,
    'orion',
    execution,
    [],
  );
  task.presentationOptions = { panel: TaskPanelKind.New, echo: false, focus: command === 'exec' };
  await tasks.executeTask(task);
}

function cliPath(): string {
  const program = workspace.getConfiguration('orion').get('path', 'orion');
  const path = findExecutable(program, process.env['PATH']);
  if (path !== undefined) return path;
  throw new OrionError(
    'USAGE',
    `cannot find ${program}: set orion.path to the absolute path of the orion command`,
  );
}
