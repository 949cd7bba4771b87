// Describes a peer's refusal of an agent's request: the problem details if there are any, otherwise the HTTP status.

import type { StreamResponse } from '../../src/lib/http.ts';
import { problemSchema } from '../../src/protocol/api/problem-schema.ts';
import { agentLimits } from '../limits.ts';

/** Reads the response body up to a limit. Never rejects. */
export async function describeRefusal({ status: code, body }: StreamResponse): Promise<string> {
  const status = `responded with status ${code}`;
  try {
    const decoder = new TextDecoder();
    let text = '';
    for await (const chunk of body) {
      text += decoder.decode(chunk, { stream: true });
      if (text.length > agentLimits.agentReportChars) return status;
    }
    const { detail, help } = problemSchema.parse(JSON.parse(text));
    return `${status}: ${detail} ${help}`;
  } catch {
    return status; // Not an orion problem document: a proxy or another program responded.
  }
}
