// This build runs only from `oldestLevel` on, so a comparison with that level or a lower one is either constant, or reads stored data.

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { oldestLevel } from '../src/model/level.ts';
import { projectRoot } from './e2e/program.ts';

const old = `(?:[1-${oldestLevel}]\\b|firstLevel)`;
const level = String.raw`\b(?:\w*[lL]evel\w*|active|supported)(?:\([^()]*\))?(?: \?\? \w+\))?`;
const operator = '(?:[<>]=?|[!=]==)';
const oldChecks = new RegExp(
  [
    `${level} ${operator} ${old}`,
    `${old} ${operator} [\\w.?]*${level}`,
    `\\w+Level = [1-${oldestLevel}];`,
    `'level[1-${oldestLevel}]'`,
    // Revisions and jobs from before level 3 have none.
    String.raw`(?<!this\.|payload\.)\blevel [!=]== undefined(?! && \{ level \})`,
  ].join('|'),
);

/** They handle older data, or define the levels. */
const exempt =
  /^src\/(server\/state\/migrations\/|server\/offline\/migrate\.ts|model\/(level|capabilities)\.ts)/;

/** Their `level` may be absent for another reason. */
const unrelated = /\/(copier\/tree|cluster\/version|line-filter|state\/(contents|state))\.ts$/;

/** A row has the level at which it was made, and keeps the behaviour of that level until its next change. */
const checksOfRows: Readonly<Record<string, number>> = {
  'agent/mounts/directories.ts': 1,
  'agent/mounts/supplied.ts': 1,
  'agent/network/proxy-step.ts': 1,
  'agent/replicas/output.ts': 1,
  'agent/replicas/supervisor.ts': 1,
  'agent/runtimes/containers/container-security.ts': 1,
  'agent/runtimes/containers/containers.ts': 1,
  'agent/runtimes/containers/image-defaults.ts': 2,
  'agent/runtimes/containers/image-pins.ts': 1,
  'agent/sources/building.ts': 1,
  'agent/sources/versions.ts': 3,
  'src/cli/commands/inspect/logs.ts': 2,
  'src/features/updates/state/facts.ts': 2,
  'src/features/volumes/control/kept-transfers.ts': 1,
  'src/model/volumes/writers.ts': 1,
  'src/server/api/resources/logs.ts': 2,
  'src/server/api/resources/network-warnings.ts': 1,
  'src/server/dispatcher/network.ts': 2,
  'src/server/state/apply/image-pin.ts': 1,
  'src/server/state/apply/job.ts': 1,
  'src/server/state/apply/networks.ts': 1,
  'src/server/state/apply/pipeline.ts': 2,
  'src/server/state/apply/revision.ts': 3,
  'src/server/state/last-good.ts': 1,
  'src/views/explain/why.ts': 1,
  'src/views/model/log-session.ts': 2,
};

/** A leader of 0.5.0 accepts older agents, and apply must then decide as it does. These go with level 5. */
const checksOfAgents: Readonly<Record<string, number>> = {
  'src/features/places/apply-disks.ts': 1,
  'src/features/volumes/apply-integrity.ts': 1,
  'src/features/volumes/apply-operations.ts': 1,
  'src/features/volumes/apply-tasks.ts': 1,
  'src/features/volumes/state/deletion.ts': 1,
  'src/model/scheduling/fit.ts': 2,
  'src/model/scheduling/isolation.ts': 1,
  'src/model/scheduling/older-agents.ts': 21,
  'src/model/volumes/mirrors.ts': 1,
  'src/model/volumes/operations.ts': 1,
  'src/model/volumes/places.ts': 1,
  'src/server/state/apply/failed-start.ts': 1,
  'src/server/state/apply/image-volumes.ts': 1,
  'src/server/state/apply/moved-tags.ts': 1,
  'src/server/state/apply/node.ts': 2,
  'src/server/state/apply/rollout-keep.ts': 1,
  'src/server/state/trials.ts': 1,
};

test('only the listed files name an old level, and the lists may only shrink', () => {
  const sources = ['src', 'raft', 'agent', 'tui', 'web', 'vscode'];
  const files = execFileSync('find', [...sources, '-name', '*.ts', '-o', '-name', '*.tsx'], {
    cwd: projectRoot,
    encoding: 'utf8',
  })
    .split('\n')
    .filter((file) => file !== '' && !exempt.test(file) && !unrelated.test(file));
  const counts = files.flatMap((file) => {
    const lines = readFileSync(join(projectRoot, file), 'utf8').split('\n');
    const { length } = lines.filter((line) => oldChecks.test(line));
    return length === 0 ? [] : [[file, length] as const];
  });
  const listed = { ...checksOfRows };
  for (const [file, count] of Object.entries(checksOfAgents)) listed[file] = (listed[file] ?? 0) + count;
  expect(Object.fromEntries(counts)).toEqual(listed);
});

test.each([
  'if (overlay.level < 4) return;',
  'return (view.level?.active ?? 1) >= 3;',
  'const is = 5 <= state.level;',
  'const briefLevel = 2;',
  "agentSupports(node, 'level4')",
])('it finds %s', (line) => expect(line).toMatch(oldChecks));
