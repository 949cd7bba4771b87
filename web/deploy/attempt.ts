// The steps from the deploy form to the cluster. Only `deploy` writes, so an abandoned plan leaves nothing behind.
// An attempt outlasts a visit to the logs, but stays in memory: it contains passwords.

import { type AppForm, emptyForm } from '../../src/importing/form/fields.ts';
import { formOfSetting } from '../../src/importing/form/kept-form.ts';
import { type Proposal, proposalOf } from '../../src/importing/form/proposal.ts';
import { lostBy, overwrittenBy, withChangedValues } from '../../src/importing/form/revision.ts';
import { OrionError } from '../../src/lib/errors.ts';
import { appNameOf } from '../../src/model/apps.ts';
import { clusterFactsOf, type StoredValue } from '../../src/model/commit-plan.ts';
import { clusterSizeOf } from '../../src/model/data-facts.ts';
import { pastedFormName } from '../../src/model/pasted-form.ts';
import { composeDataText } from '../../src/model/volumes/compose-data.ts';
import type { ApplyResponse } from '../../src/protocol/api/api.ts';
import { effectOf } from '../editor/review.ts';
import { store } from '../live/store.ts';
import { client, may, state } from '../session/session.ts';
import { Signal } from '../signal.ts';
import { problemsOf } from '../ui/form.tsx';

export interface Planned {
  /** Replanned: the cluster changed after the plan that the user saw. */
  readonly kind: 'planned' | 'replanned' | 'applied';
  readonly proposal: Proposal;
  readonly response: ApplyResponse;
  /** What the app would lose. It needs the user's consent. */
  readonly losses: readonly string[];
  /** The proposal of the Compose file before its edit. */
  readonly unedited: Proposal | undefined;
}

export type Step =
  | { readonly kind: 'edited' | 'planning' | 'applying' }
  | { readonly kind: 'failed'; readonly problems: readonly string[] }
  | Planned;

interface State {
  readonly form: AppForm;
  readonly step: Step;
  /** The form as it was last deployed. Without one, the attempt may not replace an app. */
  readonly deployed: AppForm | undefined;
}

const stateOf = (deployed?: AppForm): State => ({
  form: deployed ?? emptyForm,
  step: { kind: 'edited' },
  deployed,
});

export class Attempt extends Signal<State> {
  constructor() {
    super(stateOf());
    state.subscribe(({ kind }) => kind !== 'in' && this.startOver()); // the next user of this tab must not find it
  }

  startOver(deployed?: AppForm): void {
    this.set(stateOf(deployed));
  }

  edit(change: Partial<AppForm>): void {
    this.#update({ form: { ...this.value.form, ...change }, step: { kind: 'edited' } });
  }

  plan(isSecure: boolean): void {
    const { form, deployed } = this.value;
    void this.#run({ kind: 'planning' }, async () => {
      const unedited =
        deployed?.source === 'compose' ? await propose(deployed, isSecure).catch(() => undefined) : undefined;
      return this.#review(withChangedValues(await propose(form, isSecure), unedited, exists), unedited);
    });
  }

  deploy({ proposal, unedited, response: planned }: Planned): void {
    const { name, repository, values } = proposal;
    const { form, deployed } = this.value;
    void this.#run({ kind: 'applying' }, async () => {
      const current = await this.#review(proposal, unedited);
      if (effectOf(current.response) !== effectOf(planned)) return { ...current, kind: 'replanned' };
      const response = await this.#send(proposal, { dryRun: false });
      const kept = values.find((one) => one.name === pastedFormName(name));
      const next = (kept && formOfSetting(name, kept.data)) ?? { ...form, name };
      if (this.value.form === form) this.#update({ form: next, deployed: next });
      if (repository !== undefined) {
        await client.repository(name).follow(repository);
        if (deployed !== undefined) await client.repository(name).retry(); // it may have recorded the last attempt as failed
      }
      return { ...current, kind: 'applied', response };
    });
  }

  async #review(proposal: Proposal, unedited: Proposal | undefined): Promise<Planned> {
    const response = await this.#send(proposal, { dryRun: true });
    if (this.value.form.source === 'compose') await assertNoComposeData(proposal);
    const planned = { kind: 'planned', proposal, unedited, response } as const;
    if (this.value.deployed?.source !== 'compose') return { ...planned, losses: [] };
    const drift =
      unedited &&
      (await this.#send(withChangedValues(unedited, unedited, exists), { dryRun: true }).catch(
        () => undefined,
      ));
    const running = [...store.world.services.values()].filter((one) => appNameOf(one) === proposal.name);
    return { ...planned, losses: [...overwrittenBy(response, drift), ...lostBy(proposal, running)] };
  }

  #send({ manifests, values }: Proposal, { dryRun }: { readonly dryRun: boolean }): Promise<ApplyResponse> {
    const isNew = this.value.deployed === undefined;
    const text = JSON.stringify(manifests.length === 1 ? manifests[0] : manifests);
    return client.deploy({ manifests: text, values: [...values], isNew }, { dryRun, prune: !isNew });
  }

  /** Drops the result if the form has changed meanwhile. */
  async #run(step: Step, work: () => Promise<Step>): Promise<void> {
    this.#update({ step });
    const next = await work().catch((error: unknown): Step => ({
      kind: 'failed',
      problems: problemsOf(error),
    }));
    if (this.value.step === step) this.#update({ step: next });
  }

  #update(change: Partial<State>): void {
    this.set({ ...this.value, ...change });
  }
}

const exists = ({ kind, name }: StoredValue): boolean =>
  store.world.objects[kind === 'secret' ? 'Secret' : 'Setting'].has(name);

async function assertNoComposeData({ name, manifests }: Proposal): Promise<void> {
  const mounts = manifests.flatMap(({ spec }) => spec.services).flatMap((one) => one.mounts ?? []);
  const [found] = await client.findComposeData(
    name,
    mounts.flatMap(({ volume }) => volume ?? []),
  );
  if (found !== undefined) throw new OrionError('CONFLICT', composeDataText(name, found));
}

async function propose(form: AppForm, isSecure: boolean): Promise<Proposal> {
  const cluster = store.world.cluster ?? (await client.cluster()); // The first stats come after the objects.
  const { services, settings, objects } = store.world;
  return proposalOf(form, {
    planRepository: (app, body) => client.repository(app).plan(body),
    factsFor: (app) =>
      clusterFactsOf(app, {
        isSecure,
        ...clusterSizeOf(cluster),
        // A Compose file keeps the mounts and the protection that its app has.
        services: [...services.values()].filter(
          ({ metadata }) => form.source === 'compose' || metadata.owner !== app,
        ),
        settings: [...settings.values()],
        volumes: [...objects.Volume.values()],
        nodes: [...objects.Node.values()],
        stacks: {
          isAdmin: may('admin'),
          routes: [...objects.Route.values()],
          peers: cluster.peers,
          level: cluster.level?.active,
        },
      }),
  });
}
