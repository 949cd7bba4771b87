// Connects the assistant to the leader's state and agents.

import { unreachable } from '../../lib/assert.ts';
import { OrionError } from '../../lib/errors.ts';
import { type AiOptions, aiOptionsOf, aiSetting, contextTokensDefault } from '../../model/ai-options.ts';
import type { Role } from '../../model/security/roles.ts';
import { redactedView } from '../../server/api/resources/redacted-view.ts';
import type { Viewer } from '../../server/api/resources/visible.ts';
import type { FeatureHost } from '../../server/feature.ts';
import { volumeFeedOf } from '../volumes/feed.ts';
import { chat } from './chat.ts';
import { assistantLimits } from './limits.ts';
import { logSections } from './logs.ts';
import { promptFor } from './prompt.ts';
import type { ChatBody, ChatMessage, FactsBody, PromptRequest } from './schema.ts';
import { render, type Section } from './sections.ts';
import {
  eventSection,
  isAbout,
  listSection,
  objectSection,
  type Sources,
  statusSections,
  whySection,
  workloadName,
  workloadNamed,
} from './status.ts';

export interface Assistant {
  facts(body: FactsBody, viewer: Viewer): Promise<string>;
  prompt(request: PromptRequest, viewer: Viewer): Promise<ChatMessage[]>;
  /** Throws at once if the model is unknown or out of reach. Abort `signal` after the iteration. */
  chat(body: ChatBody, signal: AbortSignal): AsyncIterable<string>;
}

export function createAssistant(host: FeatureHost): Assistant {
  const { peer, agents, clock } = host;
  const { view } = peer;
  const options = (): AiOptions | undefined => aiOptionsOf(view.settings.get(aiSetting));
  // The text is for a model, which sees no more of the state than `readonly`. The caller's role only decides on logs.
  const sources = (viewer: Viewer): Sources => ({
    view: redactedView(view, { ...viewer, role: 'readonly' }),
    states: volumeFeedOf(host).states,
    cluster: peer.cluster(),
    agents,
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

/** Renders the result of a reading tool of `orion mcp`. Throws NOT_FOUND. */
export async function factsFor(sources: Sources, body: FactsBody, role: Role): Promise<string> {
  return render(await sectionsFor(sources, body, role), assistantLimits.factTokensMax).trimEnd() || 'None.';
}

async function sectionsFor(
  sources: Sources,
  { topic, kind = 'Service', name = '', lines }: FactsBody,
  role: Role,
): Promise<readonly Section[]> {
  switch (topic) {
    case 'status':
      return statusSections(sources);
    case 'get':
      return [name === '' ? listSection(sources, kind) : objectSection(sources, kind, name)];
    case 'events':
      return [eventSection(sources, (event) => name === '' || isAbout(event, name))];
    case 'why':
    case 'logs': {
      const workload = workloadNamed(sources.view, name);
      const logs = await logSections(sources, workloadName(workload), role, lines);
      return topic === 'why' ? [whySection(sources, workload), ...logs] : logs;
    }
    default:
      return unreachable(topic);
  }
}
