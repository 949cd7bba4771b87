// Edits the Compose file that was pasted for an app, with its variables and its host name.

import type { VNode } from 'preact';
import { useLayoutEffect, useMemo } from 'preact/hooks';
import { formOfSetting } from '../../src/importing/form/kept-form.ts';
import { store } from '../live/store.ts';
import { useSignal } from '../signal.ts';
import { AttemptForm } from './attempt-form.tsx';
import { Attempt } from './attempt.ts';
import { pastedSetting } from './pasted.ts';
import { Progress } from './progress.tsx';

const attempt = new Attempt();

export function EditCompose({ app }: { readonly app: string }): VNode {
  useSignal(store.frame);
  const { step, deployed } = useSignal(attempt);
  const data = pastedSetting(store.world, app)?.spec.data;
  const kept = useMemo(() => (data === undefined ? undefined : formOfSetting(app, data)), [app, data]);
  // An edit in progress stays. Its plan names what it would overwrite.
  useLayoutEffect(() => {
    const now = attempt.value;
    const isUntouched = now.form === now.deployed && now.step.kind === 'edited';
    if (now.deployed?.name !== app || isUntouched) attempt.startOver(kept);
  }, [app, kept]);
  if (deployed?.name !== app) return <p class="dim">{app} has no pasted Compose file that you can edit.</p>;
  if (step.kind === 'applied') return <Progress attempt={attempt} applied={step} />;
  return (
    <AttemptForm attempt={attempt} startOver={() => attempt.startOver(kept)}>
      Nothing changes until you deploy the plan. Each <code>{'${secrets.NAME}'}</code> keeps its value unless
      you type another in its place. An updated image stays until you name another one.
    </AttemptForm>
  );
}
