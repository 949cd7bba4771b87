// The assistant: facts and prompts for models, chat through the API, and explanations of alerts. It is loaded on first use.
//
// From a replica with secrets, explanations and the role `readonly` get only the last masked report, such as the lines
// before a crash, and nothing from a run with an input. For a job with `after`, this applies to every role. An alert gets
// the event `NotExplained` if the model fails, or takes more than 10 minutes.

import type { Feature } from '../../server/feature.ts';
import type { Assistant } from './assistant.ts';
import { Explainer } from './explainer.ts';
import { assistantRoutes, assistantSpec } from './routes.ts';

export const assistantFeature = {
  spec: assistantSpec,
  start: (host) => {
    const { peer, propose, onEvent, clock } = host;
    const assistant = async (): Promise<Assistant> => (await import('./assistant.ts')).createAssistant(host);
    const explainer = new Explainer({
      view: peer.view,
      assistant,
      propose,
      onEvent,
      clock,
    });
    return { controllers: [explainer], routes: assistantRoutes(assistant, clock) };
  },
} satisfies Feature;
