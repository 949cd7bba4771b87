import { expect, test } from 'vitest';
import { fieldIssueText, messageParts } from '../../../src/views/page-text.ts';
import { VolumeNames } from '../../../src/views/volumes/volume-names.ts';

test.each([
  ['backuptarget/nas fails', ['backup target nas fails']],
  ['see `orion describe backuptarget/nas`.', ['see ', 'orion describe backuptarget/nas', '.']],
  ['one ` stays', ['one ` stays']],
  ['/srv/backuptarget/nas is full', ['/srv/backuptarget/nas is full']],
])('a page shows "%s" as prose and code', (text, parts) => {
  expect(messageParts(text, new VolumeNames([]))).toEqual(parts);
});

test.each([
  ['spec.services[0].image', 'Image: no'],
  ['[1].spec.jobs[0].schedule[2]', 'Schedule: no'],
  ['spec.channels[0].email.port', 'Port: no'],
  ['spec.services[0].env.db.url', 'db.url: no'],
  ['spec.services[0]', 'no'],
  ['metadata.name', 'Name: no'],
  ['requestsPerMinute', 'Requests per minute: no'],
  ['services.web.ports[0]', 'services.web.ports[0]: no'],
  ['Repository URL', 'Repository URL: no'],
])('an issue at %s names the field of a form', (path, text) => {
  expect(fieldIssueText({ path, message: 'no' })).toBe(text);
});
