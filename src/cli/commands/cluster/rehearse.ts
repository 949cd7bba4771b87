// `orion rehearse`: harmless faults on the user's own cluster, and a report of what writes and services noticed.

import { Option } from 'clipanion';
import { messageOf, OrionError } from '../../../lib/errors.ts';
import { limits } from '../../../lib/limits.ts';
import { parseCount } from '../../arguments.ts';
import { confirm } from '../../confirm.ts';
import { exitFailed, exitInterrupted } from '../../exit.ts';
import { interruptible } from '../../interruptible.ts';
import { OutputCommand } from '../../orion-command.ts';
import { dispensableLeader, type FaultReport, Rehearsal, requestUrl } from './rehearsal/rehearsal.ts';

export class RehearseCommand extends OutputCommand {
  static override paths = [['rehearse']];
  static override usage = {
    category: 'Cluster',
    description: 'Move and pause the leader, and report the impact.',
    examples: [
      ['Observe writes, nodes and replicas', '$0 rehearse'],
      ['Also send requests to a service', '$0 rehearse --url http://pi-1:8080/'],
    ] as [string, string][],
  };

  override cluster = undefined;
  seconds = Option.String('--seconds', '5', {
    description: `Length of the pause, at most ${limits.pauseSecondsMax} (default: 5)`,
  });
  urls = Option.Array('--url', [], { description: 'Request this URL ten times a second; repeatable' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override async run(): Promise<void> {
    const pauseSeconds = parseCount(this.seconds, '--seconds', 1);
    if (pauseSeconds > limits.pauseSecondsMax) {
      throw new OrionError('USAGE', `--seconds is at most ${limits.pauseSecondsMax}, not ${pauseSeconds}`);
    }
    await Promise.all(this.urls.map(requireResponse));
    const client = this.client();
    const leader = await dispensableLeader(client);
    if (!this.yes) {
      await confirm(
        this.context,
        `${leader} hands leadership over, then the new leader pauses for ${pauseSeconds} s; writes will wait briefly`,
      );
    }
    await interruptible(async ({ signal }) => {
      const rehearsal = new Rehearsal({
        client,
        pauseSeconds,
        urls: this.urls,
        signal,
        say: (text) => this.say(text),
      });
      const { reports } = rehearsal;
      try {
        await rehearsal.run();
        if (reports.some(didHarm)) this.exitCode = exitFailed;
      } catch (error) {
        if (!signal.aborted) throw error;
        this.say('interrupted; a paused peer resumes by itself');
        this.exitCode = exitInterrupted;
      } finally {
        await this.show(
          { faults: reports },
          { table: () => reports.map(reportText).join(''), names: () => reports.map(({ fault }) => fault) },
        );
      }
    });
  }
}

const requireResponse = (url: string): Promise<void> =>
  requestUrl(url).catch((error: unknown) => {
    throw new OrionError(
      'USAGE',
      `--url ${url} fails before any fault (${messageOf(error)}): give an HTTP URL that responds`,
    );
  });

const didHarm = ({ probes, effects }: FaultReport): boolean =>
  effects.length > 0 || probes.some(({ failed }) => failed > 0);

function reportText({ fault, probes, effects }: FaultReport): string {
  const lines = [
    ...probes.flatMap(({ target, sent, failed, outageMs, slowestMs, firstError }) => [
      `${target}: ${failed} of ${sent} failed, longest outage ${outageMs} ms, slowest ${slowestMs} ms`,
      ...(firstError === undefined ? [] : [`  first error: ${firstError}`]),
    ]),
    ...(effects.length > 0 ? effects : ['no node or replica was affected']),
  ];
  return `\n${[fault, ...lines].join('\n  ')}\n`;
}
