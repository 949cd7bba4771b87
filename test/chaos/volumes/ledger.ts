// The service of the scenario `volumes`, which writes rows to a group of two volumes, and the operator's work on it.

import { cpSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Copies } from '../../../agent/volumes/copier/copies.ts';
import { VolumeLayout } from '../../../agent/volumes/layout.ts';
import { present } from '../../../src/lib/assert.ts';
import { messageOf } from '../../../src/lib/errors.ts';
import type { Volume } from '../../../src/model/objects.ts';
import type { VolumeSpec } from '../../../src/model/volumes/spec-schema.ts';
import { projectRoot } from '../../e2e/program.ts';
import type { Daemon } from '../daemon.ts';
import type { Fleet } from '../fleet.ts';
import type { Entry } from '../history.ts';
import { copierOf, isStopped, signal } from './processes.ts';
import { type Contents, inspect } from './rows.ts';
import { linesIn, writersIn } from './trace.ts';

const path = '/api/volumes/debit';

/** A running ledger with a fresh copy. */
export interface Baseline {
  readonly epoch: number;
  readonly owner: Daemon;
  readonly holder: Daemon;
  /** The rows from before the time that the cluster reports for the copy. */
  readonly copiedRows: number;
  /** Of the ledger's process. */
  readonly pid: number;
}

export class Ledger {
  readonly fleet: Fleet;
  readonly history: Entry[];
  /** The node that has the volumes at the start of the current step, and the one that gets their data. */
  route: { readonly sender: Daemon; readonly receiver: Daemon } | undefined;
  readonly #trace: string;
  #settled: Baseline | undefined;

  constructor(fleet: Fleet, history: Entry[], trace: string) {
    this.fleet = fleet;
    this.history = history;
    this.#trace = trace;
  }

  /** The rate limit makes a transfer long enough to aim at. */
  async apply(failover: VolumeSpec['failover']): Promise<void> {
    const names = ['debit', 'credit'];
    const service = {
      name: 'ledger',
      path: join(projectRoot, 'dist/test/chaos/volumes'),
      runtime: 'node',
      entry: 'ledger-main.js',
      env: { TRACE: this.#trace },
      mounts: names.map((volume) => ({ volume })),
    };
    const volumes = names.map((name) => ({ name, everySeconds: 600, megabytesPerSecond: 16, failover }));
    const spec = { services: [service], volumes };
    const body = { apiVersion: 'orion/v1', kind: 'Config', metadata: { name: 'chaos' }, spec };
    await this.fleet.insist({ method: 'POST', path: '/api/apply', body });
  }

  async status(): Promise<Volume['status']> {
    return (await this.fleet.insist<Volume>({ path })).status;
  }

  post(verb: string, body: object = {}): Promise<{ readonly id: string }> {
    return this.fleet.call({ method: 'POST', path: `${path}/${verb}`, body });
  }

  /** The result of the last `settle`, unless a step has taken it. */
  async takeBaseline(): Promise<Baseline> {
    const baseline = this.#settled ?? (await this.settle());
    this.#settled = undefined;
    return baseline;
  }

  /** Waits until no work is left, the ledger writes on the volumes' node, and a new copy has succeeded. */
  async settle(): Promise<Baseline> {
    const { fleet } = this;
    const size = (): number => statSync(this.#trace).size;
    this.#settled = await fleet.until('the ledger writes, and has a new copy', async () => {
      const { node, operation, tasks = [], epoch } = await this.status();
      if (operation !== undefined || tasks.length > 0) throw new Error(JSON.stringify({ operation, tasks }));
      const before = size();
      await fleet.sleep(100);
      const [writerNode, pid] = writersIn(this.#trace).at(-1)?.process.split('/') ?? [];
      if (size() === before || writerNode !== node) throw new Error(`it does not write on ${node}`);
      const { id } = await this.post('copy');
      const { copies = [], holders = [], results } = await this.#untilEnded(id);
      if (holders.length !== 1) throw new Error(`its holders are ${holders.join(', ')}`);
      const copy = copies.find((one) => one.node === holders[0]);
      const error = results?.find((one) => one.id === id)?.error;
      if (error !== undefined || copy === undefined) throw new Error(error ?? 'it has no copy');
      const copiedRows =
        linesIn(this.#trace).findLast(({ wallMs }) => wallMs < Date.parse(copy.time))?.rows ?? 0;
      return {
        epoch,
        owner: this.#agent(node),
        holder: this.#agent(copy.node),
        copiedRows,
        pid: Number(pid),
      };
    });
    return this.#settled;
  }

  #untilEnded(id: string): Promise<Volume['status']> {
    return this.fleet.until(`${id} has ended`, async () => {
      const status = await this.status();
      return hasEnded(status, id) && status;
    });
  }

  /** Whether the last process that has started is on this node. */
  runsOn({ id }: Daemon): boolean {
    return writersIn(this.#trace).at(-1)?.process.startsWith(`${id}/`) === true;
  }

  /** Records what the holder would start with if it crashed now. Does nothing once it may have promoted or discarded its copy. */
  async inspectCopy({ holder, epoch, copiedRows }: Baseline): Promise<void> {
    const directory = mkdtempSync(join(dirname(this.#trace), 'copies-'));
    try {
      await this.#whileStopped(holder, () =>
        cpSync(new VolumeLayout(holder.program.dataDir).pathOf('copies'), directory, {
          recursive: true,
          preserveTimestamps: true,
        }),
      );
      const status = await this.status();
      if (status.epoch !== epoch || status.holders?.includes(holder.id) !== true) return;
      const found = await contentsOf(directory).catch((error: unknown) => ({
        rows: 0,
        last: '',
        problem: messageOf(error),
      }));
      this.history.push({ kind: 'copy', node: holder.id, found, copiedRows });
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  }

  async #whileStopped(agent: Daemon, work: () => void): Promise<void> {
    const resume = agent.pause();
    const stopped = (pid: number | undefined): Promise<unknown> =>
      this.fleet.until(`${agent.id} stands still`, () => pid === undefined || isStopped(pid));
    await stopped(agent.program.running ? agent.program.pid : undefined);
    const copier = copierOf(agent);
    signal(copier, 'SIGSTOP');
    try {
      await stopped(copier);
      work();
    } finally {
      signal(copier, 'SIGCONT');
      resume();
    }
  }

  #agent(node: string | undefined): Daemon {
    return present(
      this.fleet.agents.find(({ id }) => id === node),
      `${node} is an agent`,
    );
  }
}

export const hasEnded = ({ operation, tasks = [] }: Volume['status'], id: string): boolean =>
  operation?.id !== id && tasks.every((task) => task.id !== id);

/** Recovers the copies in `directory`, as a copier does when it starts. */
async function contentsOf(directory: string): Promise<Contents> {
  const copies = await Copies.open({ directory });
  const whole = copies.list();
  const dataOf = (name: string): string => {
    const copy = whole.find((one) => one.name === name);
    if (copy === undefined) throw new Error(`there is no whole copy of ${name}`);
    return join(directory, copy.uid, 'data');
  };
  return inspect({ debit: dataOf('debit'), credit: dataOf('credit') });
}
