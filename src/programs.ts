// Connects the command line to the programs that it can run. They are imported lazily, so that `orion get`
// starts without loading a server.

import { exitFailed, exitOk } from './cli/exit.ts';
import { run } from './cli/run.ts';
import type * as watchdog from './platform/process/watchdog.ts';

const withWatchdog: typeof watchdog.withWatchdog = async (...args) =>
  (await import('./platform/process/watchdog.ts')).withWatchdog(...args);

/** Runs the command line of this process, and ends the process. `mainFile`: the file that node runs as `orion`. */
export async function main(mainFile: string): Promise<void> {
  process.stdout.on('error', endWithoutOutput);
  process.stderr.on('error', () => undefined); // A closed standard error must not stop the command.

  const exitCode = await run(process.argv.slice(2), {
    env: process.env,
    stdin: process.stdin,
    stdout: process.stdout,
    stderr: process.stderr,
    colorDepth: 1, // colours are our own (colour.ts)
    programs: {
      mainFile,
      startPeer: (options) =>
        withWatchdog('peer', async () => (await import('./server/main.ts')).startPeer(options)),
      debugLog: async (options) => (await import('./server/offline/debug-log.ts')).debugLog(options),
      checkBackup: async (files) => (await import('./server/offline/restore.ts')).checkBackup(files),
      restore: async (options) => (await import('./server/offline/restore.ts')).restoreBackup(options),
      recover: async (options) => (await import('./server/offline/recover.ts')).recover(options),
      assertRecentData: async (dataDir) =>
        (await import('./server/storage/older-data.ts')).refuseOlderDirectory(dataDir),
      readLastState: async (peer) => (await import('./server/offline/last-state.ts')).readLastState(peer),
      startAgent: (options) =>
        withWatchdog('agent', async () => {
          const intercept = (await import('./platform/fs/interception.ts')).interceptFileCalls();
          return (await import('../agent/main.ts')).startAgent(options, intercept);
        }),
      stopAgent: async (directory, options) =>
        (await import('../agent/stopping.ts')).stopAgent(directory, options),
      tui: async (options) => (await import('../tui/main.ts')).runTui({ ...options, mainFile }),
    },
  });

  // Flush the output, then exit without waiting for open handles such as kept-alive connections.
  process.stdout.write('', (error) => (error ? endWithoutOutput(error) : process.exit(exitCode)));
}

/** A closed pipe (`orion logs hello | head`) is not a failure; a full disk is. */
function endWithoutOutput(error: NodeJS.ErrnoException): never {
  if (error.code === 'EPIPE') process.exit(exitOk);
  process.stderr.write(`error: standard output cannot be written: ${error.message}\n`);
  process.exit(exitFailed);
}
