// etcd as a target, if it is installed: three members, through the JSON gateway or, with TLS, through gRPC.

import { spawnSync, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { present } from '../src/lib/assert.ts';
import { request } from '../test/e2e/http.ts';
import { freePorts } from '../test/e2e/ports.ts';
import { until } from '../test/e2e/until.ts';
import { killChild, startChild } from './child.ts';
import { keyCount, valueOf, type FailoverTarget, type WriteRequest } from './target.ts';

interface Member {
  readonly id: string;
  readonly clientPort: number;
  readonly tlsUrl: string;
  readonly args: readonly string[];
  child: ChildProcess | undefined;
}

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

interface Etcd extends FailoverTarget {
  /** The leader's TLS listener, and its self-signed certificate. */
  secureLeader(): Promise<{ readonly url: string; readonly ca: string }>;
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

function etcdWrite(i: number): WriteRequest {
  const body = { key: base64(`bench-${i % keyCount}`), value: base64(valueOf(i)) };
  return { method: 'POST', path: '/v3/kv/put', body: JSON.stringify(body) };
}

export const etcdIsInstalled = (): boolean => spawnSync('etcd', ['--version']).status === 0;

/** With `hasTls`, members encrypt their links, and have a second listener for clients. */
export async function startEtcd({ hasTls = false } = {}): Promise<Etcd> {
  const directory = mkdtempSync(join(tmpdir(), 'orion-etcd-'));
  const members = describeMembers(directory, await freePorts(9), hasTls);
  const start = (member: Member): void => {
    member.child = startChild('etcd', member.args);
  };
  for (const member of members) start(member);
  const leader = (): Promise<Member> => until('etcd has a leader', () => findLeader(members), 60_000);
  await leader();
  let struck: Member | undefined;
  return {
    name: 'etcd',
    members: async () => {
      const { clientPort } = await leader();
      const others = members.map((one) => one.clientPort).filter((port) => port !== clientPort);
      return { leader: clientPort, followers: others };
    },
    secureLeader: async () => {
      const { id, tlsUrl } = await leader();
      return { url: tlsUrl, ca: readFileSync(join(directory, id, 'fixtures/client/cert.pem'), 'utf8') };
    },
    write: etcdWrite,
    pids: () => members.map(({ child }) => present(child?.pid, 'it runs')),
    causes: ['killed', 'stopped', 'paused'],
    strike: async (cause) => {
      const struckMember = await leader();
      const id = (await status(struckMember)).header.member_id;
      const other = present(
        members.find((member) => member !== struckMember),
        'there are others',
      );
      struck = struckMember;
      struckMember.child?.kill(cause === 'killed' ? 'SIGKILL' : cause === 'stopped' ? 'SIGTERM' : 'SIGSTOP');
      const isFollowedUp = async (): Promise<boolean> => {
        const { leader: now } = await status(other);
        return now !== undefined && now !== '0' && now !== id;
      };
      return { atMs: performance.now(), isFollowedUp };
    },
    heal: async () => {
      const member = present(struck, 'a member was struck');
      await killChild(present(member.child, 'it ran'));
      start(member);
      await until('every member answers', () => allAnswer(members), 60_000);
    },
    stop: async () => {
      await Promise.all(members.map(({ child }) => killChild(present(child, 'it ran'))));
      rmSync(directory, { recursive: true });
    },
  };
}

function describeMembers(directory: string, ports: readonly number[], hasTls: boolean): Member[] {
  const url = (i: number): string => `http://127.0.0.1:${ports[i]}`;
  const peerUrl = (i: number): string => `${hasTls ? 'https' : 'http'}://127.0.0.1:${ports[i + 3]}`;
  const tlsUrl = (i: number): string => `https://127.0.0.1:${ports[i + 6]}`;
  const initial = [0, 1, 2].map((i) => `m${i}=${peerUrl(i)}`).join(',');
  return [0, 1, 2].map((i) => ({
    id: `m${i}`,
    clientPort: present(ports[i], 'each member has ports'),
    tlsUrl: tlsUrl(i),
    child: undefined,
    args: Object.entries({
      name: `m${i}`,
      'data-dir': join(directory, `m${i}`),
      logger: 'zap',
      'log-outputs': join(directory, `m${i}.log`),
      'auto-tls': hasTls,
      'peer-auto-tls': hasTls,
      'listen-client-urls': hasTls ? `${url(i)},${tlsUrl(i)}` : url(i),
      'advertise-client-urls': url(i),
      'listen-peer-urls': peerUrl(i),
      'initial-advertise-peer-urls': peerUrl(i),
      'initial-cluster': initial,
      'initial-cluster-state': 'new',
    }).map(([key, value]) => `--${key}=${value}`),
  }));
}

async function status(member: Member): Promise<Status> {
  const url = `http://127.0.0.1:${member.clientPort}/v3/maintenance/status`;
  return (await request<Status>(url, { method: 'POST', body: {}, timeoutMs: 1_000 })).body;
}

async function findLeader(members: readonly Member[]): Promise<Member | undefined> {
  for (const member of members) {
    const { header, leader } = await status(member);
    if (leader === header.member_id) return member;
  }
  return undefined;
}

async function allAnswer(members: readonly Member[]): Promise<boolean> {
  const answers = await Promise.all(members.map(status));
  return answers.every(({ leader }) => leader !== undefined && leader === answers[0]?.leader);
}
