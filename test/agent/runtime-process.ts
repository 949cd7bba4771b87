// Starts one workload from a process of its own, so that a test can kill what started it. Its arguments are the directory
// of an agent and the assignment as JSON. It writes the result of the start as a line of JSON, and stays.

import { createRuntimes } from '../../agent/runtimes/runtimes.ts';
import type { Assigned } from '../../src/protocol/agent/agent.ts';
import { runtimeOptions } from './runtime-options.ts';

const [directory = '', json = ''] = process.argv.slice(2);
const assigned = JSON.parse(json) as Assigned;
const runtime = createRuntimes(runtimeOptions(directory))[assigned.workload.runtime];
runtime.prepare(assigned);
const started = await runtime.start({ assigned, ports: {}, onExit: () => {} });
process.stdout.write(`${JSON.stringify(started)}\n`);
setInterval(() => {}, 1_000);
