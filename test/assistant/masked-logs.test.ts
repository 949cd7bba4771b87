// What an agent gives the assistant when it cannot mask a log. test/models/assistant.test.ts covers the usual case.

import { expect, test } from 'vitest';
import { MaskedLogs } from '../../agent/secrets/masked-logs.ts';
import { Masking } from '../../agent/secrets/masking.ts';
import type { SecretOpening } from '../../agent/secrets/opening.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { like } from '../wording.ts';

test.each([
  ['is missing', {}],
  ['cannot be opened', { password: { version: 1, data: '', key: '' } }],
])('a log is withheld if a secret of its replica %s', async (_case, secrets) => {
  const workload = { env: {}, args: [], usedSecrets: { versions: { password: 1 } } };
  const assigned = { assignmentId: 'web-0-1', service: 'web', workload, secrets } as unknown as Assigned;
  const masking = new Masking('/nowhere', { givenTo: () => [] } as unknown as SecretOpening, () => {});
  const logs = new MaskedLogs({ assigned: () => [assigned], lastLines: () => ['hunter2'], masking });
  const lines = await logs.read({ service: 'web', lines: 10 });
  expect(lines).toMatchObject([{ text: like('(withheld … secrets … `orion logs`)') }]);
  expect(JSON.stringify(lines)).not.toContain('hunter2');
});
