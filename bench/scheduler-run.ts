// One run of the scheduler benchmark, as a program: it takes a scenario as JSON and prints a row as JSON. The real controllers work on the
// real state, and their commands are applied at once instead of through a log. Planning and applying are timed apart; a turn is what the
// event loop does between two looks at its clock.

import { volumePlanner } from '../src/features/volumes/control/planner.ts';
import { present } from '../src/lib/assert.ts';
import { announcedCapabilities } from '../src/model/capabilities.ts';
import type { CommandBody, CommandResult, ManifestService } from '../src/model/command.ts';
import { supportedLevel } from '../src/model/level.ts';
import type { Placement } from '../src/model/scheduling/placement-schema.ts';
import { Control } from '../src/server/control/control.ts';
import { emptyStateHash } from '../src/server/state/state-hash.ts';
import { type Applicable, State } from '../src/server/state/state.ts';

/** Time for applying in one turn, in milliseconds. */
const applyTurnMs = 2;
const term = 1;
/** A smaller scenario is repeated until it has placed as many replicas: a single one may end between two garbage collections. */
const replicasMin = 20_000;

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

/** Repeats `scenario`, each time with a new cluster, until `replicas` are placed. */
async function measure(scenario: Scenario, replicas: number): Promise<Row> {
  let [placed, planMs, applyMs, longestTurnMs] = [0, 0, 0, 0];
  for (; placed < replicas; placed += scenario.replicas) {
    const cluster = new Cluster(scenario.nodes);
    const manifests = [{ owner: 'bench', services: servicesOf(scenario) }];
    cluster.run({ kind: 'manifest.apply', manifests, prune: false });
    const times = await cluster.settle(scenario.replicas);
    planMs += times.planMs;
    applyMs += times.applyMs;
    longestTurnMs = Math.max(longestTurnMs, times.longestTurnMs);
  }
  const placementsPerSecond = Math.round((placed / planMs) * 1_000);
  return { ...scenario, placementsPerSecond, planMs, applyMs, longestTurnMs };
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
      volumes: () => volumePlanner,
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
    this.#apply({ kind: 'genesis', clusterId: '0123456789abcdef0123456789abcdef', level: supportedLevel });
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
      capabilities: announcedCapabilities.split(','),
      running: [],
    });
    this.#control.sessionOpened(node);
  }

  run(body: CommandBody): CommandResult {
    return present(
      this.#apply({ kind: 'command', command: Object.assign({ schema: 1 } as const, body) }),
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
await measure({ ...asked, nodes: 100, replicas: 2_000 }, 4_000); // V8 compiles the code
process.stdout.write(JSON.stringify(await measure(asked, replicasMin)));
