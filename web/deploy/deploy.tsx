// The page that deploys a new app.

import type { VNode } from 'preact';
import { useSignal } from '../signal.ts';
import { Loading } from '../ui/lazy.tsx';
import { AttemptForm } from './attempt-form.tsx';
import { type Attempt, useAttempt } from './attempt.ts';
import { Progress } from './progress.tsx';

export function Deploy(): VNode {
  const attempt = useAttempt('deploy', ['changing', 'failed']);
  return attempt === undefined ? <Loading /> : <NewApp attempt={attempt} />;
}

function NewApp({ attempt }: { readonly attempt: Attempt }): VNode {
  const { step } = useSignal(attempt);
  if (step.kind === 'applied')
    return (
      <Progress attempt={attempt} applied={step}>
        <button onClick={() => attempt.startOver()}>Deploy another app</button>
      </Progress>
    );
  return (
    <AttemptForm attempt={attempt} startOver={() => attempt.startOver()}>
      The plan shows what will run, and where. Nothing changes until you deploy it. If you have an orion.yaml,{' '}
      <a href="/apply">apply the manifest</a> instead.
    </AttemptForm>
  );
}
