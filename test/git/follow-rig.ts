// The controller of followed repositories on a real state, with agents that return scripted plans.

import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { vi } from 'vitest';
import { GitController } from '../../src/features/git/controller.ts';
import {
  type Deployment,
  type Repository,
  type RepositoryBody,
  repositoryBodySchema,
} from '../../src/features/git/schema.ts';
import type { GitHost } from '../../src/features/git/scope.ts';
import { assert } from '../../src/lib/assert.ts';
import { randomId } from '../../src/lib/hash.ts';
import type { CommandBody, CommandResult, Origin } from '../../src/model/command.ts';
import type { CommitPlan, StoredValue } from '../../src/model/commit-plan.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';
import type { SealedSecret } from '../../src/model/security/security.ts';
import type { ClusterView } from '../../src/protocol/api/api.ts';
import { createBodies } from '../../src/server/api/bodies.ts';
import type { Applied } from '../../src/server/peer/control-plane.ts';
import type { CommandOf } from '../../src/server/state/apply/validate.ts';
import { FakeClock } from '../lib/fake-clock.ts';
import { lockedLab } from '../state/locked-lab.ts';

const manifestText = (name: string, spec: object): string =>
  JSON.stringify({ apiVersion: 'orion/v1', kind: 'Config', metadata: { name }, spec });

export const following = (name: string, body: Partial<RepositoryBody> = {}): CommandBody => ({
  kind: 'repository.put',
  name,
  spec: repositoryBodySchema.parse({ url: `/srv/git/${name}`, ...body }),
});

export const applying = (owner: string, spec: object): CommandOf<'manifest.apply'> => ({
  kind: 'manifest.apply',
  manifests: parseManifests(manifestText(owner, spec), 'json'),
  prune: false,
});

/** The padding stands for the overhead of encryption. */
export const sealSecret = (name: string, secret: Uint8Array): SealedSecret => ({
  name,
  version: randomId(),
  data: Buffer.from(secret).toString().padEnd(64),
  key: '',
  generation: 1,
});

export const puttingSecret = (name: string): CommandBody => ({
  kind: 'secret.put',
  sealed: sealSecret(name, Buffer.from('token')),
  bytes: 5,
});

export class FollowRig {
  readonly lab = lockedLab();
  readonly state = this.lab.state;
  readonly clock = new FakeClock();
  /** Commit ids by branch. */
  readonly heads = new Map<string, string>();
  readonly #plans = new Map<string, CommitPlan>();
  readonly git = {
    canUse: vi.fn<GitHost['git']['canUse']>(() => true),
    list: vi.fn<GitHost['git']['list']>(async () => ({
      kind: 'listed',
      branches: [...this.heads].map(([name, commit]) => ({ name, commit })),
    })),
    prepare: vi.fn<GitHost['git']['prepare']>(async (_node, _remote, { commit }) => ({
      kind: 'prepared',
      commit: { id: commit, author: 'Ada', message: 'Change it' },
      plan: this.#plans.get(commit)!,
    })),
    report: vi.fn<GitHost['git']['report']>(async () => ({ kind: 'reported' })),
  };
  /** What the engine of the node has of a Compose project. */
  composeData = { containers: [] as string[], volumes: [] as string[] };
  readonly propose = vi.fn<(body: CommandBody, origin?: Origin) => Promise<Applied>>(
    async (body, origin) => ({
      result: this.run(body, origin),
      index: this.state.appliedIndex,
    }),
  );
  readonly controller: GitController = new GitController({
    peer: {
      readBarrier: async () => undefined,
      view: this.state,
      cluster: () => ({ level: { active: this.state.level }, peers: [] }) as unknown as ClusterView,
      propose: this.propose,
      proposeAsLeader: (_term, body) => this.propose(body),
    },
    git: this.git,
    agents: { call: async () => this.composeData } as unknown as GitHost['agents'],
    archives: () => ({
      ensure: async () => undefined,
      sort: async (here) => ({ here, lost: [] }),
      read: () => Promise.reject(new Error('no archive is read')),
    }),
    bodies: createBodies(),
    registrar: { sealSecret },
    openSecret: ({ secret }) => this.state.security.secret(secret)?.data.trimEnd(),
    clock: this.clock,
    random: () => 0,
    log: (fields) => assert(false, `nothing is logged: ${JSON.stringify(fields)}`),
  });

  /** Follows the repository `shop`. */
  constructor(body: Partial<RepositoryBody> = {}) {
    this.lab.register('a');
    this.lab.run({ kind: 'node.trust', name: 'a', trusted: true });
    this.run(puttingSecret('token'));
    this.run(following('shop', body));
    this.elect();
  }

  get shop(): Repository {
    return this.state.table('repository').get('shop')!;
  }

  elect(): void {
    this.controller.stop();
    this.lab.term += 1;
    this.controller.start(this.lab.term);
  }

  run(body: CommandBody, origin?: Origin): CommandResult {
    const { result, changes } = this.lab.entry(body, origin);
    assert(result !== undefined && result.kind !== 'repeated', 'each command is new');
    this.controller.onChanges(changes);
    return result;
  }

  /** The code with which it is refused, or `OK`. */
  asDeveloper(body: CommandBody): string {
    const request = { agent: '', from: '', method: 'PUT', path: '/', operation: randomId() };
    const result = this.run(body, { ...request, actor: 'dev', role: 'developer' });
    return result.kind === 'refused' ? result.code : 'OK';
  }

  /** Pushes a commit whose manifest is named `other`, and returns the deployment of its branch after one poll. */
  async push(
    spec: object,
    {
      branch = 'main',
      values = [],
      files = ['orion.yaml'],
      basis,
    }: { branch?: string; values?: StoredValue[]; files?: string[]; basis?: 'compose' } = {},
  ): Promise<Deployment | undefined> {
    const id = createHash('sha1').update(String(this.#plans.size)).digest('hex');
    this.#plans.set(id, {
      manifests: manifestText('other', spec),
      archives: [],
      values,
      notes: [],
      files,
      basis,
    });
    this.heads.set(branch, id);
    await this.pass();
    return this.shop.status.deployments.find((one) => one.branch === branch);
  }

  /** Lets time pass, by default until the next poll, and runs the controller until it writes no more. */
  async pass(ms = 60_000): Promise<void> {
    this.clock.advance(ms);
    for (let index = 0; index !== this.state.appliedIndex; await setImmediate()) {
      index = this.state.appliedIndex;
      this.controller.tick();
    }
  }
}
