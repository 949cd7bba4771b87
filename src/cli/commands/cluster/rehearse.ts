// `orion rehearse`: harmless faults on the user's own cluster, and a report of what writes and services noticed. With apps, it tests
// their failover instead (../apps/rehearse.ts).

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
    description: "Test an app's failover without touching it, or move and pause the leader.",
    details:
      'An app runs in isolation on the node that would take it over, with the copy and the images of that node. It exits with status 1 if one fails, or if none could be tested. Without an app, the leader hands over and pauses, and the impact is reported.',
    examples: [
      ['Test the failover of an app', '$0 rehearse app/photos'],
      ['Observe writes, nodes and replicas', '$0 rehearse'],
      ['Also send requests to a service', '$0 rehearse --url http://pi-1:8080/'],
    ] as [string, string][],
  };

  app = Option.String({ name: 'app/NAME', required: false });
  apps = Option.Boolean('--apps', false, { description: 'Rehearse all apps, one at a time' });
  seconds = Option.String('--seconds', {
    description: `Length of the pause, at most ${limits.pauseSecondsMax} (default: 5)`,
  });
  urls = Option.Array('--url', [], { description: 'Request this URL ten times a second; repeatable' });
  yes = Option.Boolean('--yes', false, { description: 'Do not ask for confirmation' });

  protected override run(): Promise<void> {
    return this.app !== undefined || this.apps ? this.#rehearseApps() : this.#rehearseFaults();
  }

  async #rehearseApps(): Promise<void> {
    if (this.app !== undefined && this.apps)
      throw new OrionError('USAGE', 'name an app or pass --apps, not both');
    if (this.seconds !== undefined || this.urls.length > 0)
      throw new OrionError('USAGE', '--seconds and --url apply only without an app');
    const { rehearseApps } = await import('../apps/rehearse.ts');
    const { items, exitCode } = await rehearseApps(this.context, this.client(), {
      named: this.app,
      onText: (text) => {
        if (this.showsTable) this.print(text);
      },
    });
    this.exitCode = exitCode;
    await this.show({ items }, { table: () => '', names: () => items.map(({ app }) => `app/${app}`) });
  }

  async #rehearseFaults(): Promise<void> {
    if (this.cluster !== undefined)
      throw new OrionError('USAGE', '--cluster applies only with an app or --apps');
    const pauseSeconds = parseCount(this.seconds ?? '5', '--seconds', 1);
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
