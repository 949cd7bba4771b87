import { expect, test } from 'vitest';
import type { CommandBody } from '../../src/model/command.ts';
import type { Certificate } from '../../src/model/objects.ts';
import { Lab } from './lab.ts';
import { lockedLab } from './locked-lab.ts';

const keyOf = (name: string, version = 'v1') => ({
  name: `certificate/${name}`,
  version,
  data: `data of ${version}`,
  key: 'key',
  generation: 1,
});

const setting = (name: string, version?: string): CommandBody => ({
  kind: 'certificate.put',
  name,
  hosts: ['shop.example.org'],
  chain: 'PEM',
  notBefore: '2026-01-01T00:00:00.000Z',
  notAfter: '2026-04-01T00:00:00.000Z',
  sealed: keyOf(name, version),
});

const fence = { term: 1 };

test('a certificate from files comes and goes with its private key', () => {
  const lab = lockedLab();
  const created = lab.entry(setting('shop'));
  expect(created.result).toMatchObject({ created: true, object: { status: { chain: 'PEM' } } });
  expect(JSON.stringify(created)).not.toContain('data of');
  expect(lab.run(setting('shop', 'v2'))).toMatchObject({ created: false });
  expect(lab.state.security.secret('certificate/shop')).toMatchObject({ version: 'v2' });
  expect(lab.run({ kind: 'certificate.delete', name: 'shop' })).toEqual({ kind: 'deleted' });
  expect(lab.state.security.secrets()).toEqual([]);
});

test('an open cluster refuses private keys as it refuses secrets', () => {
  const lab = new Lab();
  expect(lab.run(setting('shop'))).toMatchObject({
    code: 'CONFLICT',
    message: expect.stringContaining('Only a locked cluster keeps secrets'),
  });
});

test('the certificates of the cluster are its own, and a report about an earlier one is refused', () => {
  const lab = lockedLab();
  const wanting = { kind: 'certificate.want', fence, name: 'shop', issuer: 'acme', host: 'a.org' } as const;
  expect(lab.run(wanting)).toMatchObject({ created: true });
  expect(lab.run(wanting)).toMatchObject({ code: 'STALE' });
  expect(lab.run(setting('shop'))).toMatchObject({ message: expect.stringContaining('choose another name') });
  const { uid } = (lab.state.table('certificate').get('shop') as Certificate).metadata;
  const reporting: CommandBody = {
    kind: 'certificate.report',
    fence,
    name: 'shop',
    uid,
    status: { chain: 'PEM' },
    conditions: [{ type: 'Ready', status: 'True', reason: 'Issued', message: 'it is valid' }],
    sealed: keyOf('shop'),
  };
  expect(lab.run(reporting)).toMatchObject({ object: { status: { chain: 'PEM' } } });
  expect(lab.run({ ...reporting, uid: 'other' })).toMatchObject({ code: 'STALE' });
  expect(lab.run({ kind: 'certificate.forget', fence, name: 'shop', uid })).toEqual({ kind: 'deleted' });
  expect(lab.state.security.secrets()).toEqual([]);
});

test('the local CAs go with their certificates, and no other', () => {
  const lab = lockedLab();
  lab.run(setting('shop'));
  for (const issuer of ['acme', 'local'] as const)
    lab.run({ kind: 'certificate.want', fence, name: issuer, issuer, host: `${issuer}.example` });
  for (const name of ['authorities/local', 'acme/account', 'certificate/local'])
    lab.run({ kind: 'secret.keep', fence, sealed: { ...keyOf(''), name } });
  lab.run({ kind: 'certificate.dropLocalCas' });
  const certificates = Array.from(lab.state.table('certificate').values(), ({ metadata }) => metadata.name);
  expect(new Set(certificates)).toEqual(new Set(['acme', 'shop']));
  expect(new Set(lab.state.security.secrets().map(({ name }) => name))).toEqual(
    new Set(['acme/account', 'certificate/shop']),
  );
});
