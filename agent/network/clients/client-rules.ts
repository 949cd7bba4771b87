// Keeps the rules for processes and previews (rules.ts) in the kernel. Like those of strict isolation, they are loaded twice, so that they
// survive a flush of the firewall, and they stay while no agent runs.

import { existsSync } from 'node:fs';
import { messageOf } from '../../../src/lib/errors.ts';
import { groupBy } from '../../../src/lib/group-by.ts';
import type { Assigned } from '../../../src/protocol/agent/agent.ts';
import { agentLimits } from '../../limits.ts';
import type { ModuleHost } from '../../module.ts';
import { failureIf, type ReplicaStep } from '../../replicas/step.ts';
import { bridgeOf, networksOf } from '../../runtimes/containers/app-bridges.ts';
import type { KnownRows } from '../known-rows.ts';
import { hasChain, HeldTable } from '../strict/held-table.ts';
import { replaceTable } from '../tables.ts';
import { Updater } from '../updater.ts';
import { type Client, clientRulesOf } from './rules.ts';

type Host = Pick<ModuleHost, 'agentId' | 'machine' | 'names' | 'assigned' | 'supervisor' | 'log'>;

export class ClientRules {
  readonly #host: Host;
  readonly #rows: KnownRows;
  readonly #onChange: () => void;
  readonly #plain: string;
  readonly #held: HeldTable;
  readonly #updater = new Updater(() => this.#update());
  /** By id: the ports of the replicas that are about to start. */
  readonly #reserved = new Map<string, Readonly<Record<string, number>>>();
  /** Of the tables. Undefined if that is not known. */
  #body: string | undefined;
  #phase: 'adopting' | 'following' | 'leaving' | 'closed' = 'adopting';
  #problem: string | undefined;
  #timer: NodeJS.Timeout | undefined;

  /** `onChange`: of `problem`. */
  constructor(host: Host, rows: KnownRows, onChange: () => void) {
    const directory = `/run/orion-clients-${host.agentId}`;
    this.#host = host;
    this.#rows = rows;
    this.#onChange = onChange;
    this.#plain = `orion_clients_${host.agentId.replaceAll(/\W/g, '')}`;
    this.#held = new HeldTable(`${this.#plain}_held`, directory, () => this.request());
    this.#body = existsSync(directory) ? undefined : '';
  }

  /** One sentence. */
  get problem(): string | undefined {
    return this.#problem && `Cannot keep processes and previews from other apps: ${this.#problem}`;
  }

  /** Runs before the build, and again when the replica has its user and its ports. A preview does not start without the rules. */
  readonly step: ReplicaStep = {
    name: 'client rules',
    run: ({ replica: { assigned }, ports }) => {
      if (this.#host.names === undefined) return undefined;
      this.#reserved.set(assigned.assignmentId, ports);
      if (this.#body === '' && !this.#host.assigned().some((one) => this.#isClient(one))) return undefined;
      this.follow();
      const isNeeded = assigned.access?.isPreview === true && this.#isClient(assigned);
      return this.#updater.done.then(() => failureIf('SPAWN_FAILED', isNeeded ? this.problem : undefined));
    },
    teardown: ({ assignmentId }) => void this.#reserved.delete(assignmentId),
  };

  /** Call once the replicas are adopted. */
  follow(): void {
    if (this.#phase === 'adopting') this.#phase = 'following';
    this.request();
  }

  /** The rows or the replicas have changed. */
  request(): void {
    if (this.#phase === 'following' && this.#host.names !== undefined) this.#updater.request();
  }

  /** Call when the agent stops together with its services. */
  async leave(): Promise<void> {
    this.#phase = 'leaving';
    this.#updater.request();
    await this.#updater.done;
  }

  close(): void {
    if (this.#phase !== 'leaving') this.#phase = 'closed';
    this.#held.close();
    clearTimeout(this.#timer);
  }

  #isClient({ access, user, workload }: Assigned): boolean {
    if (workload.runtime === 'container') return access?.isPreview === true;
    return user !== undefined && this.#host.machine.apps !== undefined;
  }

  #uidOf(assigned: Assigned): number | undefined {
    const { apps } = this.#host.machine;
    const uid = assigned.workload.runtime === 'container' ? undefined : apps?.idOf(assigned);
    return uid === apps?.shared.uid ? undefined : uid;
  }

  #clients(): readonly Client[] {
    const { agentId } = this.#host;
    const replicas = this.#host.assigned().filter((one) => this.#isClient(one));
    const segments = this.#rows.segments?.segments ?? [];
    const bridgesOf = (app: string): readonly string[] =>
      [undefined, ...segments.filter((one) => one.app === app)]
        .flatMap((segment) => networksOf(app, segment))
        .map((network) => bridgeOf(agentId, network));
    const groups = groupBy(
      replicas,
      (one) => this.#uidOf(one) ?? (one.workload.runtime === 'container' ? one.workload.app : undefined),
    );
    return [...groups].flatMap(([key, group]): readonly Client[] =>
      key === undefined
        ? []
        : [
            {
              uid: typeof key === 'number' ? key : undefined,
              isPreview: group.some(({ access }) => access?.isPreview),
              bridges: group.flatMap(({ access }) => access?.apps ?? []).flatMap(bridgesOf),
              reaches: group.flatMap(({ access }) => access?.reaches ?? []),
              renamed: Object.fromEntries(
                group.flatMap(({ workload }) => Object.entries(workload.renamed ?? {})),
              ),
            },
          ],
    );
  }

  #wantedBody(): string {
    const rows = this.#rows;
    const hasLimits =
      rows.segments !== undefined || this.#host.assigned().some(({ access }) => access?.isPreview);
    const clients = this.#phase !== 'leaving' && hasLimits ? this.#clients() : [];
    if (clients.length === 0) return '';
    const reported = new Map(this.#host.supervisor().statuses.map((one) => [one.assignmentId, one.ports]));
    const local = this.#host.assigned().map(({ assignmentId, service }) => ({
      service,
      ports: Object.values({ ...reported.get(assignmentId), ...this.#reserved.get(assignmentId) }),
    }));
    const nodes = [
      ...rows.nodeAddresses.values(),
      ...(rows.address === undefined ? [] : [rows.address.address]),
    ];
    return clientRulesOf(clients, {
      services: rows.services,
      closed: rows.segments?.closed ?? [],
      local,
      hasContainers: this.#host.assigned().some(({ workload }) => workload.runtime === 'container'),
      nodes,
    });
  }

  async #update(): Promise<void> {
    if (this.#phase === 'closed') return;
    const problem = await this.#load().then(() => undefined, messageOf);
    if (problem !== this.#problem) {
      if (problem !== undefined) this.#host.log({ error: problem }, 'cannot limit processes and previews');
      this.#problem = problem;
      this.#onChange();
    }
    if (this.#phase === 'following' && this.#body !== '')
      this.#timer ??= setTimeout(() => void this.#check(), agentLimits.dataPathCheckMs).unref();
  }

  /** Restores a table that is missing. */
  async #check(): Promise<void> {
    const isLoaded = (await hasChain(this.#plain, 'refuse')) && (await hasChain(this.#held.name, 'refuse'));
    if (this.#body !== '' && !isLoaded) this.#body = undefined;
    this.#timer = undefined;
    this.request();
  }

  async #load(): Promise<void> {
    const body = this.#wantedBody();
    if (body === this.#body && (body === '' || !this.#held.isRenamed)) return;
    this.#body = undefined;
    if (body === '') this.#held.remove();
    await replaceTable(`inet ${this.#plain}`, body || undefined);
    if (body !== '') await this.#held.load(body);
    this.#body = body;
  }
}
