// Connects the assistant to the leader's state and agents.

import { OrionError } from '../../lib/errors.ts';
import { type AiOptions, aiOptionsOf, aiSetting, contextTokensDefault } from '../../model/ai-options.ts';
import { redactedView } from '../../server/api/resources/redacted-view.ts';
import type { Viewer } from '../../server/api/resources/visible.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { chat } from './chat.ts';
import { factsFor } from './facts.ts';
import { promptFor } from './prompt.ts';
import type { ChatBody, ChatMessage, FactsBody, PromptRequest } from './schema.ts';
import type { Sources } from './status.ts';

export interface Assistant {
  facts(body: FactsBody, viewer: Viewer): Promise<string>;
  prompt(request: PromptRequest, viewer: Viewer): Promise<ChatMessage[]>;
  /** Throws at once if the model is unknown or out of reach. Abort `signal` after the iteration. */
  chat(body: ChatBody, signal: AbortSignal): AsyncIterable<string>;
}

export function createAssistant(host: FeatureHost): Assistant {
  const { peer, dispatcher, clock } = host;
  const { view } = peer;
  // Below level 3, a developer can write the setting.
  const options = (): AiOptions | undefined =>
    view.level < 3 ? undefined : aiOptionsOf(view.settings.get(aiSetting));
  // The text is for a model, which sees no more of the state than `readonly`. The caller's role only decides on logs.
  const sources = (viewer: Viewer): Sources => ({
    view: redactedView(view, { ...viewer, role: 'readonly' }),
    states: dispatcher.volumes.states,
    cluster: peer.cluster(),
    maskedLogs: dispatcher.maskedLogs,
    nowMs: clock.wallMs(),
  });
  return {
    facts: (body, viewer) => factsFor(sources(viewer), body, viewer.role),
    prompt: (body, viewer) =>
      promptFor(sources(viewer), body, {
        role: viewer.role,
        contextTokens: options()?.contextTokens ?? contextTokensDefault,
      }),
    chat({ model, messages }, signal) {
      const target = model === undefined ? options() : { model };
      if (target !== undefined) return chat(host, target, messages, signal);
      const command = `orion setting set ${aiSetting} 'model: NAME'`;
      throw new OrionError('CONFLICT', `The assistant has no model: choose one with \`${command}\`.`);
    },
  };
}
