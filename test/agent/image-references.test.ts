// What engines are asked for in place of a user's image. test/agent/containers/images.test.ts has a real one.

import { expect, test } from 'vitest';
import { idOf, pinOf } from '../../agent/runtimes/containers/image-pins.ts';
import { isPullable, referencesOf } from '../../src/platform/engine/image-references.ts';
import { assigned, script } from './rig.ts';

const hex = 'a'.repeat(64);
const digest = `sha256:${hex}`;

test.each([
  ['tool', 'localhost/tool:latest', 'docker.io/library/tool:latest'],
  ['team/tool:1', 'localhost/team/tool:1', 'docker.io/team/tool:1'],
  ['cafe12', 'localhost/cafe12:latest', 'docker.io/library/cafe12:latest'],
  ['sha256:cafe', 'localhost/sha256:cafe', 'docker.io/library/sha256:cafe'],
])('the short name %s is a local build on Podman, or else of Docker Hub', (image, local, hub) => {
  expect([referencesOf(image, true), referencesOf(image, false)]).toEqual([[local, hub], [hub]]);
});

test.each([
  ['docker.io/tool', 'docker.io/library/tool:latest', true],
  ['index.docker.io/team/tool:1', 'docker.io/team/tool:1', true],
  [`tool:1@${digest}`, `docker.io/library/tool@${digest}`, true],
  ['localhost:5000/tool', 'localhost:5000/tool:latest', true],
  ['[::1]:5000/tool:1', '[::1]:5000/tool:1', true],
  ['localhost/tool', 'localhost/tool:latest', false],
  [`orion.invalid/stored-image:${hex}`, `orion.invalid/stored-image:${hex}`, false],
  [digest, digest, false],
  [hex, hex, false],
])('%s is only %s', (image, exact, mayPull) => {
  expect([referencesOf(image, true), isPullable(exact)]).toEqual([[exact], mayPull]);
});

test.each([
  '',
  'docker-archive:/srv/a.tar',
  'oci-archive:1/a',
  'docker://localhost/a',
  'containers-storage:1/a',
  'a/../b',
  'a?b',
])('%j reaches no engine', (image) => {
  expect(referencesOf(image, true)).toEqual([]);
});

test('a pin has only the digests of its own repository, also one of an earlier release', () => {
  const own = [`tool@${digest}`, `docker.io/library/tool@${digest}`];
  const digests = [`other.example/team/tool@${digest}`, `localhost/tool@${digest}`, ...own];
  const replica = { ...assigned('a', script('', { image: 'tool:1' })), pin: { id: digest, digests } };
  expect(idOf({ Id: digest, RepoDigests: digests }, 'tool:1').digests).toEqual(own);
  expect(pinOf(replica, undefined)?.digests).toEqual(own);
});
