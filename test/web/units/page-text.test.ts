import { expect, test } from 'vitest';
import { fieldIssueText, messageParts } from '../../../src/views/page-text.ts';
import { VolumeNames } from '../../../src/views/volumes/volume-names.ts';

test.each([
  ['backuptarget/nas fails', ['backup target nas fails']],
  ['see `orion eject backuptarget/nas`.', ['see ', 'orion eject backuptarget/nas', '.']],
  ['one ` stays', ['one ` stays']],
  ['/srv/backuptarget/nas is full', ['/srv/backuptarget/nas is full']],
])('a page shows "%s" as prose and code', (text, parts) => {
  expect(messageParts(text, new VolumeNames([]))).toEqual(parts);
});

test.each([
  ['see `orion describe backuptarget nas`', 'see the page of backup target nas'],
  ['Run `orion why web` for details.', 'See the page of web for details.'],
  ['it is off: run `orion start app/shop`', 'it is off: use “Start” on the page of app/shop'],
  ['It failed. `orion volume history db` lists them', 'It failed. The timeline of volume db lists them'],
  ['`orion volume failover app/shop`', '“Fail over” on the page of app/shop'],
  ['`orion volume move db NODE`', '“Move” on the page of volume db'],
  ['`orion volume move db node-2`', '“Move” to node-2 on the page of volume db'],
  ['`orion node uncordon`', '“Uncordon” on the page of the node'],
  ['`orion update app/shop --to v2`', '“Update” to v2 on the page of app/shop'],
  ['`orion secret set key -f FILE`', '“New secret” under Settings'],
  [
    '`orion rollout undo web --to-revision 3 --keep-data`',
    '“Undo” to revision 3 without the data on the page of web',
  ],
])('a page names its own way to do "%s"', (text, shown) => {
  expect(messageParts(text, new VolumeNames([]))).toEqual([shown]);
});

test.each([
  'orion volume failover db --empty',
  'orion restart web --pull',
  'orion start compose.yaml',
  'orion start',
  'orion unbind web',
])('a page keeps `%s`, which it cannot do', (command) => {
  expect(messageParts(`run \`${command}\``, new VolumeNames([]))).toEqual(['run ', command, '']);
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
