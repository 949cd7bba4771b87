// The recovery sheet as people save and type it, its warnings, and when it is outdated.

import { PassThrough, Readable } from 'node:stream';
import { describe, expect, test } from 'vitest';
import { labelsToInherit } from '../../src/cli/install/sheet/inheriting.ts';
import { askForKey, type Dialogue } from '../../src/cli/install/sheet/preparation.ts';
import { findSheet } from '../../src/features/alerts/find-sheet.ts';
import { decodeText } from '../../src/lib/text-encoding.ts';
import type { BackupTarget, Node, Secret, Service } from '../../src/model/objects.ts';
import { sheetFingerprint, sheetProblem } from '../../src/model/volumes/recovery-sheet.ts';
import { newRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { stateRepository } from '../../src/platform/pki/sealed-backup.ts';
import { gapsOf, type Holdings } from '../../src/platform/recovery-sheet/gaps.ts';
import { keyIdOf, parseSheet, type Sheet, writeSheet } from '../../src/platform/recovery-sheet/sheet.ts';
import type { View } from '../../src/server/state/view.ts';

const key = newRecoveryKey();
const sheet: Sheet = {
  recoveryKey: key.text,
  clusterId: '0123abcd',
  keyId: keyIdOf(stateRepository(key.publicKey).name),
  peers: ['https://192.168.1.11:6060', 'https://[fd00::2]:6060'],
  targets: [
    {
      name: 'cloud',
      repository: 's3:https://s3.example.org/my-bucket',
      password: 'correct horse [ä] 100%20 "it\'s" 🔑',
      credentials: { AWS_ACCESS_KEY_ID: 'AKIA0', AWS_SECRET_ACCESS_KEY: ` a/b+c="${'x'.repeat(90)}"` },
    },
    { name: 'usb', repository: '/mnt/my disk', password: '____', credentials: {} },
  ],
};
const preface = { cluster: 'target', version: '0.5.0', day: '2027-01-04', gaps: ['A warning.'] };
const text = writeSheet(sheet, preface);
const read = (content: string | Buffer): Sheet =>
  parseSheet(decodeText(Buffer.from(content), 'sheet.txt'), 'sheet.txt');
const lineOf = (start: string): number => text.split('\n').findIndex((one) => one.startsWith(start)) + 1;

describe('reading', () => {
  test.each<[string, string | Buffer]>([
    ['as printed', text],
    ['with CRLF and a byte-order mark', `\uFEFF${text.replaceAll('\n', '\r\n')}`],
    ['with CR', text.replaceAll('\n', '\r')],
    ['in UTF-16', Buffer.from(`\uFEFF${text}`, 'utf16le')],
    ['wrapped at 40 columns', text.replaceAll(/.{40}(?=.)/g, '$&\n')],
    ['without empty lines', text.replaceAll(/\n+/g, '\n')],
    ['only the data, indented', text.slice(text.indexOf('Recovery key:')).replaceAll(/^/gm, '\t')],
    [
      'with labels and checks in lower case',
      text.replaceAll(/^[\w ]+:|\[\w+\]$/gm, (one) => one.toLowerCase()),
    ],
    ['from a word processor', text.replaceAll('my-bucket', 'my–bucket').replaceAll('  ', '\u00A0 ')],
  ])('%s', (_name, content) => {
    expect(read(content)).toEqual(sheet);
  });

  test('a blank key is absent, and may be filled in over its line', () => {
    const blank = writeSheet({ ...sheet, recoveryKey: undefined }, preface);
    expect(read(blank).recoveryKey).toBeUndefined();
    expect(read(blank.replace('_'.repeat(10), key.text)).recoveryKey).toBe(key.text);
  });

  test('a value without its check is taken as it is', () => {
    const moved = text.replace(/\/mnt\/my%20disk.*/, '/media/usb');
    expect(read(moved).targets[1]?.repository).toBe('/media/usb');
  });

  test.each([
    ['AKIA0', 'AKIAO', 'Credential:', 'does not match its check'],
    ['my-bucket', 'my-buckt', 'Repository:', 'does not match its check'],
    [/(my-bucket.*)\]/, '$1', 'Repository:', 'does not match its check'],
    ['Password:', 'Pasword:', 'Password:', 'must begin with'],
    [key.text, key.text.slice(1), 'Recovery key:', 'Invalid recovery key'],
    [key.text, newRecoveryKey().text, 'Recovery key:', 'another cluster'],
    [/^Repository.*/m, '', 'Target:', 'must follow it'],
  ])('the error for typo %# names its line, and no value', (right, wrong, start, problem) => {
    const reading = (): Sheet => read(text.replace(right, wrong));
    expect(reading).toThrow(new RegExp(`^sheet.txt, line ${lineOf(start)}: .*${problem}`));
    expect(reading).not.toThrow(/AKIA|horse/);
  });
});

const targetAt = (repository: string, status: BackupTarget['status'] = {}): BackupTarget =>
  ({ metadata: { name: 'nas' }, spec: { repository, password: 'key' }, status }) as BackupTarget;

test('the sheet says what a recovery would not bring back', () => {
  const holdings = {
    targets: [targetAt('sftp:me@nas.lan:/orion')],
    backups: [{ status: { copies: [{ kind: 'target', name: 'nas', state: 'stored' }] } }],
    volumes: [{ metadata: { name: 'thumbs' }, spec: { cache: true }, status: { phase: 'ready' } }],
    members: [],
    nodes: [{ metadata: { name: 'pi' }, status: { address: '10.0.0.1' } }],
  };
  const gapsWith = (changes: object): string =>
    gapsOf({ ...holdings, ...changes } as unknown as Holdings).join();
  expect(gapsWith({})).toBe('');
  expect(gapsWith({ targets: [] })).toContain('WOULD NOT WORK');
  expect(gapsWith({ backups: [] })).toContain('no target has a backup of the state');
  for (const own of ['/mnt/usb', 'sftp:me@pi.local:/x', 'rest:http://10.0.0.1:8000', 's3:localhost:9000/b'])
    expect(gapsWith({ targets: [targetAt(own)] })).toContain('would not work');
  const volumes = [{ metadata: { name: 'db' }, spec: {}, status: { phase: 'ready' } }];
  expect(gapsWith({ volumes })).toContain('would be lost: db');
  const members = [
    { metadata: { name: 'web', owner: 'blog' }, spec: { mounts: [{ source: '/srv/blog' }] }, status: {} },
  ];
  expect(gapsWith({ members })).toContain('does not back up: blog');
});

test('a terminal asks again for a wrong key, and shows neither', async () => {
  const stdin = Object.assign(Readable.from([`wrong\r${key.text}\r`]), { isTTY: true });
  const stderr = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: true });
  const say = (text: string): void => void stderr.write(`${text}\n`);
  expect(await askForKey(sheet, { context: { stdin, stderr }, say } as unknown as Dialogue)).toBe(key.text);
  expect(stderr.read()).toMatch(/^Recovery key: \n.+\nRecovery key: \n$/);
});

test('a sheet is missing once there are backups, and outdated after a change of what it has', () => {
  const secretsWith = (version: string): readonly Secret[] => [
    { metadata: { name: 'key' }, spec: { version } } as Secret,
  ];
  const before = { clusterId: 'a', targets: [targetAt('/nas')], secrets: secretsWith('1') };
  const status = { sheet: { time: '2027-01-04T00:00:00Z', fingerprint: sheetFingerprint(before) } };
  const printed = { ...before, targets: [targetAt('/nas', status)] };
  const cases = [
    before,
    { ...before, targets: [targetAt('/nas', { stateRepository: '_cluster-1' })] },
    printed,
    { ...printed, secrets: secretsWith('2') },
    { ...printed, clusterId: 'b' },
    { ...printed, targets: [...printed.targets, targetAt('/usb')] },
  ];
  expect(cases.map((one) => sheetProblem(one)?.kind ?? 'fine').join(' ')).toBe(
    'fine missing fine outdated outdated outdated',
  );
});

test('an outdated sheet gives an alert of the lowest severity', () => {
  const sheetOf = { time: '2027-01-04T00:00:00Z', fingerprint: 'earlier' };
  const table = (name: string): Map<string, unknown> =>
    new Map(name === 'secret' ? [] : [['nas', targetAt('/nas', { sheet: sheetOf })]]);
  const view = { clusterId: 'a', table } as unknown as View;
  expect(findSheet({ view })).toMatchObject([{ alert: 'recovery-sheet-outdated', severity: 'info' }]);
});

test('the new node inherits only the labels that placements ask for, and none that excludes it', () => {
  const nodeWith = (labels: object): Node => ({ metadata: { labels } }) as Node;
  const asking = (labels: object, where?: string): Service =>
    ({ spec: { placement: { labels, where } } }) as Service;
  const lost = [
    nodeWith({ arch: 'arm64', room: 'cellar', slow: 'yes', unused: 'x' }),
    nodeWith({ disk: 'ssd' }),
  ];
  const members = [asking({ arch: 'arm64', room: 'cellar' }, 'slow'), asking({}, 'disk in (ssd), !slow')];
  expect(labelsToInherit(nodeWith({ arch: 'x64' }), lost, members)).toEqual({ room: 'cellar', disk: 'ssd' });
});
