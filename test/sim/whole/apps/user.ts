// The user of apps, who deploys good and broken versions, undoes, restarts, stops, scales and deletes them, and drains nodes.

import { present } from '../../../../src/lib/assert.ts';
import { isOrionError, passingCodes } from '../../../../src/lib/errors.ts';
import type { Prng } from '../../../../src/lib/prng.ts';
import type { CommandBody } from '../../../../src/model/command.ts';
import type { View } from '../../../../src/server/state/view.ts';
import { drawFrom } from '../../faults.ts';
import type { WholeCluster } from '../cluster.ts';
import { originOf, type Version } from '../workload.ts';
import type { Project } from './projects.ts';

const thinkMs = { from: 500, to: 14_000 };
const retryMs = 100;
const broken: readonly Version[] = ['unpullable', 'crashing', 'deaf'];

export class AppUser {
  readonly #cluster: WholeCluster;
  readonly #prng: Prng;
  readonly #projects: readonly Project[];
  #isStopped = false;
  #requests = 0;

  constructor(cluster: WholeCluster, prng: Prng, projects: readonly Project[]) {
    this.#cluster = cluster;
    this.#prng = prng;
    this.#projects = projects;
  }

  /** A leader with a short queue is too busy to accept all projects at once. */
  deploy(): void {
    const send = (body: CommandBody): void =>
      this.#ask(body, () => this.#cluster.time.after(retryMs, () => send(body)));
    for (const project of this.#projects) send(project.applying());
  }

  start(): void {
    this.#cluster.time.after(drawFrom(this.#prng, thinkMs), () => {
      if (this.#isStopped) return;
      this.#ask(this.#draw(this.#pick(this.#projects)));
      this.start();
    });
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Ends drains and starts stopped services, but fixes no version. */
  resume(view: View): void {
    for (const { metadata, spec } of view.nodes.values())
      if (spec.schedulable === false)
        this.#ask({ kind: 'node.schedule', name: metadata.name, schedulable: true });
    for (const { metadata, spec } of view.services.values())
      if (spec.stopped === true) this.#ask({ kind: 'service.start', name: metadata.name });
  }

  fix(): void {
    for (const project of this.#projects)
      for (const part of ['db', 'migrate', 'web'] as const) project.change(part, 'good');
    this.deploy();
  }

  #draw(project: Project): CommandBody {
    const prng = this.#prng;
    const { name, web } = project;
    const kind = project.isApp ? 'app' : 'service';
    const node = this.#busyNode();
    const dice = prng.fraction();
    if (dice < 0.52) return this.#release(project);
    if (dice < 0.6) return { kind: `${kind}.undo`, name };
    if (dice < 0.63) return { kind: 'service.rollout', name: web, action: 'abort' };
    if (dice < 0.67) return { kind: `${kind}.restart`, name };
    if (dice < 0.75) return { kind: 'service.scale', name: web, replicas: prng.int({ from: 1, to: 4 }) };
    if (dice < 0.77) return { kind: `${kind}.delete`, name };
    if (dice < 0.8) return this.#briefly({ kind: `${kind}.stop`, name }, { kind: `${kind}.start`, name });
    return this.#briefly(
      { kind: 'node.drain', name: node, ...(prng.chance(0.3) && { deadlineSeconds: 3 }) },
      { kind: 'node.schedule', name: node, schedulable: true },
    );
  }

  /** A new version of the database, or of the step and the web server. Most are broken in one way. */
  #release(project: Project): CommandBody {
    const prng = this.#prng;
    const working = prng.chance(0.6) ? 'slow' : 'good';
    const version = prng.chance(0.5) ? this.#pick(broken) : working;
    if (project.hasData && prng.chance(0.45)) project.change('db', version);
    else {
      project.change('migrate', prng.chance(0.3) ? this.#pick(broken.slice(0, 2)) : 'good');
      project.change('web', version);
    }
    return project.applying();
  }

  /** Returns `first`, and asks for `second` later. */
  #briefly(first: CommandBody, second: CommandBody): CommandBody {
    this.#cluster.time.after(drawFrom(this.#prng, thinkMs), () => this.#ask(second));
    return first;
  }

  #busyNode(): string {
    const boxes = this.#cluster.agents.map(({ box }) => box);
    const busy = boxes.filter(({ programs }) => programs.size > 0);
    return this.#pick(busy.length > 0 ? busy : boxes).name;
  }

  #ask(body: CommandBody, onBusy?: () => void): void {
    const { peers, note, situations, onBroken } = this.#cluster;
    const leader = peers.find(({ peer }) => peer?.controlTerm() !== undefined);
    this.#requests += 1;
    note('user', JSON.stringify(body));
    leader?.enter(() => {
      leader.peer?.propose(body, originOf(`apps-${this.#requests}`)).then(
        ({ result }) => {
          if (result.kind === 'refused') note('refused', result.message);
          else if (body.kind.endsWith('.undo')) situations.add('undos');
        },
        (error: unknown) => {
          if (isOrionError(error, 'BUSY')) onBusy?.();
          else if (!isOrionError(error, ...passingCodes)) onBroken(error);
        },
      );
    });
  }

  #pick<Item>(items: readonly Item[]): Item {
    return present(items[this.#prng.int({ from: 0, to: items.length })], 'there is a choice');
  }
}
