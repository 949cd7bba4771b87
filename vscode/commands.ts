// The commands of lenses, menus and the palette. Only `select` works in an untrusted workspace.

import { basename, dirname } from 'node:path';
import { commands, Disposable, type Uri, window, workspace } from 'vscode';
import { OrionError } from '../src/lib/errors.ts';
import { servicePorts } from '../src/model/network/published-ports.ts';
import { promptReplicas } from '../src/views/kinds/service-actions.ts';
import { undo } from '../src/views/kinds/service-undo.ts';
import { failureText } from '../src/views/live/failure-text.ts';
import type { Outcome } from '../src/views/model/outcome.ts';
import { World } from '../src/views/model/world.ts';
import { runCli } from './cli-task.ts';
import { carryOut, clientFor, confirm, pickSubject, pickTarget, withoutLinks } from './dialogs.ts';
import { manifestFormat } from './editing.ts';
import type { Subject } from './rows.ts';
import type { Selection } from './selection.ts';
import type { Target } from './targets.ts';

type Handler = (...args: never[]) => Promise<void>;

const shell = ['/bin/sh', '-c', 'command -v bash >/dev/null && exec bash; exec sh'];

export function registerCommands(selection: Selection): Disposable {
  const selected = (): Target => {
    if (selection.current !== undefined) return selection.current;
    throw new OrionError('USAGE', 'no cluster is selected: run "orion: Select Cluster"');
  };
  /** The palette passes no subject, so the user picks one of `kinds`. */
  const on =
    (kinds: readonly ('Service' | 'Job')[], act: (subject: Subject) => Promise<void>): Handler =>
    async (given?: Subject) => {
      const subject = given ?? (await pickSubject(selected(), kinds));
      if (subject === undefined) return;
      // The name comes from a file or a cluster, and must not become an option of the CLI.
      if (subject.name.startsWith('-'))
        throw new OrionError('USAGE', `"${subject.name}" is not a valid name`);
      await act(subject);
    };
  const handlers: Readonly<Record<string, Handler>> = {
    async select(row?: Subject) {
      selection.reload();
      const target = row?.target ?? (await pickTarget(selection.all));
      if (target !== undefined) await selection.select(target);
    },
    plan: (uri?: Uri, target: Target = selected()) => deploy('plan', uri, target),
    apply: (uri?: Uri, target: Target = selected()) => deploy('apply', uri, target),
    run: on(['Job'], run),
    logs: on(['Service', 'Job'], logs),
    why: on(['Service', 'Job'], (subject) => call(subject, 'why', workloadName(subject))),
    exec: on(['Service'], (subject) => call(subject, 'exec', replicaName(subject), '-it', '--', ...shell)),
    forward: on(['Service'], forward),
    scale: on(['Service'], (subject) => change(subject, (world) => promptReplicas([subject.name], world))),
    undo: on(['Service'], (subject) => change(subject, (world) => undo(world, subject.name, undefined))),
  };
  return Disposable.from(...Object.entries(handlers).map(([name, handler]) => register(name, handler)));
}

function register(name: string, handler: Handler): Disposable {
  return commands.registerCommand(`orion.${name}`, async (...args: never[]) => {
    try {
      if (name !== 'select' && !workspace.isTrusted) {
        throw new OrionError(
          'USAGE',
          'this workspace is not trusted: run "Workspaces: Manage Workspace Trust"',
        );
      }
      await handler(...args);
    } catch (error) {
      void window.showErrorMessage(withoutLinks(`orion ${name}: ${failureText(error, 'page')}`));
    }
  });
}

async function deploy(verb: 'plan' | 'apply', uri: Uri | undefined, target: Target): Promise<void> {
  const document =
    uri === undefined ? window.activeTextEditor?.document : await workspace.openTextDocument(uri);
  if (document === undefined || manifestFormat(document) === undefined)
    throw new OrionError('USAGE', 'open a manifest first');
  const path = document.uri.fsPath;
  const file = basename(path);
  if (verb === 'apply' && !(await confirm(`Apply ${file} to ${target.name}?`, path, 'Apply'))) return;
  if (document.isDirty && !(await document.save())) throw new OrionError('USAGE', `cannot save ${file}`);
  const args = ['apply', `--file=${file}`, ...(verb === 'plan' ? ['--dry-run'] : [])] as const;
  await runCli({ target, title: `${verb} ${file}`, args, cwd: dirname(path) });
}

async function run(subject: Subject): Promise<void> {
  const { name, target } = subject;
  const detail = 'The job runs as it was last applied.';
  if (await confirm(`Run ${name} on ${target.name}?`, detail, 'Run'))
    await call(subject, 'run', name, '--follow');
}

function logs(subject: Subject): Promise<void> {
  const replica = subject.replica === undefined ? [] : [`--replica=${subject.replica}`];
  return call(subject, 'logs', workloadName(subject), '--follow', ...replica);
}

async function forward(subject: Subject): Promise<void> {
  const { name, target } = subject;
  const { spec } = await clientFor(target).get('services', name);
  const ports = servicePorts(spec).flatMap((port) => (port.protocol === 'tcp' ? [port.name] : []));
  if (ports.length === 0) throw new OrionError('USAGE', `service ${name} has no TCP port`);
  await call(subject, 'forward', replicaName(subject), ...ports.map((port) => `:${port}`));
}

/** Reads the service first, because no watch runs while the trees are hidden. */
async function change({ name, target }: Subject, action: (world: World) => Outcome): Promise<void> {
  const world = new World();
  world.reset([await clientFor(target).get('services', name)], 0);
  await carryOut(action(world), target);
}

const call = ({ target }: Subject, command: string, object: string, ...rest: string[]): Promise<void> =>
  runCli({ target, title: `${command} ${object}`, args: [command, object, ...rest] });

const workloadName = ({ kind, name }: Subject): string =>
  kind === 'Job' || kind === 'Run' ? `${kind.toLowerCase()}/${name}` : name;

const replicaName = ({ name, replica }: Subject): string =>
  replica === undefined ? name : `${name}/${replica}`;
