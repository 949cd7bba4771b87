// Runs real programs on installed machines with Docker: WordPress, Gitea, MongoDB, Redis, Transmission and the servers of a house.
//   node dist/test/real-apps/main.js [compose | journey | house | getting-started]... [--keep]
// Needs root, and `.ci/install compose docker podman postgres real-apps redis registry restic restic-current traefik`. The first run builds the images.
// `--keep` leaves the machines on, for test/machines/machines.sh.
// Ends with a line "N passed, N failed", and exits with status 1 after a failure.

import { parseArgs } from 'node:util';
import { computer, machines } from '../machines/fleet.ts';
import { isContained, runContained, stopServers } from '../machines/machine.ts';
import { finish, playSteps, writeJournals } from '../machines/steps.ts';
import { apps } from './apps.ts';
import { composeOnly } from './compose-only.ts';
import { gettingStarted } from './getting-started/steps.ts';
import { gitea } from './gitea/app.ts';
import { apps as householdApps } from './household/stacks.ts';
import { household } from './household/steps.ts';
import { journey } from './journey.ts';
import { labSteps, writeContainerLogs } from './lab.ts';

const { values, positionals } = parseArgs({ options: { keep: { type: 'boolean' } }, allowPositionals: true });

const explainComputer = (): Promise<void> => writeContainerLogs([computer]);
const explainCluster = (): Promise<void> => writeJournals().then(() => writeContainerLogs(machines));

const scenarios = [
  { title: 'compose', steps: composeOnly(), apps, explain: explainComputer },
  { title: 'journey', steps: journey(), apps, explain: explainCluster },
  { title: 'house', steps: household(), apps: householdApps, explain: explainCluster },
  { title: 'getting-started', steps: gettingStarted(), apps: [gitea], explain: explainCluster },
].filter(({ title }) => positionals.length === 0 || positionals.includes(title));

if (scenarios.length < positionals.length)
  throw new Error('the scenarios are compose, journey, house and getting-started');
if (values.keep !== true && !isContained) process.exit(await runContained());

const needed = [...new Set(scenarios.flatMap((scenario) => scenario.apps))];
if (await playSteps('lab', labSteps(needed), explainComputer))
  for (const { title, steps, explain } of scenarios) await playSteps(title, steps, explain);
stopServers();
finish();
