// Probes a port once, from within the network of an isolated service (../trials/check.ts). Exits with status 0 if the probe passes.

import { httpProbe, tcpProbe } from '../checks/loopback-probes.ts';
import type { PortCheck } from '../trials/check.ts';

const { port, path, headers } = JSON.parse(process.argv[2] ?? '') as PortCheck;
const probe = path === undefined ? tcpProbe(port) : httpProbe({ port, path, headers });

probe.ask(({ passed, words }) =>
  process.stdout.write(`${probe.subject} ${words}`, () => process.exit(passed ? 0 : 1)),
);
