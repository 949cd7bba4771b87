// `orion exec SERVICE[/INDEX] [-it] -- COMMAND…`: runs a program in a replica's environment.
//
// X1. The exit code is the program's, or 125 if it could not be run, as with `docker exec`.
// X2. Standard output and standard error hold the program's output, byte for byte. Only a terminal also shows how much
//     has passed from or to a file.

import { Option } from 'clipanion';
import { basename } from 'node:path';
import { pipeline } from 'node:stream/promises';
import type { Tunnel } from '../../../client/index.ts';
import { OrionError } from '../../../lib/errors.ts';
import { isTerminal } from '../../is-terminal.ts';
import { ClientCommand } from '../../orion-command.ts';
import { TransferProgress } from '../../output/transfer-progress.ts';
import { parseReplica } from './replica-argument.ts';
import { terminalSizeOf, withTerminal } from './terminal-session.ts';

/** The exit code for a program that could not be run, as with `docker exec` (X1). */
const exitNotRun = 125;
const shells: ReadonlySet<string> = new Set(['sh', 'bash', 'zsh', 'ash', 'dash', 'fish']);
const passedSignals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;

export class ExecCommand extends ClientCommand {
  static override paths = [['exec']];
  static override usage = {
    category: 'Inspection',
    description: 'Run a command in the directory and environment of a replica.',
    details: `Exits with the exit code of the command, or with ${exitNotRun} if it could not be run.`,
    examples: [
      ['Open a shell', '$0 exec web -it -- bash'],
      ['One command in replica 1', '$0 exec web/1 -- ls -l'],
      ['Pipe data into a command', 'gunzip < dump.sql.gz | $0 exec db -i -- psql'],
    ] as [string, string][],
  };

  replica = Option.String({ name: 'SERVICE[/INDEX]' });
  command = Option.Rest({ name: 'COMMAND', required: 1 });
  interactive = Option.Boolean('-i,--interactive', false, { description: 'Forward standard input' });
  terminal = Option.Boolean('-t,--tty', false, { description: 'Allocate a terminal' });

  protected override codeOf(): number {
    return exitNotRun;
  }

  protected override async run(): Promise<void> {
    const { stdin, stdout } = this.context;
    const { service, replica } = parseReplica(this.replica);
    const isAtTerminal = isTerminal(stdin) && isTerminal(stdout);
    if (this.terminal && !isAtTerminal) {
      this.say('warning: not running in a terminal, so the command gets none');
    }
    if (this.terminal && isAtTerminal) {
      const term = this.context.env['TERM'] ?? 'xterm';
      const terminal = { ...terminalSizeOf(stdout), term };
      const tunnel = await this.client().exec(service, this.command, { replica, terminal });
      this.exitCode = await withTerminal(tunnel, { input: process.stdin, output: process.stdout });
      return;
    }
    const [program = ''] = this.command;
    if (
      isTerminal(stdin) &&
      !this.interactive &&
      this.command.length === 1 &&
      shells.has(basename(program))
    ) {
      this.say(`warning: ${program} gets no input, and exits at once: -it opens it in this terminal`);
    }
    this.exitCode = await this.#pipe(await this.client().exec(service, this.command, { replica }));
  }

  /** Passes the standard streams byte for byte, and returns the program's exit code (X2). */
  async #pipe(tunnel: Tunnel): Promise<number> {
    const { stdin, stdout, stderr } = this.context;
    const progress = new TransferProgress('transferring', stderr, stdout);
    progress.makeWayFor(tunnel.errorOutput);
    if (isTerminal(stdout)) progress.makeWayFor(tunnel.output);
    else progress.count(tunnel.output);
    if (this.interactive && isTerminal(stdin)) progress.stop(); // The user types there.
    if (this.interactive) progress.count(stdin).pipe(tunnel.input);
    else tunnel.input.end();
    const signalled = new Set<string>();
    const listeners = passedSignals.map((name) => {
      const listener = (): void => {
        if (signalled.has(name)) tunnel.close(); // The first signal did not stop it.
        signalled.add(name);
        tunnel.signal(name);
      };
      process.on(name, listener);
      return { name, listener };
    });
    const written = Promise.all([
      pipeline(tunnel.output, stdout, { end: false }),
      pipeline(tunnel.errorOutput, stderr, { end: false }),
    ]);
    try {
      await written.catch((error: unknown) => {
        tunnel.close(); // The reader has closed the pipe, as in `orion exec … | head`.
        throw new OrionError('INVALID', 'The output of the command was closed by its reader.', {
          cause: error,
        });
      });
      return await tunnel.ended;
    } finally {
      progress.stop();
      for (const { name, listener } of listeners) process.off(name, listener);
      stdin.unpipe(tunnel.input);
      stdin.pause();
    }
  }
}
