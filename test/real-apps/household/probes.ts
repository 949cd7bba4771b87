// What a laptop and a visitor from the internet get from the house. They know only the addresses that it had under Compose, and nothing of orion.

import assert from 'node:assert/strict';
import { randomBytes, X509Certificate } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../../e2e/until.ts';
import { machines } from '../../machines/fleet.ts';
import { publicAddressOf } from '../../machines/house.ts';
import { type Client, clientsIn, fromInternet, fromLan } from '../../machines/visits.ts';
import { digestOf } from '../app.ts';
import { host, printerAddress } from './stacks.ts';

interface Answer {
  /** Of HTTP, or the exit status of another client. 0 is also a request of HTTP without a response. */
  readonly status: number;
  /** Its digest, if it is long. */
  readonly body: string;
  /** Its fingerprint. */
  readonly certificate?: string;
  /** The client's address, as the app saw it. */
  readonly seenAs?: string | undefined;
}

/** By `CLIENT: PROBE`. */
export type Answers = Readonly<Record<string, Answer>>;

type Probe = (client: Client) => Promise<Answer>;

const timeoutSeconds = 5;
/** Long enough for a failover, or a boot of all machines. */
const settleTimeoutMs = 360_000;

const entranceOf = (client: Client, address: string): string =>
  client === fromInternet ? publicAddressOf(address) : address;

const shortened = (body: string): string => (body.length > 100 ? digestOf(body) : body.trim());

/** The host of `url` leads to `address`. */
const web =
  (url: string, { address = host.address, options = '' } = {}): Probe =>
  async (client) => {
    const facts = `'|%{http_code}|%header{client}|%{certs}'`;
    const curl = `curl -sk -m ${timeoutSeconds} --connect-to ::${entranceOf(client, address)}: ${options}`;
    const [body = '', status, seenAs, certificates = ''] = (
      await client.run(`${curl} -w ${facts} ${url} || true`)
    ).split('|');
    const pem = /-----BEGIN CERTIFICATE.*?END CERTIFICATE-----/s.exec(certificates)?.[0];
    return {
      status: Number(status),
      body: shortened(body),
      ...(pem !== undefined && { certificate: new X509Certificate(pem).fingerprint256 }),
      ...(seenAs !== '' && { seenAs }),
    };
  };

/** Reads it in the container that has the name of Compose's, on whichever machine that runs. */
async function logOf(container: string, file: string): Promise<string> {
  const logs = machines.map((machine) => machine.attempt(`sudo docker exec ${container} cat ${file}`));
  return (await Promise.all(logs)).map(({ stdout }) => stdout).join('\n');
}

/** For a server that logs `tag` with the address of its client. */
const logged =
  (container: string, file: string, command: (address: string, tag: string) => string): Probe =>
  async (client) => {
    const tag = randomBytes(6).toString('hex');
    const output = await client.run(`${command(entranceOf(client, host.address), tag)}; echo "|$?"`);
    const [body = '', status] = output.split('|');
    const seen = status === '0' ? clientsIn(await logOf(container, file)).get(tag) : undefined;
    return { status: Number(status), body: shortened(body), seenAs: seen && [...seen].join() };
  };

const dns = (protocol: string): Probe =>
  logged(
    'names-dns-1',
    '/log/dnsmasq',
    (address, tag) => `dig +short +tries=1 +time=${timeoutSeconds} ${protocol} @${address} ${tag}.house.test`,
  );

const probes: Readonly<Record<string, Probe>> = {
  'names over UDP': dns('+notcp'),
  'names over TCP': dns('+tcp'),
  'a download through Samba': logged(
    'files-samba-1',
    '/log/samba',
    (address, tag) =>
      `timeout ${timeoutSeconds} smbclient //${address}/public -U ${tag}%guest -E -c 'get first -' 2>/dev/null`,
  ),
  'Gitea by its name': web('https://gitea.home.test/api/v1/version'),
  'Gitea by its port': web('http://gitea.home.test:3000/api/v1/version'),
  'Transmission, which admits neither': web('http://transmission.home.test/'),
  'the player without a login': web('https://player.home.test/first'),
  'a download through the player': web('https://player.home.test/first', {
    options: '-u ada:password-of-ada',
  }),
  'the hub by its name, which admits the LAN': web('https://hub.home.test/'),
  'the hub by its port': web('http://hub.home.test:8123/'),
  'the printer': web('http://printer.home.test/', { address: printerAddress }),
  'an unknown name': web('http://unknown.home.test/'),
};

/** Makes each request once. */
async function askAll(): Promise<Answers> {
  const answers = [fromLan, fromInternet].flatMap((client) =>
    Object.entries(probes).map(async ([name, probe]) => [`${client.name}: ${name}`, await probe(client)]),
  );
  return Object.fromEntries(await Promise.all(answers)) as Answers;
}

/** The answers that the files of the stacks prescribe. `download`: the digest of the file `first`. */
export function prescribed(download: string, certificate: string): Answers {
  const version = '{"version":"1.25.4"}';
  const answersOf = (client: Client): Answers => {
    const seenAs = client.address;
    return {
      'names over UDP': { status: 0, body: '192.0.2.1', seenAs },
      'names over TCP': { status: 0, body: '192.0.2.1', seenAs },
      'a download through Samba': { status: 0, body: download, seenAs },
      'Gitea by its name': { status: 200, body: version, certificate },
      'Gitea by its port': { status: 200, body: version },
      'Transmission, which admits neither': { status: 403, body: 'Forbidden' },
      'the player without a login': { status: 401, body: '401 Unauthorized', certificate },
      'a download through the player': { status: 200, body: download, certificate, seenAs },
      'the hub by its name, which admits the LAN':
        client === fromLan
          ? { status: 200, body: 'hub', certificate, seenAs }
          : { status: 403, body: 'Forbidden', certificate },
      'the hub by its port': { status: 200, body: 'hub', seenAs },
      'the printer': { status: 200, body: 'printer', seenAs },
      'an unknown name': { status: 404, body: '404 page not found' },
    };
  };
  return Object.fromEntries(
    [fromLan, fromInternet].flatMap((client) =>
      Object.entries(answersOf(client)).map(([name, answer]) => [`${client.name}: ${name}`, answer]),
    ),
  );
}

/**
 * Waits for the end of a change, after which a further round must be the same at its first attempt.
 * Meanwhile, requests may fail, but none that `expected` refuses may succeed.
 */
export async function assertAnswers(expected: Answers): Promise<void> {
  const differences = (answers: Answers): readonly string[] =>
    Object.entries(answers)
      .filter(([name, answer]) => !isDeepStrictEqual(answer, expected[name]))
      .map(([name, answer]) => `${name}: ${JSON.stringify(answer)}, not ${JSON.stringify(expected[name])}`);
  const admitted = new Set<string>();
  const assertSame = async (): Promise<true> => {
    const answers = await askAll();
    for (const [name, { status }] of Object.entries(answers))
      if (status === 200 && expected[name]?.status !== 200) admitted.add(name);
    const found = differences(answers);
    assert.ok(found.length === 0, `\n${found.join('\n')}`);
    return true;
  };
  await until('the house gives its usual answers', assertSame, settleTimeoutMs);
  await assertSame();
  assert.deepEqual([...admitted], []);
}
