// Malformed inputs to the parsers of a cluster's security: tokens, keys, sealed text, credentials and the bodies of machines. Each is sound
// text with something lost, doubled or replaced. It is refused with an error that says so, and that tells nothing of it, or it is
// taken whole.

import { createPublicKey, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ErrorCode, isOrionError } from '../../src/lib/errors.ts';
import { Prng } from '../../src/lib/prng.ts';
import { parseTolerant } from '../../src/model/capabilities.ts';
import { parseFields } from '../../src/model/documents/parse-fields.ts';
import { newMachineKeys } from '../../src/platform/pki/certify.ts';
import { clusterKeysOf } from '../../src/platform/pki/cluster-keys.ts';
import { CredentialFile } from '../../src/platform/pki/credentials.ts';
import { encodeInvitation, newInvitation, parseInvitation } from '../../src/platform/pki/invitation.ts';
import { provedKey, provedMachine } from '../../src/platform/pki/proved-machine.ts';
import { keyHashOf, parsePublicKey } from '../../src/platform/pki/public-key.ts';
import { newRecoveryKey, parseRecoveryKey } from '../../src/platform/pki/recovery-key.ts';
import { newBoxKeys, seal, sealTo, unseal, unsealFrom } from '../../src/platform/pki/sealing.ts';
import { agentUpSchema } from '../../src/protocol/agent/agent.ts';
import {
  joinBodySchema,
  lockBodySchema,
  newMachineSchema,
  offerBodySchema,
  renewBodySchema,
} from '../../src/protocol/api/machines.ts';
import { AccessTokens } from '../../src/server/security/tokens.ts';
import { testCluster } from '../security/test-cluster.ts';

interface Parser {
  readonly name: string;
  readonly sound: string;
  /** How it refuses. */
  readonly codes: readonly ErrorCode[];
  /** Throws for what is spoiled, or answers something that is false: nobody is let in with it. */
  readonly parse: (text: string) => unknown;
  /** What is sound in another spelling may be taken. */
  readonly isTolerant?: true;
}

export interface ParserReport {
  readonly inputs: number;
  /** By parser, how many inputs were taken. */
  readonly taken: Readonly<Record<string, number>>;
  readonly failures: readonly string[];
}

export async function fuzzSecurity({
  runs,
  seed,
}: {
  readonly runs: number;
  readonly seed: number;
}): Promise<ParserReport> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-fuzz-'));
  const prng = new Prng(seed);
  const taken: Record<string, number> = {};
  const failures: string[] = [];
  try {
    const parsers = await parsersIn(directory);
    for (let run = 0; run < runs && failures.length < 10; run += 1) {
      const parser = parsers[run % parsers.length]!;
      const text = spoiled(parser.sound, prng);
      if (text === parser.sound) continue;
      const problem = await problemOf(
        parser,
        text,
        () => (taken[parser.name] = (taken[parser.name] ?? 0) + 1),
      );
      if (problem !== undefined) failures.push(`${parser.name}: ${problem}: ${JSON.stringify(text)}`);
    }
  } finally {
    rmSync(directory, { recursive: true });
  }
  return { inputs: runs, taken, failures };
}

async function problemOf(parser: Parser, text: string, onTaken: () => void): Promise<string | undefined> {
  try {
    const answer = await parser.parse(text);
    if (answer === undefined || answer === false) return undefined;
    onTaken();
    return parser.isTolerant === true ? undefined : 'it was taken';
  } catch (error) {
    if (!isOrionError(error, ...parser.codes)) return `it threw ${String(error)}`;
    return piecesOf(parser.sound).some((piece) => error.message.includes(piece))
      ? 'the error reveals it'
      : undefined;
  }
}

/** Parts that are long enough to be secret. */
const piecesOf = (sound: string): readonly string[] => sound.match(/[\w-]{24}/g) ?? [];

async function parsersIn(directory: string): Promise<readonly Parser[]> {
  const [key, box] = [randomBytes(32), newBoxKeys()];
  const secret = Buffer.from('the secret of a cluster');
  const machine = provedMachine(
    's',
    { role: 'agent', name: 'pi-1', addresses: ['10.0.0.7'] },
    newMachineKeys(),
  );
  const tokens = new AccessTokens(() => [{ ...clusterKeysOf(key).token, generation: 1 }]);
  const subject = { name: 'ann', uid: 'u-1', role: 'admin', expiresMs: undefined };
  const token = (await tokens.sign(subject, 'aa'.repeat(32))) ?? '';
  const credentials = await (await testCluster()).credentialsOf({ role: 'peer', name: 'pi-1' });
  const about = { role: 'peer', authority: 'ab'.repeat(32), peers: ['pi-1:6060', '10.0.0.7:6060'] } as const;
  const body = (name: string, value: object, schema: Parameters<typeof parseFields>[0]): Parser => ({
    name,
    sound: JSON.stringify(value),
    codes: ['INVALID'],
    parse: (text) => parseFields(schema, fieldsIn(text)),
    isTolerant: true,
  });
  return [
    {
      name: 'token to join',
      sound: encodeInvitation(newInvitation(about)),
      codes: ['USAGE'],
      parse: parseInvitation,
      isTolerant: true, // base64url has characters that do not count, and the whole line is taken, too
    },
    {
      name: 'recovery key',
      sound: newRecoveryKey().text,
      codes: ['USAGE'],
      parse: parseRecoveryKey,
      isTolerant: true, // dashes and case do not count
    },
    {
      name: 'sealed text',
      sound: seal(key, secret, 'tests'),
      codes: ['FORBIDDEN'],
      parse: (text) => !unseal(key, text, 'tests').equals(secret),
    },
    {
      name: 'text sealed to a key',
      sound: sealTo(box.publicKey, secret, 'tests'),
      codes: ['FORBIDDEN'],
      parse: (text) => !unsealFrom(box, text, 'tests').equals(secret),
    },
    {
      name: 'public key to seal to',
      sound: box.publicKey,
      codes: ['INVALID'],
      parse: (text) => sealTo(text, secret, 'tests') === '',
    },
    {
      name: 'access token',
      sound: token,
      codes: [],
      parse: async (text) => (await tokens.verify(text)) !== undefined && !isSameToken(text, token),
    },
    {
      name: 'public key of a machine',
      sound: machine.publicKey,
      codes: ['INVALID'],
      parse: (text) => keyHashOf(parsePublicKey(text)) === '',
    },
    {
      name: 'proof of a machine',
      sound: JSON.stringify(machine),
      codes: ['INVALID', 'FORBIDDEN'],
      parse: (text) => {
        const said = parseFields(newMachineSchema, fieldsIn(text));
        return !provedKey('s', said).equals(createPublicKey(machine.publicKey));
      },
    },
    {
      name: 'credentials',
      sound: JSON.stringify(credentials),
      codes: ['CONFIG_INVALID'],
      parse: (text) => {
        writeFileSync(join(directory, 'credentials.json'), text);
        return new CredentialFile(directory).current;
      },
      isTolerant: true,
    },
    body('body to join', { secret: 'ab'.repeat(16), machines: [machine] }, joinBodySchema),
    body('body to renew', { addresses: ['10.0.0.7', '::1'] }, renewBodySchema),
    body('body to lock', { recoveryKey: box.publicKey, finish: true, force: false }, lockBodySchema),
    body('body to offer', { nonce: 'ab'.repeat(16) }, offerBodySchema),
    {
      name: 'offer of an agent',
      sound: JSON.stringify({ type: 'credentials.offer', machine }),
      codes: [],
      parse: (text) => parseTolerant(agentUpSchema, fieldsIn(text)),
      isTolerant: true,
    },
  ];
}

/** The last character of base64url may have bits that do not count. */
const isSameToken = (one: string, other: string): boolean =>
  one.split('.').every((part, at) => {
    const same = other.split('.')[at] ?? '';
    return Buffer.from(part, 'base64url').equals(Buffer.from(same, 'base64url'));
  });

/** As the API reads a body: what is no object has no fields. */
function fieldsIn(text: string): object {
  try {
    const value: unknown = JSON.parse(text);
    return typeof value === 'object' && value !== null ? value : {};
  } catch {
    return {};
  }
}

const oddTexts = [
  '',
  '\0',
  'é',
  '𝒳',
  '"',
  '{',
  '..',
  '-',
  '=',
  '\n',
  ' ',
  'null',
  '__proto__',
  'A'.repeat(10_000),
];

/** With one to three places in which characters are lost, doubled or replaced. */
function spoiled(sound: string, prng: Prng): string {
  let text = sound;
  for (let harms = prng.int({ from: 1, to: 4 }); harms > 0; harms -= 1) {
    const at = prng.int({ from: 0, to: text.length + 1 });
    const end = Math.min(text.length, at + prng.int({ from: 1, to: 9 }));
    const middle = [
      '',
      text.slice(at, end).repeat(2),
      oddTexts[prng.int({ from: 0, to: oddTexts.length })] ?? '',
      String.fromCharCode(prng.int({ from: 32, to: 126 })),
    ][prng.int({ from: 0, to: 4 })];
    text = text.slice(0, at) + middle + (prng.chance(0.05) ? '' : text.slice(end));
  }
  return text;
}
