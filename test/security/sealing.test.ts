import crypto, { KeyObject, randomBytes, sign, verify } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { clusterKeysOf } from '../../src/platform/pki/cluster-keys.ts';
import { newKeyPair } from '../../src/platform/pki/key-pairs.ts';
import {
  type BoxKeys,
  derivedKey,
  newBoxKeys,
  seal,
  sealTo,
  unseal,
  unsealFrom,
} from '../../src/platform/pki/sealing.ts';

const secret = Buffer.from('correct horse battery staple');

test('sealed data opens with its key and for its purpose alone', () => {
  const key = derivedKey(randomBytes(32), 'secrets');
  const sealed = seal(key, secret, 'db-password 1');
  expect(unseal(key, sealed, 'db-password 1')).toEqual(secret);
  const others: [Buffer, string, string][] = [
    [key, sealed, 'db-password 2'],
    [derivedKey(key, 'secrets'), sealed, 'db-password 1'],
    [key, `${sealed.startsWith('A') ? 'B' : 'A'}${sealed.slice(1)}`, 'db-password 1'],
    [key, sealed.slice(0, -4), 'db-password 1'],
    [key, '', 'db-password 1'],
  ];
  for (const [otherKey, text, purpose] of others) {
    expect(() => unseal(otherKey, text, purpose)).toThrow('does not open');
  }
});

test('data sealed to a public key opens for its owner alone', () => {
  const [owner, other] = [newBoxKeys(), newBoxKeys()];
  const sealed = sealTo(owner.publicKey, secret, 'join');
  expect(unsealFrom(owner, sealed, 'join')).toEqual(secret);
  expect(sealTo(owner.publicKey, secret, 'join')).not.toBe(sealed);
  const others: [BoxKeys, string, string][] = [
    [other, sealed, 'join'],
    [owner, sealed, 'leave'],
    [owner, sealed.replace('.', ''), 'join'],
    [owner, 'rubbish', 'join'],
  ];
  for (const [keys, text, purpose] of others) {
    expect(() => unsealFrom(keys, text, purpose)).toThrow(/does not open|is not sealed/);
  }
});

test('the keys of a cluster follow from its secret, on each peer the same', () => {
  const clusterSecret = randomBytes(32);
  const [one, two] = [clusterKeysOf(clusterSecret), clusterKeysOf(clusterSecret)];
  expect(unsealFrom(two.box, sealTo(one.box.publicKey, secret, 'db'), 'db')).toEqual(secret);
  expect(unseal(two.sealing, seal(one.sealing, secret, 'authority'), 'authority')).toEqual(secret);
  const signature = sign(null, secret, one.token.privateKey);
  expect(verify(null, secret, two.token.publicKey, signature)).toBe(true);
  expect(verify(null, secret, clusterKeysOf(randomBytes(32)).token.publicKey, signature)).toBe(false);
});

test('generated keys never exist as KeyObjects, whose export can deadlock with the garbage collector', () => {
  const generate = vi.spyOn(crypto, 'generateKeyPairSync');
  syncBuiltinESMExports();
  onTestFinished(() => {
    generate.mockRestore();
    syncBuiltinESMExports();
  });
  newKeyPair();
  sealTo(newBoxKeys().publicKey, secret, 'db');
  const generated = generate.mock.results.flatMap(({ value }) => Object.values(value as object) as unknown[]);
  expect(generated.map((key) => key instanceof KeyObject)).toEqual(Array(6).fill(false));
});
