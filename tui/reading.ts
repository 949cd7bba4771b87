// Performs the reads that the model asks for (model/reads.ts). Nothing here rejects: a failure is part of the result.

import type { OrionClient } from '../src/client/client.ts';
import { unreachable } from '../src/lib/assert.ts';
import { readAppHistory } from '../src/views/apps/history.ts';
import { dataOfApp } from '../src/views/apps/restore.ts';
import { readSurvival } from '../src/views/apps/survival.ts';
import { fetched } from '../src/views/live/failure-text.ts';
import { ask, line } from '../src/views/model/questions.ts';
import { valueOf } from '../src/views/model/response.ts';
import type { Read, ReadResult } from './model/reads.ts';

export async function performRead(read: Read, client: OrionClient, signal: AbortSignal): Promise<ReadResult> {
  switch (read.what) {
    case 'role':
      return { kind: 'role', role: valueOf(await fetched(client.whoami()))?.role };
    case 'apps':
      return { kind: 'apps', response: await fetched(readSurvival(client), 'terminal') };
    case 'revisions': {
      const past = readAppHistory(client, read.app.app).then((revisions) => ({ revisions }));
      return { kind: 'past', into: read.into, response: await fetched(past, 'terminal') };
    }
    case 'timeline': {
      const past = dataOfApp(read.app)
        .readTimeline(client)
        .then((timeline) => ({ timeline }));
      return { kind: 'past', into: read.into, response: await fetched(past, 'terminal') };
    }
    case 'next': {
      const { question, next } = read;
      const response = await fetched(next(client, signal), 'terminal');
      const outcome =
        'value' in response ? response.value : ask(question.title, [line(response.error, 'bad')], []);
      return { kind: 'prepared', question, outcome };
    }
    default:
      return unreachable(read);
  }
}
