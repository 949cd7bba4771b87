// `orion peer start`: runs one peer of the control plane in the foreground.

import { Option } from 'clipanion';
import { once } from 'node:events';
import { isOrionError, OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { sleep } from '../../../lib/until.ts';
import { parseUrls } from '../../arguments.ts';
import { OrionCommand } from '../../orion-command.ts';
import { describeError } from '../../output/report.ts';
import { stopRequested } from './stop-request.ts';

const neverEnded =
  `this peer did not stop within ${limits.stopMs} ms: its disk is hanging or too slow. It kills itself; ` +
  'nothing that was acknowledged is lost. Check the disk before you start it again';

export class PeerStartCommand extends OrionCommand {
  static override paths = [['peer', 'start']];
  static override usage = {
    category: 'This machine',
    description: 'Run one peer of the control plane.',
    details: 'SIGTERM and SIGINT stop the peer; services continue. Logs are JSON lines on standard error.',
    examples: [
      [
        'Start the first of three peers',
        '$0 peer start --config cluster.toml --id pi-1 --data-dir /var/lib/orion',
      ],
      [
        'Join a fourth peer to the running cluster',
        '$0 peer start --config cluster.toml --id pi-4 --data-dir /var/lib/orion --join http://10.0.0.1:6060',
      ],
    ] as [string, string][],
  };

  config = Option.String('--config', { required: true, description: 'cluster.toml, the same on every peer' });
  id = Option.String('--id', { required: true, description: 'Id of this peer in cluster.toml' });
  dataDir = Option.String('--data-dir', {
    required: true,
    description: 'Where this peer keeps its log and state',
  });

  join = Option.String('--join', {
    description:
      'URLs of peers of a running cluster. The peer waits until the printed command adds it. Keep the option for restarts',
  });

  protected override async run(): Promise<void> {
    const { createLogger } = await import('../../../platform/logging/log.ts');
    const failure = new AbortController();
    const stopping = new AbortController();
    const requested = stopRequested().then(() => {
      stopping.abort();
      void this.#endHard(limits.stopMs, new OrionError('DISK_FAILED', neverEnded));
    });
    const ended = Promise.race([requested, once(failure.signal, 'abort')]);
    const peer = await this.context.programs
      .startPeer({
        configFile: this.config,
        id: this.id,
        dataDir: this.dataDir,
        join: this.join === undefined ? [] : parseUrls(this.join, '--join'),
        log: createLogger('peer', { self: this.id }),
        signal: stopping.signal,
        onFatal: (error) => failure.abort(error),
      })
      .catch((error: unknown) => {
        if (stopping.signal.aborted && isOrionError(error, 'DISK_FULL', 'UNREACHABLE')) return undefined; // it waited
        throw error;
      });
    if (peer === undefined) return;
    await ended;
    const stopped = peer.stop();
    if (!failure.signal.aborted) return stopped;
    await Promise.race([
      stopped.catch(() => undefined),
      this.#endHard(limits.fatalStopMs, failure.signal.reason),
    ]);
    failure.signal.throwIfAborted();
  }

  /**
   * Kills the process after `ms`. A normal exit waits for threads, and would hang if one is blocked on a dead
   * disk.
   */
  async #endHard(ms: number, reason: unknown): Promise<void> {
    await sleep(ms);
    this.say(describeError(reason));
    process.kill(process.pid, 'SIGKILL');
  }
}
