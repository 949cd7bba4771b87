// The keys of mounted files: how they enter the state, who may use them, and when they go.

import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { NamedArchives } from '../../src/features/archives/named.ts';
import { randomHex } from '../../src/lib/hash.ts';
import { limits } from '../../src/lib/limits.ts';
import { levelNeededBy } from '../../src/model/command-level.ts';
import type { CommandBody } from '../../src/model/command.ts';
import { fileKeySecret } from '../../src/model/security/own-secrets.ts';
import { hasSecrets } from '../../src/model/security/secret-output.ts';
import type { MountedArchive } from '../../src/model/services/mounted-files-schema.ts';
import { fileKeysOf, withCurrentFiles } from '../../src/model/services/mounted-files.ts';
import { decryptArchive, encryptArchive } from '../../src/platform/pki/file-keys.ts';
import { sealFileKeys } from '../../src/server/api/resources/file-keys.ts';
import { applying, FollowRig, sealSecret } from '../git/follow-rig.ts';

const stored = new Map<string, Buffer>();

/** As a client sends the same `content`: encrypted with a new key each time. */
function upload(content: number, claimed = content): Required<Omit<MountedArchive, 'key'>> {
  const sent = encryptArchive(Buffer.from(String(content)));
  const digest = `sha256:${randomHex(32)}`;
  stored.set(digest, sent.content);
  const secret = sent.secret.slice(0, 64) + encryptArchive(Buffer.from(String(claimed))).secret.slice(64);
  return { digest, bytes: sent.content.length, secret };
}

const mounting = (name: string, files: unknown, fields: object = {}): object => ({
  services: [{ name, image: 'web', mounts: [{ files, target: '/etc/app' }], ...fields }],
});

class Rig extends FollowRig {
  isLost = false;

  constructor() {
    super({ previews: { branches: '*' } });
  }

  async command(owner: string, spec: object, isDeveloper = false): Promise<CommandBody> {
    const command = applying(owner, spec);
    const sealed = await sealFileKeys(command.manifests, {
      view: this.state,
      registrar: { sealSecret },
      openSecret: ({ secret }) => this.state.security.secret(secret)?.data,
      archives: {
        sort: async (all) => (this.isLost ? { here: [], lost: all } : { here: all, lost: [] }),
        read: async (digest) => Readable.from([stored.get(digest) ?? Buffer.alloc(1)]),
      },
      catchUp: async () => undefined,
      isDeveloper,
    });
    return { ...command, ...sealed };
  }

  async apply(name: string, files: unknown, fields?: object): Promise<unknown> {
    const result = this.run(await this.command(name, mounting(name, files, fields)));
    return result.kind === 'applied' ? result.changes[0]?.action : result;
  }

  filesOf(service: string): object | undefined {
    return this.state.services.get(service)?.spec.mountedFiles?.[0]?.files;
  }

  get keys(): number {
    return this.state.security.secrets().filter(({ name }) => name.startsWith('files/')).length;
  }
}

test('the same content is unchanged under another key, unless its archive is lost', async () => {
  const rig = new Rig();
  const actions = [];
  for (const content of [1, 1, 2]) actions.push(await rig.apply('web', upload(content)));
  actions.push(await rig.apply('web', rig.filesOf('web')));
  rig.isLost = true;
  actions.push(await rig.apply('web', upload(2)));
  expect(actions).toEqual(['created', 'unchanged', 'updated', 'unchanged', 'updated']);
  expect(Object.keys(rig.filesOf('web') ?? {}).toSorted()).toEqual(['bytes', 'digest', 'key']);
  expect(hasSecrets(rig.lab.service('web').spec)).toBe(true);
});

test('a key stays as long as a revision has it', async () => {
  const rig = new Rig();
  await rig.apply('web', upload(0));
  const first = rig.filesOf('web');
  await rig.apply('web', upload(1));
  rig.run({ kind: 'service.undo', name: 'web' });
  expect(rig.filesOf('web')).toEqual(first);
  for (let content = 2; content < 2 * limits.revisionsMax; content++) await rig.apply('web', upload(content));
  expect(rig.keys).toBe(limits.revisionsMax);
  expect(await rig.apply('web', first)).toMatchObject({ code: 'INVALID' });
  rig.run({ kind: 'service.delete', name: 'web' });
  expect(rig.keys).toBe(0);
});

test('a developer can mount the stored files only of revisions that are not privileged', async () => {
  const rig = new Rig();
  const copy = async (files: unknown): Promise<string> =>
    rig.asDeveloper(await rig.command('copy', mounting('copy', files), true));
  await rig.apply('vpn', upload(1), { container: { privileged: true } });
  const ofPrivileged = rig.filesOf('vpn');
  expect(await copy(ofPrivileged)).toBe('FORBIDDEN');
  await rig.apply('vpn', upload(2));
  expect([await copy(ofPrivileged), await copy(rig.filesOf('vpn')), await copy(upload(3))]).toEqual([
    'FORBIDDEN',
    'OK',
    'OK',
  ]);
});

test('a commit with the same files is no new revision, and a preview gets no files of production', async () => {
  const rig = new Rig();
  for (const content of [1, 1, 2, 2]) await rig.push(mounting('web', upload(content)));
  expect(rig.state.services.get('web')?.status.revision).toBe(2);
  await rig.push(mounting('web', rig.filesOf('web')), { branch: 'try' });
  const previews = [...rig.state.services.values()].filter(({ metadata }) => metadata.name !== 'web');
  expect(previews.map(({ spec }) => spec.mountedFiles)).toEqual([undefined]);
});

test("an admin's apply keeps a developer's archive only if it has the content that it claims", async () => {
  const rig = new Rig();
  const byDeveloper = async (files: unknown): Promise<string> =>
    rig.asDeveloper(await rig.command('web', mounting('web', files), true));
  await byDeveloper(upload(2));
  expect(await rig.apply('web', upload(2))).toBe('unchanged');
  await byDeveloper(upload(666, 1));
  expect(await rig.apply('web', upload(1))).toBe('updated');
  const ofAdmin = rig.filesOf('web');
  await byDeveloper(upload(1));
  expect([await rig.apply('web', upload(1)), rig.filesOf('web')]).toEqual(['unchanged', ofAdmin]);
  await byDeveloper({ ...ofAdmin, digest: `sha256:${randomHex(32)}` });
  expect(await rig.apply('web', upload(1))).toBe('updated');
});

test('a developer cannot confirm a guess of the files of a privileged service', async () => {
  const rig = new Rig();
  const fields = { container: { privileged: true } };
  await rig.apply('vpn', upload(1), fields);
  for (const guess of [1, 2])
    expect(rig.asDeveloper(await rig.command('vpn', mounting('vpn', upload(guess), fields), true))).toBe(
      'FORBIDDEN',
    );
});

test('only an admin gives files an origin, which arrives with a revision, and is not taken from a commit', async () => {
  const rig = new Rig();
  const origin = { node: 'n1', path: '/srv/conf' };
  const sending = async (content: number, path = origin.path): Promise<CommandBody> =>
    Object.assign(await rig.command('web', mounting('web', upload(content))), {
      origins: [{ ...origin, path, service: 'web', target: '/etc/app' }],
    });
  const after = async (content: number, path?: string): Promise<unknown> => {
    rig.run(await sending(content, path));
    const { revision, site } = rig.lab.service('web').status;
    return [revision, site?.origins?.[0]?.path];
  };
  await rig.apply('web', upload(1));
  expect(rig.asDeveloper(await sending(2))).toBe('FORBIDDEN');
  expect(await after(1)).toEqual([1, undefined]);
  expect(await after(2)).toEqual([2, '/srv/conf']);
  expect(await after(2)).toEqual([2, '/srv/conf']);
  expect(await after(2, '/srv/moved')).toEqual([3, '/srv/moved']);

  await rig.push({
    services: [{ name: 'git', image: 'web', mounts: [{ files: upload(2), target: '/a', origin }] }],
  });
  expect(JSON.stringify(rig.lab.service('git'))).not.toContain(origin.path);
});

test('newer files from an origin reach new replicas, leave the spec alone, and keep only their own key', async () => {
  const rig = new Rig();
  const origins = [{ node: 'n1', path: '/srv/conf', service: 'web', target: '/etc/app' }];
  rig.lab.run({ ...(await rig.command('shop', mounting('web', upload(1)))), origins } as CommandBody);
  const { spec } = rig.lab.service('web');
  const refresh = (key: string, replaces: string): unknown =>
    rig.lab.run({
      kind: 'service.refreshFiles',
      fence: { term: rig.lab.term },
      name: 'web',
      changes: [
        {
          target: '/etc/app',
          path: '/srv/conf',
          replaces,
          files: { digest: `sha256:${key}${key}`, bytes: 1, key },
          key: sealSecret(fileKeySecret(key), Buffer.from('secret')),
        },
      ],
    }).kind;
  const [first, second] = ['a'.repeat(32), 'b'.repeat(32)];
  const sent = spec.mountedFiles?.[0]?.files.digest ?? '';
  expect([refresh(first, sent), refresh(second, sent)]).toEqual(['done', 'refused']);
  expect(refresh(second, `sha256:${first}${first}`)).toBe('done');
  const service = rig.lab.service('web');
  expect([service.spec, service.status.revision]).toEqual([spec, 1]);
  expect(fileKeysOf(withCurrentFiles(service, spec))).toEqual([second]);
  const isStored = (key: string): boolean => rig.state.security.secret(fileKeySecret(key)) !== undefined;
  expect([first, second].map(isStored)).toEqual([false, true]);
});

test.each([
  [{}, 1],
  [{ isInVolume: true } as const, 2],
])("after a change with %j, a service on its origin's node has revision %d", async (place, revision) => {
  const rig = new Rig();
  const origins = [{ node: 'n1', path: '/srv/conf', service: 'web', target: '/etc/app' }];
  rig.lab.register('n1', { runtimes: ['container'] });
  rig.lab.run({ ...(await rig.command('shop', mounting('web', upload(1)))), origins } as CommandBody);
  rig.lab.place('web', 0, 'n1');
  const replaces = rig.lab.service('web').spec.mountedFiles?.[0]?.files.digest ?? '';
  const files = { digest: `sha256:${randomHex(32)}`, bytes: 1 };
  const changes = [{ target: '/etc/app', path: '/srv/conf', replaces, files, ...place }];
  rig.lab.run({ kind: 'service.refreshFiles', fence: rig.lab.fence, name: 'web', changes });
  expect(rig.lab.service('web').status.revision).toBe(revision);
});

/** `web` mounts /etc/app and /certs from a project. */
class OriginRig extends Rig {
  /** A mount without content keeps the archive that the cluster has, as an exported file does. */
  async start(node: string, contents: readonly (number | undefined)[], image = 'web'): Promise<void> {
    const kept = this.state.services.get('web')?.spec.mountedFiles;
    const mounts = ['/etc/app', '/certs'].map((target, at) => ({
      target,
      files: contents[at] === undefined ? kept?.[at]?.files : upload(contents[at]),
    }));
    const origins = mounts
      .filter((_, at) => contents[at] !== undefined)
      .map(({ target }) => ({ node, path: `/srv${target}`, service: 'web', target }));
    this.lab.run({
      ...(await this.command('shop', mounting('web', undefined, { mounts, image }))),
      origins,
    } as CommandBody);
  }

  follow(target: string, content: number): void {
    const { secret = '', ...files } = upload(content);
    const key = randomHex(16);
    const change = {
      target,
      path: `/srv${target}`,
      replaces: this.#live.find((one) => one.target === target)?.files.digest ?? '',
      files: { ...files, key },
      key: sealSecret(fileKeySecret(key), Buffer.from(secret)),
    };
    this.lab.run({ kind: 'service.refreshFiles', fence: this.lab.fence, name: 'web', changes: [change] });
  }

  get #live(): readonly { readonly target: string; readonly files: MountedArchive }[] {
    const service = this.lab.service('web');
    return withCurrentFiles(service, service.spec).mountedFiles ?? [];
  }

  /** What a new replica would read, after peers have removed the archives that nothing names. */
  get contents(): readonly number[] {
    const named = new NamedArchives(this.state);
    for (const digest of stored.keys()) if (!named.has(digest)) stored.delete(digest);
    return this.#live.map(({ files: { digest, key = '' } }) => {
      const secret = this.state.security.secret(fileKeySecret(key))?.data ?? '';
      return Number(decryptArchive(stored.get(digest) ?? Buffer.of(), secret).toString());
    });
  }
}

async function afterChanges(): Promise<OriginRig> {
  const rig = new OriginRig();
  await rig.start('n1', [1, 10]);
  rig.follow('/etc/app', 2);
  rig.follow('/certs', 20);
  return rig;
}

const undo = { kind: 'service.undo', name: 'web' } as const;

test.each<[string, Parameters<OriginRig['start']>, number[], number[]]>([
  ['other files from another node', ['n2', [3, 30]], [3, 30], [2, 20]],
  ['one mount from another node', ['n2', [3, undefined]], [3, 20], [2, 20]],
  ['the first files from another node', ['n2', [1, 10]], [1, 10], [2, 20]],
  ['other files from their origin', ['n1', [3, 20]], [3, 20], [2, 20]],
  ['another image', ['n1', [2, 20], 'web:2'], [2, 20], [2, 20]],
  ['only the edits', ['n1', [2, 20]], [2, 20], [1, 10]],
])(
  'files have followed their origin, and a start with %s is undone',
  async (_what, start, started, undone) => {
    const rig = await afterChanges();
    await rig.start(...start);
    expect(rig.contents).toEqual(started);
    rig.run(undo);
    expect(rig.contents).toEqual(undone);
  },
);

test('an aborted rollout brings back the files that had followed their origin', async () => {
  const rig = await afterChanges();
  rig.lab.run(rig.lab.saying('web', 'complete'));
  await rig.start('n2', [3, 30]);
  rig.run({ kind: 'service.rollout', name: 'web', action: 'abort' });
  expect(rig.contents).toEqual([2, 20]);
});

test('an undo that leaves the files alone goes on following their origin', async () => {
  const rig = await afterChanges();
  await rig.start('n1', [undefined, undefined], 'web:2');
  rig.follow('/certs', 21);
  rig.run(undo);
  rig.follow('/etc/app', 3);
  expect(rig.contents).toEqual([3, 21]);
});

test('a developer can undo to files that had followed their origin', async () => {
  const rig = await afterChanges();
  await rig.start('n2', [3, 30]);
  expect([rig.asDeveloper(undo), rig.contents]).toEqual(['OK', [2, 20]]);
});

test('files of a node need the level at which every peer asks for the role admin', async () => {
  const mounts = [{ files: upload(1), target: '/etc/app', privileged: true }];
  const command = await new Rig().command('web', mounting('web', undefined, { mounts }));
  expect(levelNeededBy(command)?.level).toBe(6);
});
