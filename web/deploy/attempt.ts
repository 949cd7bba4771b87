// The steps from the deploy form to the cluster. Only `deploy` writes, so an abandoned plan leaves nothing behind.

import { useLayoutEffect, useMemo } from 'preact/hooks';
import { type AppForm, emptyForm } from '../../src/importing/form/fields.ts';
import { formOfSetting } from '../../src/importing/form/kept-form.ts';
import { sortedJson } from '../../src/lib/sorted-json.ts';
import { pastedFormName } from '../../src/model/pasted-form.ts';
import { type Deployment, deploymentOf } from '../../src/views/apps/deployment.ts';
import { type Drafts, useDrafts } from '../drafts.ts';
import { effectOf } from '../editor/review.ts';
import { store } from '../live/store.ts';
import { client, state } from '../session/session.ts';
import { Signal } from '../signal.ts';
import { problemsOf } from '../ui/form.tsx';
import { asItRuns, type Edit, propose, review, type Review, send } from './planning.ts';

export interface Planned extends Review {
  /** Replanned: the cluster changed after the plan that the user saw. */
  readonly kind: 'planned' | 'replanned' | 'applied';
}

export type Step =
  | { readonly kind: 'edited' | 'planning' | 'applying' }
  | { readonly kind: 'failed'; readonly problems: readonly string[] }
  | Planned;

interface State extends Edit {
  readonly step: Step;
}

const stateOf = (deployed?: AppForm, form = deployed ?? emptyForm): State => ({
  form,
  step: { kind: 'edited' },
  deployed,
});

export class Attempt extends Signal<State> {
  /** `name`: that of its draft. */
  constructor(drafts: Drafts, name: string) {
    const draft = drafts.get(name) as Edit | undefined;
    super(stateOf(draft?.deployed, draft && { ...emptyForm, ...draft.form }));
    this.subscribe(({ form, deployed }) => drafts.set(name, this.isEdited ? { form, deployed } : undefined));
  }

  get isEdited(): boolean {
    const { form, deployed = emptyForm } = this.value;
    return sortedJson(form) !== sortedJson(deployed);
  }

  /** Undefined unless its last step has deployed the form. */
  get deployment(): Deployment | undefined {
    const { step } = this.value;
    return step.kind === 'applied' ? deploymentOf(store.world, step.proposal.name, step.response) : undefined;
  }

  startOver(deployed?: AppForm): void {
    this.set(stateOf(deployed));
  }

  edit(change: Partial<AppForm>): void {
    this.#update({ form: { ...this.value.form, ...change }, step: { kind: 'edited' } });
  }

  /** Returns to the form that was deployed. After a revert, that is an edit of what runs. */
  async revise(): Promise<void> {
    const { form, deployed } = this.value;
    const isGone = deployed === undefined || this.deployment?.phase === 'deleted';
    this.set(stateOf(isGone ? undefined : await asItRuns(deployed), form));
  }

  plan(): void {
    const edit = this.value;
    void this.#run({ kind: 'planning' }, async () => ({
      kind: 'planned',
      ...(await review(edit, await propose(edit))),
    }));
  }

  deploy(planned: Planned): void {
    const { name, repository, values } = planned.proposal;
    const edit = this.value;
    const { form, deployed } = edit;
    void this.#run({ kind: 'applying' }, async () => {
      const current = await review(edit, planned);
      if (effectOf(current.response) !== effectOf(planned.response)) return { ...current, kind: 'replanned' };
      const response = await send(edit, planned, { dryRun: false });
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

const attempts = new Map<string, Attempt>();

state.subscribe(({ kind }) => kind !== 'in' && attempts.clear()); // The next user of this tab must not find them.

/**
 * Undefined while the drafts are being read. An attempt outlasts a visit to the logs. Once it is deployed, it does so only while its app
 * is in one of the phases `lasting`.
 */
export function useAttempt(name: string, lasting: readonly Deployment['phase'][]): Attempt | undefined {
  const drafts = useDrafts();
  const dropIfOver = (): void => {
    const phase = attempts.get(name)?.deployment?.phase;
    if (phase !== undefined && !lasting.includes(phase)) attempts.delete(name);
  };
  useLayoutEffect(() => dropIfOver, [name]);
  return useMemo(() => {
    if (drafts === undefined) return undefined;
    dropIfOver();
    const attempt = attempts.get(name) ?? new Attempt(drafts, name);
    attempts.set(name, attempt);
    return attempt;
  }, [drafts, name]);
}
