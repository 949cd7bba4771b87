// Fuzzes the API of a real cluster, the ports of a secure cluster, and the parsers of credentials.
//   npm run test:fuzz -- [--runs N] [--seed SEED]
// Counts one test for each of the three, and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import { freshSeed } from '../seed.ts';
import { fuzzFirstBytes } from './first-bytes.ts';
import { runFuzz } from './run.ts';
import { fuzzSecurity } from './security.ts';

const { values } = parseArgs({
  options: { runs: { type: 'string', default: '2000' }, seed: { type: 'string' } },
});
const seed = Number(values.seed ?? freshSeed);
const write = (line: string): boolean => process.stdout.write(`${line}\n`);

write(`seed ${seed}`);
const runs = Number(values.runs);
const parsers = await fuzzSecurity({ runs: runs * 50, seed });
const ports = await fuzzFirstBytes({ runs: runs * 2, seed });
const api = await runFuzz({ runs, seed });
const requests = api.requests + parsers.inputs + ports.connections;
const failures = [...parsers.failures, ...ports.failures, ...api.failures];
for (const failure of failures) write(`failed: ${failure}`);
write(JSON.stringify(api.byStatus));
write(`${requests} inputs`);
const reports = [parsers, ports, api];
const failed = reports.filter((report) => report.failures.length > 0).length;
write(`${reports.length - failed} passed, ${failed} failed`);
process.exit(failures.length === 0 ? 0 : 1);
