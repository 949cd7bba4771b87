import { expect, test } from 'vitest';
import { type ErrorCode, OrionError } from '../../src/lib/errors.ts';
import { errorMeanings } from '../../src/protocol/api/error-meanings.ts';
import { ProblemError } from '../../src/protocol/api/problem.ts';
import { failureText } from '../../src/views/live/failure-text.ts';

const problem = (code: ErrorCode, detail: string, help: string): ProblemError =>
  new ProblemError({ type: '', title: '', status: 500, code, detail, help });

test('a refusal is told in words of the screen, and never in those that the API has for programs', () => {
  for (const [code, { help }] of Object.entries(errorMeanings)) {
    const text = failureText(problem(code as ErrorCode, 'What happened', help));
    expect(text).toMatch(/^What happened/);
    expect(text).not.toContain(help);
  }
  expect(
    failureText(
      problem('NO_QUORUM', 'Two of three are missing', 'Nothing was applied. Bring them.'),
      'terminal',
    ),
  ).toBe('Two of three are missing. Nothing was applied. Check the peers with :raft.');
});

test('what a later peer says, or nobody did, is told as it is', () => {
  expect(failureText(problem('TEAPOT' as ErrorCode, 'No coffee.', 'Take tea.'))).toBe('No coffee. Take tea.');
  expect(failureText(new OrionError('UNREACHABLE', 'No peer answered'))).toBe('No peer answered');
});

test('code that both UIs share names neither a key nor a page', () => {
  expect(failureText(problem('NO_LEADER', 'No leader', ''))).toBe('No leader');
});

test('a page gives no advice about keys of the terminal', () => {
  expect(failureText(problem('NO_LEADER', 'No leader', ''), 'page')).toBe(
    'No leader. The Cluster page shows the peers.',
  );
});
