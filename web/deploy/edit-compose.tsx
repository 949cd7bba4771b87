// Edits the Compose file that was pasted for an app, with its variables and its host name. The form starts as what runs.

import type { VNode } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import type { AppForm } from '../../src/importing/form/fields.ts';
import { formOfSetting } from '../../src/importing/form/kept-form.ts';
import { differencesIn } from '../../src/importing/form/revision.ts';
import type { Setting } from '../../src/model/objects.ts';
import { valueOf } from '../../src/views/model/response.ts';
import { useOnce } from '../live/once.ts';
import { store } from '../live/store.ts';
import { useSignal } from '../signal.ts';
import { Loading } from '../ui/lazy.tsx';
import { withCode } from '../ui/text.tsx';
import { AttemptForm } from './attempt-form.tsx';
import { type Attempt, useAttempt } from './attempt.ts';
import { pastedSetting } from './pasted.ts';
import { asItRuns, driftOf, partsOf } from './planning.ts';
import { Progress } from './progress.tsx';

interface Running {
  readonly form: AppForm;
  /** The changes of the app that the form cannot show. */
  readonly differences: readonly string[];
}

export function EditCompose({ app }: { readonly app: string }): VNode {
  useSignal(store.frame);
  const setting = pastedSetting(store.world, app);
  const kept = setting && formOfSetting(app, setting.spec.data);
  if (setting === undefined || kept === undefined)
    return <p class="dim">{app} has no pasted Compose file that you can edit.</p>;
  return <KeptFile key={setting.metadata.uid} setting={setting} kept={kept} />;
}

function KeptFile({ setting, kept }: { readonly setting: Setting; readonly kept: AppForm }): VNode {
  const attempt = useAttempt(`compose ${setting.metadata.uid}`, ['failed']);
  const { services, routes } = partsOf(kept.name);
  const versions = [
    ...[setting, ...routes].map(({ metadata }) => metadata.resourceVersion),
    ...services.map(({ metadata, status }) => [metadata.uid, metadata.generation, status.revision]),
  ];
  const running = valueOf(useOnce(() => runningOf(kept), versions.join()));
  return attempt && running ? <Editing attempt={attempt} running={running} /> : <Loading />;
}

async function runningOf(kept: AppForm): Promise<Running> {
  const form = await asItRuns(kept);
  const drift = await driftOf(form);
  return { form, differences: drift === undefined ? [] : differencesIn(drift) };
}

function Editing({ attempt, running }: { readonly attempt: Attempt; readonly running: Running }): VNode {
  const { step, deployed } = useSignal(attempt);
  const startOver = (): void => attempt.startOver(running.form);
  // An edit in progress stays. Its plan names what it would overwrite.
  useLayoutEffect(() => {
    if (!attempt.isEdited && attempt.value.step.kind === 'edited') startOver();
  }, [running]);
  if (deployed === undefined) return <Loading />;
  if (step.kind === 'applied')
    return (
      <Progress attempt={attempt} applied={step}>
        <button onClick={startOver}>Show what runs</button>
      </Progress>
    );
  return (
    <>
      {attempt.isEdited && step.kind === 'edited' && deployed.compose !== running.form.compose && (
        <p class="notice warn">The app has changed since this edit began. Start over to see what runs.</p>
      )}
      {running.differences.map((text) => (
        <p class="notice warn">{withCode(text)}</p>
      ))}
      <AttemptForm attempt={attempt} startOver={startOver}>
        Nothing changes until you deploy the plan. Each <code>{'${secrets.NAME}'}</code> keeps its value
        unless you type another in its place. The routes and jobs that you have added to the app stay.
      </AttemptForm>
    </>
  );
}
