import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import { like } from '../wording.ts';
import { Lab } from './lab.ts';
import { responseTo, asked, service } from './written.ts';

test('a changed published port makes no revision', () => {
  const lab = new Lab();
  const publish = (ports: string): CommandBody => asked('shop', `{ services: [${service('web', ports)}] }`);
  lab.run(publish('[{ name: http }]'));
  expect(responseTo(lab, publish('[{ name: http, publish: 3000 }]'))).toEqual([
    ['Service', 'web', 'updated'],
  ]);
  expect(lab.service('web')).toMatchObject({
    spec: { ports: [{ name: 'http' }], publish: { http: { port: 3000 } } },
    status: { revision: 1 },
  });
});

test.each([
  ['[{ name: http, publish: 3000 }]', 'publish: … "web" publishes port 3000 … publish another …'],
  ['[{ name: http, port: 3000 }]', 'port: … "web" publishes port 3000 … leave port out …'],
  ['[{ name: http, publish: 5000 }]', 'publish: … "db" … fixed port 5000 … publish another …'],
  [
    '[{ name: http, port: 4000, publish: 4000 }]',
    'port: this service publishes port 4000 … leave port out …',
  ],
  ['[{ name: http, publish: 80 }]', 'publish: … routes on port 80 … publish another …'],
])('ports %s collide with what nodes listen on', (ports, message) => {
  const lab = new Lab();
  const others = `${service('web', '[{ name: http, publish: 3000 }]')}, ${service('db', '[{ name: sql, port: 5000 }]')}`;
  lab.run(asked('shop', `{ services: [${others}], routes: [{ service: web }] }`));
  expect(responseTo(lab, asked('blog', `{ services: [${service('posts', ports)}] }`))).toEqual([
    'INVALID',
    like(`spec.services[0].ports[0].${message}`),
  ]);
});

test('a port is free for another protocol, and once its service is pruned', () => {
  const lab = new Lab();
  const dns = service('dns', '[{ name: tcp, publish: 53 }, { name: udp, publish: 53, protocol: udp }]');
  expect(responseTo(lab, asked('net', `{ services: [${dns}] }`))).toEqual([['Service', 'dns', 'created']]);
  const next = service('names', '[{ name: udp, publish: 53, protocol: udp }]');
  expect(responseTo(lab, asked('net', `{ services: [${next}] }`))).toMatchObject(['INVALID', {}]);
  expect(responseTo(lab, asked('net', `{ services: [${next}] }`, true))).toEqual([
    ['Service', 'names', 'created'],
    ['Service', 'dns', 'deleted'],
  ]);
});

const aboutAddress = expect.objectContaining({
  issues: [expect.objectContaining({ path: 'spec.services[0].ports[0].address' })],
});

const at = (name: string, address: string): string =>
  service(name, `[{ name: web, publish: 3000${address && `, address: "${address}"`} }]`);

test.each([
  ['127.0.0.1', '192.0.2.1', 'free'],
  ['0.0.0.0', '::', 'free'],
  ['0.0.0.0', '::1', 'free'],
  ['127.0.0.1', '127.0.0.1', 'taken'],
  ['2001:DB8:0::1', '2001:db8::1', 'taken'],
  ['0.0.0.0', '127.0.0.1', 'taken'],
  ['::1', '::', 'taken'],
  ['', '::1', 'taken'],
  ['127.0.0.1', '', 'taken'],
])('beside a port at "%s", the same number at "%s" is %s', (first, second, expected) => {
  const lab = new Lab();
  lab.run(asked('shop', `{ services: [${at('web', first)}] }`));
  expect(responseTo(lab, asked('blog', `{ services: [${at('posts', second)}] }`))).toEqual(
    expected === 'free'
      ? [['Service', 'posts', 'created']]
      : ['INVALID', expect.stringContaining('spec.services[0].ports[0].publish')],
  );
});

test('an undo does not open a port at further addresses', () => {
  const lab = new Lab();
  lab.run(asked('shop', `{ services: [${at('web', '')}] }`));
  const restricted = asked('shop', `{ services: [${at('web', '127.0.0.1').replace('a.js', 'b.js')}] }`);
  lab.run(restricted);
  lab.run({ kind: 'service.undo', name: 'web' });
  expect(lab.service('web').spec).toMatchObject({
    entry: 'a.js',
    publish: { web: { address: '127.0.0.1' } },
  });
});

test.each([
  'localhost',
  '127.0.0.1:80',
  '[::1]',
  '127.1',
  '010.0.0.1',
  '256.0.0.1',
  'fe80::1',
  '::ffff:1.2.3.4',
])('%s is refused as an address', (address) =>
  expect(() => asked('shop', `{ services: [${at('web', address)}] }`)).toThrow(aboutAddress),
);

test('an address needs a published port', () => {
  const web = service('web', '[{ name: web, address: 127.0.0.1 }]');
  expect(() => asked('shop', `{ services: [${web}] }`)).toThrow(aboutAddress);
});

const entryOf = (ports: string, entry: string): CommandBody =>
  asked('shop', `{ services: [${service('web', ports).replace('a.js', entry)}] }`);

test('a service publishes the same after an undo', () => {
  const lab = new Lab();
  lab.run(entryOf('[{ name: http }]', 'a.js'));
  lab.run(entryOf('[{ name: http, publish: 3000 }]', 'b.js'));
  lab.run({ kind: 'service.scale', name: 'web', replicas: 2 });
  lab.run({ kind: 'service.undo', name: 'web' });
  expect(lab.service('web').spec).toMatchObject({
    entry: 'a.js',
    replicas: 2,
    publish: { http: { port: 3000 } },
  });
});

test('an earlier version listens on its fixed port itself, unless another service publishes it', () => {
  const lab = new Lab();
  lab.run(entryOf('[{ name: http, port: 3000 }]', 'a.js'));
  lab.run(entryOf('[{ name: http, publish: 3000 }]', 'b.js'));
  lab.run({ kind: 'service.undo', name: 'web' });
  expect(lab.service('web').spec).toMatchObject({ ports: [{ name: 'http', port: 3000 }] });
  expect(lab.service('web').spec.publish).toBeUndefined();
  lab.run(entryOf('[{ name: http }]', 'b.js'));
  lab.run(asked('blog', `{ services: [${service('posts', '[{ name: http, publish: 3000 }]')}] }`));
  expect(lab.run({ kind: 'service.undo', name: 'web' })).toMatchObject({
    code: 'INVALID',
    issues: [{ path: 'ports[0].port' }],
  });
});
