// Takes one project through its story, under Compose and under orion, and compares the two after each step.
//
// C1. A round ends once both sides are at rest, and the manual excuses every difference.
// C2. Any other difference fails once it has lasted for a while. The story then goes on without that fact, to find more.
// C3. After a difference in what runs or in a container's own files, the reference is changed to match, so that it shows only once.

import { setTimeout as sleep } from 'node:timers/promises';
import { unreachable } from '../../src/lib/assert.ts';
import { messageOf } from '../../src/lib/errors.ts';
import type { Outcome } from '../cli/terminal.ts';
import { until } from '../e2e/until.ts';
import { type Difference, excuseFor } from './known-differences.ts';
import type { Lab } from './lab.ts';
import type { Container } from './machine.ts';
import { checkPathOf, fileOf, type Project, type Service } from './project.ts';
import { type Observation, Side } from './side.ts';
import { emptyPast, remember, type Step, stepText } from './story.ts';

/** After a reboot, the paths of all stories get their views one after the other. */
const patienceOf = ({ kind }: Step): number => (kind === 'reboot' ? 60_000 : 15_000);
/** For a side to come to rest. */
const restMs = 150_000;
const pollMs = 1_500;

/** SIGUSR1 is blocked in a container that Podman has restarted. */
const signals = { kill: 'SIGKILL', 'exit-0': 'SIGALRM', 'exit-3': 'SIGUSR2' } as const;

const hostWrites = {
  'in-place': 'echo "$1" >> "$0"',
  rename: 'echo "$1" > "$0.new" && mv "$0.new" "$0"',
  delete: 'touch "$0" && rm "$0"',
};

function assertSuccess({ exitCode, stdout, stderr }: Outcome): void {
  if (exitCode !== 0) throw new Error(`a command exits with status ${exitCode}:\n${stdout}${stderr}`);
}

export class Comparison {
  hasFailed = false;
  /** The rows that have excused a difference. */
  readonly excuses = new Set<string>();
  readonly #lab: Lab;
  readonly #project: Project;
  readonly #rows: readonly string[];
  readonly #print: (line: string) => void;
  readonly #compose: Side;
  readonly #orion: Side;
  readonly #editions: Record<string, number> = {};
  readonly #past = emptyPast();
  readonly #failedFacts = new Set<string>();
  /** Whether the command of the last step has succeeded, under Compose and under orion. */
  #results: readonly string[] = [];
  #round = 0;
  #hasEnded = false;

  /** `rows`: those of the manual. `print` gets each difference that they lack. */
  constructor(lab: Lab, project: Project, rows: readonly string[], print: (line: string) => void) {
    this.#lab = lab;
    this.#project = project;
    this.#rows = rows;
    this.#print = print;
    this.#compose = new Side(lab, project, lab.reference);
    this.#orion = new Side(lab, project, lab.home);
  }

  /** The caller has taken the steps that all projects share. */
  take(step: Step, round: number): Promise<void> {
    this.#round = round;
    this.#results = [];
    remember(this.#past, step);
    return this.#unlessEnded(step, () => this.#take(step));
  }

  compare(step: Step): Promise<void> {
    return step.kind === 'up' ? Promise.resolve() : this.#unlessEnded(step, () => this.#compare(step));
  }

  async #unlessEnded(step: Step, act: () => Promise<void>): Promise<void> {
    try {
      if (!this.#hasEnded && step.kind !== 'nothing') await act();
    } catch (error) {
      this.#fail(step, messageOf(error));
      this.#hasEnded = true;
    }
  }

  #fail(step: Step, text: string): void {
    this.hasFailed = true;
    this.#print(`${this.#project.name}, step ${this.#round}, ${stepText(step)}: ${text.trim()}`);
  }

  #onBoth<T>(act: (side: Side) => Promise<T>): Promise<T[]> {
    return Promise.all([this.#compose, this.#orion].map(act));
  }

  /** Runs `docker compose COMPOSE` on the reference, and `orion ORION` at home. */
  async #type(compose: string, orion: string): Promise<void> {
    const { name } = this.#project;
    assertSuccess(await this.#lab.reference.compose(name, ...compose.split(' ')));
    assertSuccess(await this.#lab.orion(name, ...orion.split(' ')));
  }

  #shell({ host }: Side, script: string, ...args: readonly string[]): Promise<Outcome> {
    return host.run(`/srv/${this.#project.name}`, 'sh', '-ec', script, ...args);
  }

  async #writeFile(): Promise<void> {
    const text = fileOf(this.#project, this.#editions, this.#lab.checksUrl);
    await this.#onBoth((side) => this.#shell(side, 'echo "$0" > compose.yaml', text).then(assertSuccess));
  }

  /** Acts on the container of a service on both sides, if it runs on both. */
  async #onContainers(service: string, act: (side: Side, container: Container) => unknown): Promise<void> {
    const found = await this.#onBoth(async (side) => ({ side, container: await side.containerOf(service) }));
    if (found.some(({ container }) => container?.State.Status !== 'running')) return;
    await Promise.all(found.map(async ({ side, container }) => container && (await act(side, container))));
  }

  async #startUnderCompose(): Promise<void> {
    const { name, services } = this.#project;
    const create =
      'mkdir -p $0/data $0/conf; cd $0; for file in data/first conf/first app.ini; do echo 0 > $file; done';
    await this.#onBoth(({ host }) => host.run('/srv', 'sh', '-ec', create, name).then(assertSuccess));
    await this.#writeFile();
    for (const one of services) this.#lab.setCheck(checkPathOf(this.#project, one.name), true);
    await this.#onBoth(({ host }) => host.compose(name, 'up', '-d').then(assertSuccess));
    for (const one of services.filter(({ isStep }) => !isStep))
      await this.#take({ kind: 'exec', service: one.name });
    await until('its checks pass', async () => {
      const all = await this.#lab.home.containersOf(name);
      return all.every(({ State }) => (State.Health?.Status || 'healthy') === 'healthy');
    });
  }

  async #take(step: Step): Promise<void> {
    const { name, services } = this.#project;
    const resultOf = ({ exitCode }: Outcome): string => (exitCode === 0 ? 'succeeds' : 'fails');
    switch (step.kind) {
      case 'nothing':
      case 'reboot':
      case 'restart-engine':
        return;
      case 'up':
        return this.#startUnderCompose();
      case 'adopt':
        return this.#lab.assertAdopted(name);
      case 'move-away':
      case 'move-home':
        this.#orion.moveTo(step.kind === 'move-away' ? this.#lab.away : this.#lab.home);
        return assertSuccess(
          await this.#lab.orion(name, 'volume', 'move', `app/${name}`, this.#orion.place.box.name),
        );
      case 'stop':
        return this.#type('stop', `stop app/${name} --wait`);
      case 'start':
      case 'restart':
        return this.#type(step.kind, `${step.kind} app/${name}`);
      case 'edit':
        if (this.#past.failing.has(step.service)) return; // Its rollout would fail.
        this.#editions[step.service] = this.#round;
        await this.#writeFile();
        return this.#type('up -d', `start compose.yaml${this.#past.failing.size > 0 ? ' --no-wait' : ''}`);
      case 'compose-up':
        this.#results = await this.#onBoth(({ host }) => host.compose(name, 'up', '-d').then(resultOf));
        return;
      case 'host-write': {
        const write = (side: Side): Promise<Outcome> =>
          this.#shell(side, hostWrites[step.how], step.path, `host-${this.#round}`);
        const result = resultOf(await write(this.#orion));
        // A write that is refused is not made on the reference either.
        if (result === 'succeeds') assertSuccess(await write(this.#compose));
        this.#results = ['succeeds', result];
        return;
      }
      case 'fail-check':
      case 'pass-check':
        return this.#lab.setCheck(checkPathOf(this.#project, step.service), step.kind === 'pass-check');
      case 'kill':
      case 'exit-0':
      case 'exit-3':
        return this.#onContainers(step.service, async (side, { State }) => {
          process.kill(State.Pid, signals[step.kind as keyof typeof signals]);
          await until('the engine notices the exit', async () => {
            const now = await side.containerOf(step.service);
            return now?.State.Status !== 'running' || now.State.Pid !== State.Pid;
          });
        });
      case 'docker-restart':
      case 'docker-stop':
        return this.#onContainers(step.service, async (side, container) => {
          const done = side.place.control(step.kind === 'docker-stop' ? 'stop' : 'restart', container);
          if (side === this.#compose) return done;
          this.#results = [
            'succeeds',
            await done.then(
              () => 'succeeds',
              () => 'fails',
            ),
          ];
        });
      case 'exec': {
        const targets = services.find((one) => one.name === step.service)?.targets ?? [];
        const files = targets
          .filter((one) => one !== '/conf' && one !== '/etc/localtime')
          .map((one) => (one === '/app.ini' ? one : `${one}/notes`));
        return this.#onContainers(step.service, ({ place }, container) =>
          place.exec(container, ['note', `${step.service}-${this.#round}`, '/notes', ...files]),
        );
      }
      default:
        return unreachable(step);
    }
  }

  #differences(step: Step, compose: Observation, orion: Observation): ReadonlyMap<string, Difference> {
    const [ofCompose, ofOrion] = [compose, orion].map(
      ({ facts }, at) => new Map([...facts, ['host command', this.#results[at] ?? '']]),
    );
    const all = new Map<string, Difference>();
    for (const [key, value] of [...(ofCompose ?? [])].toSorted(([a], [b]) => a.localeCompare(b))) {
      const other = ofOrion?.get(key) ?? 'absent';
      if (other === value || this.#failedFacts.has(key)) continue;
      const [name, aspect = '', detail = ''] = key.split(' ');
      // A new container may get the value of the old one.
      if (value === 'changed' && other === 'kept' && aspect !== 'process') continue;
      const service = this.#project.services.find((one) => one.name === name);
      const hasMoved = orion.facts.get(`${name} machine`) === 'changed';
      const context = { step, past: this.#past, hasMoved, awaitsHealth: this.#awaitsHealth(service) };
      all.set(key, { aspect, detail, service, compose: value, orion: other, ...context });
    }
    // All others would follow from these.
    const states = [...all].filter(([, { aspect }]) => aspect === 'state');
    return states.length > 0 ? new Map(states) : all;
  }

  #awaitsHealth(service: Service | undefined): boolean {
    return Object.entries(service?.dependsOn ?? {}).some(
      ([name, condition]) =>
        (condition === 'service_healthy' && this.#past.failing.has(name)) ||
        this.#awaitsHealth(this.#project.services.find((one) => one.name === name)),
    );
  }

  async #compare(step: Step): Promise<void> {
    let [startedMs, changedMs, last] = [performance.now(), performance.now(), ''];
    const aligned = new Set<string>();
    let compose = await this.#observe(this.#compose);
    for (;;) {
      const orion = await this.#observe(this.#orion);
      const unrest = [...compose.unrest.map((one) => `under Compose, ${one}`), ...orion.unrest];
      const differences = [...this.#differences(step, compose, orion)]
        .filter(([, { aspect, service }]) => !(aligned.has(service?.name ?? '') && aspect === 'process'))
        .map(([key, one]) => ({ key, one, row: excuseFor(one, this.#rows) }));
      const open = differences.filter(({ row }) => row === undefined);
      const now = JSON.stringify([unrest, open]);
      if (now !== last) [last, changedMs] = [now, performance.now()];
      const isLate = performance.now() - startedMs > restMs;
      if (unrest.length > 0 && isLate) throw new Error(`it does not come to rest: ${unrest.join('; ')}`);
      if (
        unrest.length > 0 ||
        (open.length > 0 && !isLate && performance.now() - changedMs < patienceOf(step))
      ) {
        await sleep(pollMs);
        // Observations are what a story costs, so the reference is observed again only if it may be the cause.
        if (compose.unrest.length > 0 || unrest.length === 0) compose = await this.#observe(this.#compose);
        continue;
      }
      for (const { key, one, row } of differences) {
        if (row !== undefined) this.excuses.add(row);
        else this.#fail(step, `${key} is "${one.compose}" under Compose, and "${one.orion}" under orion`);
        const isAligned = await this.#align(one);
        if (one.aspect === 'state') aligned.add(one.service?.name ?? '');
        if (row === undefined && !isAligned) this.#failedFacts.add(key);
      }
      if (differences.some(({ one }) => one.aspect === 'state')) {
        if (isLate) throw new Error('the two sides do not run the same services');
        compose = await this.#observe(this.#compose);
        continue;
      }
      this.#compose.accept(compose);
      return this.#orion.accept(orion);
    }
  }

  /** A container that is removed meanwhile makes an observation fail. */
  #observe(side: Side): Promise<Observation> {
    return until('the project is observed', () =>
      side.observe(this.#past.failing, (one) => this.#awaitsHealth(one)),
    );
  }

  /** C3. Returns whether it has changed the reference. */
  async #align({ aspect, service, orion }: Difference): Promise<boolean> {
    if (aspect !== 'state' && aspect !== 'layer') return false;
    const container = await this.#compose.containerOf(service?.name ?? '');
    if (container === undefined || orion.includes('twice')) throw new Error('the story cannot go on');
    const { reference } = this.#lab;
    if (aspect === 'state') await reference.control(orion === 'running' ? 'start' : 'stop', container);
    else await reference.enter(container, 'sh', '-c', 'echo "$0" > /notes', orion);
    return true;
  }
}
