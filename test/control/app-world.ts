// Three nodes that run the app `shop`. Every entry is checked for the rule that an app is never on two nodes.

import { expect } from 'vitest';
import { assert } from '../../src/lib/assert.ts';
import type { CommandBody, CommandResult } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { Assignment } from '../../src/model/objects.ts';
import { appOf, runsOnce } from '../../src/model/scheduling/app.ts';
import { isActiveReplica, isReserving } from '../../src/model/services/replica.ts';
import { DataWorld } from './data-world.ts';

/** Manifest fields by name. Without others, a member is a container. */
export type Members = Readonly<Record<string, object>>;

interface AppOptions {
  readonly name?: string;
  readonly jobs?: Members;
  readonly together?: boolean;
  readonly prune?: boolean;
}

const listOf = (members: Members): object[] =>
  Object.entries(members).map(([name, fields]) => Object.assign({ name, image: 'app:1' }, fields));

export const appText = (
  services: Members,
  { name = 'shop', jobs = {}, together = true }: AppOptions = {},
): string =>
  JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name },
    spec: { together, services: listOf(services), jobs: listOf(jobs) },
  });

export const applyingApp = (services: Members, options: AppOptions = {}): CommandBody => ({
  kind: 'manifest.apply',
  manifests: parseManifests(appText(services, options), 'json'),
  prune: options.prune ?? false,
});

const entriesMax = 2_000;

export class AppWorld extends DataWorld {
  /** `service@node` of each replica that was created, in order. Trials never start, and are left out. */
  readonly created: string[] = [];
  readonly splits: string[] = [];

  constructor() {
    super();
    const validate = this.onChanges;
    this.onChanges = (changes) => {
      validate(changes);
      for (const { before, after } of changes) {
        if (after?.kind !== 'Assignment') continue;
        if (before === undefined && after.spec.trial === undefined)
          this.created.push(`${after.spec.service}@${after.spec.node}`);
        if (isActiveReplica(after)) this.#check(after, before === undefined);
      }
    };
  }

  /** A new replica must not even meet stopping ones. A step may end on a node from which its app has returned. */
  #check(replica: Assignment, isNew: boolean): void {
    const { metadata, spec } = replica;
    if (!isNew && runsOnce(replica)) return;
    const { app } = spec.workload;
    const { replicas } = appOf(app ?? '', this.lab.state);
    const other = replicas.find(
      (one) =>
        one.spec.node !== spec.node &&
        (isNew ? isReserving(one) : isActiveReplica(one) && !runsOnce(one) && one.spec.workload.app === app),
    );
    if (other !== undefined)
      this.splits.push(`${metadata.name} on ${spec.node}, ${other.metadata.name} on ${other.spec.node}`);
  }

  override commit(): Promise<boolean> {
    assert(this.lab.log.length < entriesMax, `the controllers keep writing: ${this.proposals[0]?.body.kind}`);
    return super.commit();
  }

  override async settle(): Promise<void> {
    await super.settle();
    expect([...this.errors, ...this.splits]).toEqual([]);
  }

  async submit(command: CommandBody): Promise<CommandResult> {
    const result = this.run(command);
    await this.settle();
    return result;
  }

  async deployApp(services: Members, options: AppOptions = {}): Promise<void> {
    expect(await this.submit(applyingApp(services, options))).toMatchObject({ kind: 'applied' });
  }

  /** The running programs of `service` exit. */
  end(service: string, exitCode = 0): void {
    for (const { metadata, spec } of this.running(service)) {
      this.processesOf(spec.node).delete(metadata.name);
      const [state, reason] =
        exitCode === 0 ? (['exited', 'COMPLETED'] as const) : (['failed', 'CRASHED'] as const);
      this.run(this.lab.reporting(metadata.name, state, { reason, exitCode }));
    }
  }

  async exit(service: string, exitCode = 0): Promise<void> {
    this.end(service, exitCode);
    await this.settle();
  }

  /** `service@node` of each process of the app. */
  where(app = 'shop'): string[] {
    const rows = this.lab.state.membersOf(app).flatMap(({ metadata }) => this.running(metadata.name));
    return rows.map(({ spec }) => `${spec.service}@${spec.node}`).sort();
  }

  drainOf(node: string): { readonly reason: string; readonly message: string } | undefined {
    return this.lab.node(node).status.conditions.find(({ type }) => type === 'Drained');
  }
}
