// Manifests with jobs, for tests.

import type { CommandBody } from '../../src/model/command.ts';
import { parseManifests } from '../../src/model/manifest/manifest.ts';

/** Fields by the name of the job; without others, it runs `true`. */
export type Jobs = Readonly<Record<string, object>>;

export const jobsText = (jobs: Jobs, owner = 'jobs'): string =>
  JSON.stringify({
    apiVersion: 'orion/v1',
    kind: 'Config',
    metadata: { name: owner },
    spec: {
      jobs: Object.keys(jobs).map((name) => Object.assign({ name, path: '/', command: 'true' }, jobs[name])),
    },
  });

export const applyingJobs = (jobs: Jobs, { owner = 'jobs', prune = false } = {}): CommandBody => ({
  kind: 'manifest.apply',
  manifests: parseManifests(jobsText(jobs, owner), 'json'),
  prune,
});
