// Faults that orion is known to have on an engine. Their tests still run there, and must fail as listed: they then end as skipped, and
// the runner prints the reason (test/checks/skips.ts). A test that passes turns red until its entry is deleted.

import type { TestContext } from 'vitest';
import { messageOf } from '../../src/lib/errors.ts';
import { type EngineName, engineName } from '../apps/engine-name.ts';

interface KnownFault {
  /** Matches the end of the test's title. */
  readonly test: RegExp;
  readonly engines: readonly EngineName[];
  /** Matches the message with which it fails. */
  readonly failure: RegExp;
  readonly reason: string;
}

const legacyBuilder = {
  engines: ['docker', 'docker-containerd'],
  reason: "orion builds most Dockerfiles with Docker's legacy builder instead of BuildKit",
} as const;

const sharedLayers = {
  engines: ['docker-containerd'],
  reason: "on containerd's image store, a build fails if the node got a layer of its base with another image",
} as const;

export const knownFaults: readonly KnownFault[] = [
  { ...legacyBuilder, test: /copies several files to "\." is built$/, failure: /more than one source/ },
  { ...legacyBuilder, test: /a WORKDIR that follows USER is built$/, failure: /Permission denied/ },
  { ...legacyBuilder, test: /an unused stage that would fail is built$/, failure: /-c false/ },
  {
    test: /a base image may be private$/,
    engines: ['docker', 'docker-containerd'],
    // The classic store never gets the credentials. containerd's does, but a build without them has no hint.
    failure: /no basic auth credentials|to contain 'container\.credentials'/,
    reason: "orion does not recognise from Docker's error that a base image needs credentials",
  },
  { ...sharedLayers, test: /layers that the engine has from another image$/, failure: /has no usable/ },
  { ...sharedLayers, test: /a Dockerfile can build on a pushed image$/, failure: /failed to copy/ },
  {
    test: /leaves its secret nowhere$/,
    engines: ['docker', 'docker-containerd'],
    failure: /blobs with the secret/,
    reason: "a secret that a step prints stays in BuildKit's history of builds",
  },
];

/** Runs the part of a test that fails where the list has a fault for it. */
export async function allowingKnownFault(
  context: TestContext,
  run: () => Promise<void> | void,
): Promise<void> {
  const fault = knownFaults.find(
    ({ test, engines }) => test.test(context.task.name) && engines.includes(engineName),
  );
  if (fault === undefined) return run();
  try {
    await run();
  } catch (error) {
    context.skip(fault.failure.test(messageOf(error)), `known fault: ${fault.reason}`);
    throw error;
  }
  throw new Error(`this passes on ${engineName}: delete its entry in test/builds/known-faults.ts`);
}
