import { expect, test } from 'vitest';
import { levelOf } from '../../src/protocol/agent/log-level.ts';

test.each([
  ['{"level":30,"time":1,"msg":"pino"}', 'info'],
  ['{"name":"bunyan","level":50,"v":0}', 'error'],
  ['{"message":"winston","level":"warn"}', 'warn'],
  ['{"severity":"CRITICAL","message":"Google Cloud"}', 'fatal'],
  ['{"request":{"level":"error"},"level":"verbose"}', 'debug'],
  ['{"level":35}', 'info'],
  ['{"level":50,"msg":"so long that it was cut [...] (too long, cut)', 'error'],
  ['{"level":"constructor"}', undefined],
  ['{"level":3}', undefined],
  ['[1]', undefined],
  ['level=error of a plain line', undefined],
])('%s is of level %s', (line, level) => {
  expect(levelOf(line)).toBe(level);
});
