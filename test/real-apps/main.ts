// Runs real programs on installed machines with Docker: WordPress, Gitea, MongoDB, Redis and Transmission.
//   node dist/test/real-apps/main.js [compose | journey | adoption]... [--keep]
// Needs root, and `.ci/install compose docker podman postgres real-apps redis registry restic traefik`. The first run builds the images.
// `--keep` leaves the machines on, for test/machines/machines.sh.
// Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import { computer, machines } from '../machines/fleet.ts';
import { isContained, runContained, stopServers } from '../machines/machine.ts';
import { finish, playSteps, writeJournals } from '../machines/steps.ts';
import { adoption } from './adoption.ts';
import { composeOnly } from './compose-only.ts';
import { journey } from './journey.ts';
import { labSteps, writeContainerLogs } from './lab.ts';

const { values, positionals } = parseArgs({ options: { keep: { type: 'boolean' } }, allowPositionals: true });

const explainComputer = (): Promise<void> => writeContainerLogs([computer]);
const explainCluster = (): Promise<void> => writeJournals().then(() => writeContainerLogs(machines));

const scenarios = [
  { title: 'compose', steps: composeOnly(), explain: explainComputer },
  { title: 'journey', steps: journey(), explain: explainCluster },
  { title: 'adoption', steps: adoption(), explain: explainCluster },
].filter(({ title }) => positionals.length === 0 || positionals.includes(title));

if (scenarios.length < positionals.length) throw new Error('the scenarios are compose, journey and adoption');
if (values.keep !== true && !isContained) process.exit(await runContained());

if (await playSteps('lab', labSteps, explainComputer))
  for (const { title, steps, explain } of scenarios) await playSteps(title, steps, explain);
stopServers();
finish();
