// One run: start a cluster and its clients, inject faults, collect the evidence, and end every process.

import { cpSync, mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { present } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import { Prng } from '../../src/lib/prng.ts';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { freePorts } from '../e2e/ports.ts';
import { buildOf, previousRelease, releasedCommits } from '../released/build.ts';
import { Site } from './address/site.ts';
import { Alerting } from './alerts/alerting.ts';
import type { Bounds } from './checks/liveness.ts';
import { spec } from './checks/programs.ts';
import { type Design, hasApplication } from './design.ts';
import {
  collectRuns,
  collectSettings,
  collectStates,
  collectWatches,
  logsIn,
  settledServices,
  traces,
} from './evidence.ts';
import { Nemesis, type Props } from './faults/nemesis.ts';
import { drawRound, faults as catalogue, type Step } from './faults/plan.ts';
import { Fleet } from './fleet.ts';
import { type Entry, type History, nowMs } from './history.ts';
import { isOneRound, isReached, type Length } from './length.ts';
import { Machines } from './machines.ts';
import { Monitor, sampleMs } from './monitor.ts';
import { LoopbackNetwork } from './network/loopback.ts';
import { NamespaceNetwork } from './network/namespaces.ts';
import { shuffled } from './random.ts';
import { type Application, firstSpec, manifestOf } from './traffic/application.ts';
import type { WorkloadName } from './traffic/client-main.ts';
import { ClientProcess } from './traffic/client-process.ts';
import type { Directory } from './traffic/client.ts';
import { Ledger } from './volumes/ledger.ts';
import { writersIn } from './volumes/trace.ts';

export interface RunOptions extends Design {
  readonly length: Length;
  /** The build under test. */
  readonly mainFile: string;
  readonly bounds: Bounds;
  /** Gets copies of all logs. */
  readonly logDirectory: string;
  readonly signal: AbortSignal;
  /** Gets the part of the history that a step has added. */
  readonly onStep: (entries: History) => void;
}

const numbered = (name: string, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `${name}-${i + 1}`);
const clientNames = numbered('client', 2);
const traceIn = (folder: string): string => join(folder, 'ledger');

export async function runChaos(options: RunOptions): Promise<History> {
  const folder = mkdtempSync(join(tmpdir(), 'orion-chaos-'));
  mkdirSync(join(folder, 'logs'));
  const [port = 0] = await freePorts(1);
  const application = {
    pulses: join(folder, 'pulses'),
    executions: join(folder, 'executions'),
    port,
  };
  const run = new Run(options, folder, application);
  await run.perform();
  const history = [...run.history, ...traces(folder, application), ...writersIn(traceIn(folder))];
  for (const file of logsIn(folder))
    cpSync(join(folder, file), join(options.logDirectory, file.replace(/^logs\//, '')));
  await removeTestDirectory(folder);
  return history;
}

class Run {
  readonly history: Entry[] = [];
  readonly #options: RunOptions;
  readonly #directory: string;
  readonly #application: Application;
  /** Called in reverse order. */
  readonly #closers: (() => unknown)[] = [];

  constructor(options: RunOptions, folder: string, application: Application) {
    this.#options = options;
    this.#directory = folder;
    this.#application = application;
  }

  async perform(): Promise<void> {
    try {
      const fleet = await this.#startFleet();
      if (hasApplication(this.#options)) await this.#deploy(fleet);
      const ledger = this.#options.volumeSteps && new Ledger(fleet, this.history, traceIn(this.#directory));
      await ledger?.apply('manual');
      const site = this.#options.hasSharedAddress && (await this.#startSite(fleet));
      const alerting = this.#options.hasAlerts && (await this.#startAlerting(fleet));
      const clients = this.#startClients(fleet);
      const hasRecovered = await this.#injectFaults(fleet, {
        ledger: () => present(ledger, 'the ledger runs'),
        site: () => present(site, 'there is a shared address'),
        alerting: () => present(alerting, 'there is a channel'),
      });
      if (hasRecovered) await this.#collect(fleet, clients);
    } catch (error) {
      this.#abort(this.#options.signal.aborted ? 'interrupted' : messageOf(error));
    }
    for (const close of this.#closers.toReversed()) {
      try {
        await close();
      } catch (error) {
        this.#abort(`cleaning up: ${messageOf(error)}`); // the other processes and mounts must still end
      }
    }
  }

  #abort(text: string): void {
    this.history.push({ kind: 'aborted', atMs: nowMs(), text });
  }

  async #startFleet(): Promise<Fleet> {
    const { setup, peers, agents, faults, partners, bounds, signal } = this.#options;
    const { mainFile } =
      setup === 'released' ? await buildOf(releasedCommits[previousRelease]) : this.#options;
    const used = new Set([...faults, ...partners]);
    const hasDisks = [...used].some((name) => catalogue[name].needs?.includes('tmpfs'));
    const machines = new Machines(this.#directory, {
      hasClocks: used.has('clock-jump'),
      hasDisks,
      hasShortLogs: used.has('snapshot'),
    });
    this.#closers.push(() => machines.close());
    const [boxes, nodes] = [numbered('box', peers + 1), numbered('node', agents)];
    const network = await (this.#options.network === 'namespaces' ? NamespaceNetwork : LoopbackNetwork).start(
      [
        ...boxes,
        ...nodes,
        ...clientNames,
        ...(this.#options.hasSharedAddress ? ['router'] : []),
        ...(this.#options.hasAlerts ? ['outside'] : []),
      ],
    );
    this.#closers.push(() => network.close());
    const peerHosts = boxes.map((name) => network.host(name));
    const agentHosts = nodes.map((name) => network.host(name));
    if (this.#options.volumeSteps !== undefined || this.#options.hasAlerts)
      for (const host of agentHosts) machines.diskOf(host);
    if (setup === 'named') machines.startNameServer(network.host('client-1'), peerHosts);
    const fleet = new Fleet({
      directory: this.#directory,
      network,
      machines,
      peerHosts,
      agentHosts,
      mainFile,
      history: this.history,
      patienceMs: bounds.recoveryMs,
      signal,
    });
    this.#closers.push(() => fleet.close());
    await fleet.start({ isLocked: setup === 'locked' });
    await fleet.untilHealthy();
    return fleet;
  }

  async #deploy(fleet: Fleet): Promise<void> {
    const body = manifestOf(this.#application, firstSpec);
    await fleet.insist({ method: 'POST', path: '/api/apply', headers: { 'idempotency-key': 'first' }, body });
    const [problem] = spec([await settledServices(fleet, this.history, this.#application)]);
    if (problem !== undefined) throw new Error(`before any fault: ${problem}`);
  }

  async #startSite(fleet: Fleet): Promise<Site> {
    const site = new Site(fleet, present(fleet.network.hosts, 'hosts are namespaces'), this.history);
    this.#closers.push(() => site.close());
    await site.start({ port: this.#application.port, ownMac: this.#options.seed % 4 >= 2 });
    return site;
  }

  async #startAlerting(fleet: Fleet): Promise<Alerting> {
    const alerting = new Alerting(fleet, this.history, this.#directory);
    this.#closers.push(() => alerting.close());
    await alerting.start();
    return alerting;
  }

  #startClients(fleet: Fleet): readonly ClientProcess[] {
    const { seed, rate, watchers } = this.#options;
    const application = this.#application;
    const directory = (): Directory => ({
      peers: fleet.peers.map((peer) => fleet.urlOf(peer)),
      proxies: fleet.agents.map(({ host }) => `http://${host.address}:${application.port}`),
      access: fleet.connections.access,
    });
    const clients = clientNames.map((name, i) => {
      const share = Math.floor((watchers + i) / clientNames.length);
      const setup = { name, seed: seed + i + 1, rate, watchers: share, application, directory: directory() };
      return new ClientProcess(
        fleet.network.host(name),
        { ...setup, workloads: this.#workloadsOf(i) },
        this.history,
      );
    });
    const monitor = new Monitor(fleet, this.history);
    const timer = setInterval(() => {
      fleet.refreshAccess();
      for (const client of clients) client.send(directory());
      monitor.sample();
    }, sampleMs);
    this.#closers.push(...clients.map((client) => () => client.close()), () => clearInterval(timer));
    return clients;
  }

  #workloadsOf(client: number): WorkloadName[] {
    const hasAgents = hasApplication(this.#options);
    const names: WorkloadName[] = ['registers', 'set', 'repeats', 'watches', 'queues'];
    if (hasAgents && client === 0) names.push('applies');
    if (hasAgents && client === 1) names.push('requests', 'jobs');
    return names;
  }

  /** Resolves with whether the cluster has recovered from all of them. */
  async #injectFaults(fleet: Fleet, props: Props): Promise<boolean> {
    const { seed, length, bounds, onStep } = this.#options;
    const prng = new Prng(seed);
    const nemesis = new Nemesis(fleet, this.history, bounds, props);
    await nemesis.untilWritten();
    const beginMs = nowMs();
    for (;;) {
      for (const step of this.#round(prng)) {
        const from = this.history.length;
        const hasRecovered = await nemesis.strike(step, new Prng(prng.next())); // its draws do not shift the plan
        onStep(this.history.slice(from));
        if (!hasRecovered || isReached(length, this.history, beginMs)) return hasRecovered;
      }
      if (isOneRound(length)) return true;
    }
  }

  #round(prng: Prng): readonly Step[] {
    const { step, volumeSteps, faults, partners } = this.#options;
    if (step !== undefined) return [step];
    return volumeSteps === undefined ? drawRound(prng, faults, partners) : shuffled(prng, volumeSteps);
  }

  async #collect(fleet: Fleet, clients: readonly ClientProcess[]): Promise<void> {
    const { history } = this;
    for (const client of clients) client.send('stop');
    await fleet.until('the clients have finished', () => clients.every(({ isIdle }) => isIdle));
    await collectSettings(fleet, history);
    await collectWatches(fleet, history, this.#options.watchers);
    await fleet.until(
      'the queue is empty',
      async () => (await fleet.call<{ items: unknown[] }>({ path: '/api/queues' })).items.length === 0,
    );
    history.push({ kind: 'drained' });
    await Promise.all(clients.map((client) => client.close()));
    if (hasApplication(this.#options)) history.push(await settledServices(fleet, history, this.#application));
    if (hasApplication(this.#options)) await collectRuns(fleet, history);
    await collectStates(fleet, history);
  }
}
