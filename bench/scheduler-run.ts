// One run of the scheduler benchmark, as a program: it takes a scenario as JSON and prints a row as JSON. The real controllers work on the
// real state, and their commands are applied at once instead of through a log. Planning and applying are timed apart; a turn is what the
// event loop does between two looks at its clock.

import { Control } from '../src/control/control.ts';
import { present } from '../src/lib/assert.ts';
import type { CommandBody, CommandResult, ManifestService } from '../src/protocol/command.ts';
import { supportedLevel } from '../src/protocol/level.ts';
import type { Placement } from '../src/protocol/placement-schema.ts';
import { type Applicable, State } from '../src/state/state.ts';
import { emptyStateHash } from '../src/state/state-hash.ts';

/** Time for applying in one turn, in milliseconds. */
const applyTurnMs = 2;
const term = 1;
/** Runs with 100 nodes before the measured one, in which V8 compiles the code. */
const warmUps = 4;

const placements = {
  spread: {},
  'spread by zone': { spreadBy: 'zone' },
  'apart, where': { apart: true, where: 'disk in (ssd, nvme), !slow' },
} as const satisfies Record<string, Partial<Placement>>;

export interface Scenario {
  readonly nodes: number;
  readonly replicas: number;
  readonly replicasAService: number;
  readonly placement: keyof typeof placements;
}

export interface Row extends Scenario {
  readonly placementsPerSecond: number;
  readonly planMs: number;
  readonly applyMs: number;
  readonly longestTurnMs: number;
}

async function measure(scenario: Scenario): Promise<Row> {
  const cluster = new Cluster(scenario.nodes);
  const services = servicesOf(scenario);
  cluster.run({ kind: 'manifest.apply', manifests: [{ owner: 'bench', services }], prune: false });
  const { planMs, applyMs, longestTurnMs } = await cluster.settle(scenario.replicas);
  return {
    ...scenario,
    placementsPerSecond: Math.round((scenario.replicas / planMs) * 1_000),
    planMs,
    applyMs,
    longestTurnMs,
  };
}

function servicesOf({ replicas, replicasAService, placement }: Scenario): readonly ManifestService[] {
  return Array.from({ length: Math.ceil(replicas / replicasAService) }, (_, i) => ({
    name: `service-${i}`,
    labels: {},
    spec: {
      path: '/srv/app',
      runtime: 'node',
      entry: 'server.js',
      args: [],
      ports: [{ name: 'http' }],
      env: { LOG_LEVEL: 'info', NAME: `service-${i}` },
      resources: { cpu: 0.1, memory: 64 * 1024 ** 2 },
      restart: 'always',
      stop: { signal: 'SIGTERM', graceSeconds: 10 },
      replicas: replicasAService,
      placement: { labels: { arch: 'arm64' }, strategy: 'spread', ...placements[placement] },
    },
  }));
}

/** State and controllers, without consensus. */
class Cluster {
  readonly #state = new State({ applied: 0, clusterId: '', rows: new Map(), hash: emptyStateHash });
  readonly #control: Control;
  readonly #waiting: { readonly body: CommandBody; readonly settle: (result: CommandResult) => void }[] = [];
  #applyMs = 0;

  constructor(nodes: number) {
    this.#control = new Control({
      view: this.#state,
      propose: (_term, body) =>
        new Promise((resolve) => {
          this.#waiting.push({ body, settle: (result) => resolve({ result }) });
        }),
      nowMs: () => performance.now(),
      wallMs: () => Date.now(),
      soon: (callback) => void setImmediate(callback),
      onError: (error) => {
        throw error;
      },
    });
    this.#apply({ kind: 'genesis', clusterId: '0123456789abcdef0123456789abcdef' });
    this.run({ kind: 'level.raise', fence: { term }, level: supportedLevel });
    this.#control.start(term);
    for (let i = 0; i < nodes; i += 1)
      this.#connect(`node-${i}`, { arch: 'arm64', disk: 'ssd', zone: `z${i % 3}` });
  }

  #connect(node: string, labels: Readonly<Record<string, string>>): void {
    this.run({
      kind: 'node.register',
      fence: { term },
      node,
      address: '127.0.0.1',
      labels,
      capacity: { cpu: 64, memory: 64 * 1024 ** 3 },
      runtimes: ['node'],
      capabilities: [],
      running: [],
    });
    this.#control.sessionOpened(node);
  }

  run(body: CommandBody): CommandResult {
    return present(
      this.#apply({ kind: 'command', command: { ...body, schema: 1 } }),
      'a command has a result',
    );
  }

  /** Applies what the controllers propose until `replicas` have their nodes. */
  async settle(replicas: number): Promise<{ planMs: number; applyMs: number; longestTurnMs: number }> {
    this.#applyMs = 0;
    let longestTurnMs = 0;
    const beganMs = performance.now();
    let lookedMs = beganMs;
    while (this.#state.assignments.size < replicas) {
      const endMs = performance.now() + applyTurnMs;
      while (performance.now() < endMs) {
        const next = this.#waiting.shift();
        if (next === undefined) break;
        next.settle(this.run(next.body));
      }
      await new Promise((resolve) => setImmediate(resolve));
      const nowMs = performance.now();
      longestTurnMs = Math.max(longestTurnMs, nowMs - lookedMs);
      lookedMs = nowMs;
    }
    return { planMs: performance.now() - beganMs - this.#applyMs, applyMs: this.#applyMs, longestTurnMs };
  }

  #apply(payload: Applicable['payload']): CommandResult | undefined {
    const beganMs = performance.now();
    const entry = { index: this.#state.appliedIndex + 1, term, time: Date.now(), payload };
    const { result, changes } = this.#state.apply(entry);
    this.#applyMs += performance.now() - beganMs;
    this.#control.onChanges(changes);
    return result?.kind === 'repeated' ? result.result : result;
  }
}

const asked = JSON.parse(process.argv[2] ?? '') as Scenario;
for (let run = 0; run < warmUps; run += 1) await measure({ ...asked, nodes: 100, replicas: 2_000 });
process.stdout.write(JSON.stringify(await measure(asked)));
