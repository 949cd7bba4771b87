// The steps from the deploy form to the cluster. Only `deploy` writes, so an abandoned plan leaves nothing behind.
// An attempt outlasts a visit to the logs, but stays in memory: it contains passwords.

import { type AppForm, emptyForm } from '../../src/importing/form/fields.ts';
import { type Proposal, proposalOf } from '../../src/importing/form/proposal.ts';
import { clusterFactsOf } from '../../src/model/commit-plan.ts';
import { clusterSizeOf } from '../../src/model/data-facts.ts';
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
}

export type Step =
  | { readonly kind: 'edited' | 'planning' | 'applying' }
  | { readonly kind: 'failed'; readonly problems: readonly string[] }
  | Planned;

interface Attempt {
  readonly form: AppForm;
  readonly step: Step;
  /** Whether this form has created its app. Only then may it replace one. */
  readonly isDeployed: boolean;
}

const fresh: Attempt = { form: emptyForm, step: { kind: 'edited' }, isDeployed: false };

export const attempt = new Signal(fresh);

export const startOver = (): void => attempt.set(fresh);

state.subscribe(({ kind }) => kind !== 'in' && startOver()); // the next user of this tab must not find it

const update = (change: Partial<Attempt>): void => attempt.set({ ...attempt.value, ...change });

export const edit = (change: Partial<AppForm>): void =>
  update({ form: { ...attempt.value.form, ...change }, step: { kind: 'edited' } });

/** Drops the result if the form has changed meanwhile. */
async function run(step: Step, work: () => Promise<Step>): Promise<void> {
  update({ step });
  const next = await work().catch((error: unknown): Step => ({
    kind: 'failed',
    problems: problemsOf(error),
  }));
  if (attempt.value.step === step) update({ step: next });
}

function send(
  { manifests, values }: Proposal,
  { dryRun }: { readonly dryRun: boolean },
): Promise<ApplyResponse> {
  const { isDeployed } = attempt.value;
  const text = JSON.stringify(manifests.length === 1 ? manifests[0] : manifests);
  return client.deploy(
    { manifests: text, values: [...values], isNew: !isDeployed },
    { dryRun, prune: isDeployed },
  );
}

export function plan(isSecure: boolean): void {
  const { services, settings, objects, cluster } = store.world;
  void run({ kind: 'planning' }, async () => {
    const proposal = await proposalOf(attempt.value.form, {
      planRepository: (app, body) => client.repository(app).plan(body),
      factsFor: (app) =>
        clusterFactsOf(app, {
          isSecure,
          ...clusterSizeOf(store.world.cluster),
          services: [...services.values()].filter(({ metadata }) => metadata.owner !== app),
          settings: [...settings.values()],
          volumes: [...objects.Volume.values()],
          nodes: [...objects.Node.values()],
          stacks: {
            level: cluster?.level?.active,
            isAdmin: may('admin'),
            routes: [...objects.Route.values()],
            peers: cluster?.peers,
          },
        }),
    });
    return { kind: 'planned', proposal, response: await send(proposal, { dryRun: true }) };
  });
}

export function deploy({ proposal, response: planned }: Planned): void {
  const { name, repository } = proposal;
  const { form, isDeployed } = attempt.value;
  void run({ kind: 'applying' }, async () => {
    const current = await send(proposal, { dryRun: true });
    if (effectOf(current) !== effectOf(planned)) return { kind: 'replanned', proposal, response: current };
    const response = await send(proposal, { dryRun: false });
    if (attempt.value.form === form) update({ form: { ...form, name }, isDeployed: true });
    if (repository !== undefined) {
      await client.repository(name).follow(repository);
      if (isDeployed) await client.repository(name).retry(); // it may have recorded the last attempt as failed
    }
    return { kind: 'applied', proposal, response };
  });
}
