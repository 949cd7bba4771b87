// The page that deploys a new app.

import type { VNode } from 'preact';
import { useSignal } from '../signal.ts';
import { AttemptForm } from './attempt-form.tsx';
import { Attempt } from './attempt.ts';
import { Progress } from './progress.tsx';

const attempt = new Attempt();

export function Deploy(): VNode {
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
