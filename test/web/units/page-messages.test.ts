// No text of a page sends its user to a terminal for something that the dashboard does.

import { readdirSync } from 'node:fs';
import { basename } from 'node:path';
import { expect, test } from 'vitest';
import { problemsIn } from '../../../src/views/explain/problems.ts';
import { kindNames, kindView } from '../../../src/views/kinds/list.ts';
import { World } from '../../../src/views/model/world.ts';
import { messageParts } from '../../../src/views/page-text.ts';
import { VolumeNames, volumeNamesIn } from '../../../src/views/volumes/volume-names.ts';
import { Driver } from '../../tui/driver.ts';
import { readRecording } from '../recorded/recording.ts';

/** The dashboard has no way to do these. */
const terminalOnly =
  /^orion (agent start|cluster (backup|invite|lock|takeover)|doctor|eject|federation|image push|release upload|start FILE --protect|unbind|upgrade)\b/;
const terminalWords =
  /`|orion\.yaml|\bspec\.[a-z]|:raft|backuptarget|\borion (apply|get|describe|target|volume)/;

function faultsIn(texts: readonly string[], names = new VolumeNames([])): readonly string[] {
  return texts.flatMap((text) =>
    messageParts(text, names).filter((part, at) =>
      at % 2 === 1 && part.startsWith('orion ') ? !terminalOnly.test(part) : terminalWords.test(part),
    ),
  );
}

test('the text of an empty list needs no terminal', () => {
  expect(faultsIn(kindNames.map((kind) => kindView(kind).empty))).toEqual([]);
});

test('the terminal UI names the command that fills an empty list', () => {
  const driver = Driver.live();
  driver.type(':backuptargets');
  expect(driver.text()).toContain('orion target add NAME REPOSITORY');
});

/** The strings of `value` that are sentences. */
function sentencesIn(value: unknown): readonly string[] {
  if (typeof value === 'string') return value.includes(' ') ? [value] : [];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(sentencesIn) : [];
}

const recordings = readdirSync(new URL('../recorded/clusters/', import.meta.url));

test.each(recordings.map((file) => basename(file, '.json')))(
  'the messages of the cluster %s need no terminal',
  (name) => {
    const { stats, objects, apps, losses } = readRecording(name);
    const world = new World();
    world.reset(objects, 1);
    world.measure({ ...stats, ageMs: 0 });
    const problems = problemsIn({ world, wallMs: stats.at, isInsecure: false }).map((one) => [
      one.summary,
      one.detail,
      one.steps.map(({ command }) => `\`${command}\``),
    ]);
    const reports = objects.map((one) => (one.kind === 'Event' ? one.spec.message : one.status));
    const texts = sentencesIn([problems, reports, apps.map(({ status }) => status), losses]);
    expect(texts).not.toEqual([]);
    expect(faultsIn(texts, volumeNamesIn(world))).toEqual([]);
  },
);
