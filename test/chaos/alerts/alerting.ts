// The setup of the scenario `alerts`: workloads that fail on demand, and a webhook whose messages enter the history.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { projectRoot } from '../../e2e/program.ts';
import type { Fleet } from '../fleet.ts';
import { type Entry, type EntryOf, nowMs, only } from '../history.ts';

/** Three workloads and the outside target. Each fails while its file exists. */
type Part = 'crasher' | 'unready' | 'nightly' | 'nas';

export class Alerting {
  readonly history: Entry[];
  readonly #fleet: Fleet;
  readonly #directory: string;
  readonly #url: string;
  readonly #server: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor(fleet: Fleet, history: Entry[], directory: string) {
    this.#fleet = fleet;
    this.history = history;
    this.#directory = directory;
    const host = fleet.network.host('outside');
    const [port] = fleet.network.portsOf(host);
    this.#url = `http://${host.address}:${port}`;
    const main = join(projectRoot, 'dist/test/chaos/alerts/outside-main.js');
    const [command, ...args] = [
      ...host.prefix,
      process.execPath,
      main,
      host.address,
      String(port),
      this.#fileOf('nas'),
    ];
    const server = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    createInterface(server.stdout).on('line', (line) =>
      history.push({ ...(JSON.parse(line) as EntryOf<'message'>), kind: 'message', atMs: nowMs() }),
    );
    this.#server = server;
    this.#closed = once(server, 'close');
  }

  async start(): Promise<void> {
    const url = await this.#fleet.network.host('outside').reach(this.#url);
    // Until the server listens, the relay closes each connection at once. The first fetch of a process may then never settle.
    const isListening = async (): Promise<boolean> =>
      (await fetch(url, { signal: AbortSignal.timeout(5_000) })).ok;
    await this.#fleet.until('the outside server listens', isListening);
    await this.apply('sleep 86400');
    await this.untilSettled();
  }

  /** `script` is the program of the service `rolling`. */
  async apply(script: string): Promise<void> {
    const workload = (name: string, text: string) => ({ name, path: '/', command: ['sh', '-c', text] });
    const isIntact = (part: Part): string => `test ! -e '${this.#fileOf(part)}'`;
    const ready = { command: ['sh', '-c', isIntact('unready')], everySeconds: 1, timeoutSeconds: 10 };
    const spec = {
      channels: [{ name: 'hook', webhook: this.#url }],
      alerts: [{ name: 'nas', http: this.#url, everySeconds: 2 }],
      services: [
        { ...workload('pinned', 'sleep 86400'), placement: { labels: { name: 'node-3' } } },
        workload('crasher', `while ${isIntact('crasher')}; do sleep 1; done; exit 1`),
        { ...workload('unready', 'sleep 86400'), health: { ready } },
        { ...workload('rolling', script), rollout: { onFailure: 'revert' } },
      ],
      jobs: [workload('nightly', isIntact('nightly'))],
    };
    const body = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'alerting' }, spec };
    await this.#fleet.insist({ method: 'POST', path: '/api/apply', body });
  }

  /** Also runs the job, if that is the part. */
  async setBroken(part: Part, isBroken: boolean): Promise<void> {
    if (isBroken) writeFileSync(this.#fileOf(part), '');
    else rmSync(this.#fileOf(part), { force: true });
    if (part === 'nightly')
      await this.#fleet.insist({ method: 'POST', path: '/api/jobs/nightly/run', body: {} });
  }

  /** Gives up silently, because the check `alerts` reports the missing message. */
  async untilMessage(alert: string, state: EntryOf<'message'>['state'], sinceMs: number): Promise<void> {
    const hasArrived = (): boolean =>
      only(this.history, 'message').some(
        (one) => one.alert === alert && one.state === state && one.atMs > sinceMs,
      );
    await this.#fleet.until(`${alert} is ${state}`, hasArrived).catch(() => {});
  }

  async untilSettled(): Promise<void> {
    await this.#fleet.until('all services are ready, and no incident is left', async () => {
      const [incident] = (await this.#fleet.list('alerts')).flatMap(({ status }) => status.incidents);
      if (incident !== undefined) throw new Error(incident.summary);
      return (await this.#fleet.list('services')).every(
        ({ status }) => status.ready === 1 && status.conditions.some(({ reason }) => reason === 'Complete'),
      );
    });
  }

  async close(): Promise<void> {
    this.#server.kill();
    await this.#closed;
  }

  #fileOf(part: Part): string {
    return join(this.#directory, `${part}.broken`);
  }
}
