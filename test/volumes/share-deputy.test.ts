// The agent's calls on a real FUSE file system go through a deputy, with the same results, and no abandoned call passes for an answer.

import * as fs from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { ownMountPoints } from '../../agent/mounts/mount-points.ts';
import { delegateShareCalls } from '../../agent/shares/delegation.ts';
import { Deputy } from '../../agent/shares/deputy.ts';
import { hangsAt, isOnShare, retryAfterSilence } from '../../agent/shares/shares.ts';
import { isEmpty, VolumeDirectories } from '../../agent/volumes/directories.ts';
import { VolumeLayout } from '../../agent/volumes/layout.ts';
import { realPathOf } from '../../agent/volumes/paths.ts';
import { Inspector } from '../../agent/volumes/places/inspector.ts';
import { Place } from '../../agent/volumes/places/place.ts';
import { labelVersion, versionLabelIn } from '../../agent/volumes/versions/store.ts';
import { silentCode } from '../../src/lib/errors.ts';
import { writeDurably } from '../../src/platform/fs/durable-file.ts';
import { interceptFileCalls } from '../../src/platform/fs/interception.ts';
import { removeTreeSync } from '../../src/platform/fs/remove-tree.ts';
import { temporaryDirectory } from '../agent/rig.ts';
import { canMount } from '../copier/disks.ts';
import { until } from '../e2e/until.ts';
import { blockFile, mountShare } from './shares.ts';

async function share(): Promise<{ point: string; branch: string }> {
  const [point, branch] = [fs.realpathSync(temporaryDirectory()), temporaryDirectory()];
  await mountShare(point, branch);
  await until('the share responds', () => isOnShare(point) && !hangsAt(point));
  return { point, branch };
}

function spyOnDeputies() {
  const ask = vi.spyOn(Deputy.prototype, 'ask');
  onTestFinished(() => ask.mockRestore());
  return ask;
}

describe.skipIf(!canMount('mergerfs'))('with deputies', () => {
  beforeAll(() => interceptFileCalls()(delegateShareCalls('/')));

  test('calls have the same results on a share as on a local disk', async () => {
    const exercise = async (root: string): Promise<unknown[]> => {
      const at = (name: string): string => join(root, name);
      const made = fs.mkdirSync(at('a/b'), { recursive: true });
      writeDurably(at('a/file'), 'text');
      fs.symlinkSync('file', at('a/link'));
      const [file, bytes] = [fs.openSync(at('a/link'), 'r'), Buffer.from('......')];
      const seen = [
        made === at('a'),
        [fs.readSync(file, bytes, 1, 3, 1), bytes.toString(), fs.fstatSync(file).isFile()],
        [fs.lstatSync(at('a/link')).isSymbolicLink(), fs.statSync(at('a'), { bigint: true }).isDirectory()],
        [fs.statSync(at('a/file')).mtime.getFullYear(), fs.statSync(at('none'), { throwIfNoEntry: false })],
        fs
          .readdirSync(at('a'), { withFileTypes: true })
          .map((one) => [one.name, one.isDirectory(), one.isSymbolicLink()]),
        [isEmpty(at('a')), isEmpty(at('a/b')), fs.realpathSync.native(at('a/link')) === at('a/file')],
        await fs.promises.readFile(at('a/file')),
        await fs.promises.stat(at('none')).catch(({ code, syscall }) => [code, syscall]),
      ];
      fs.closeSync(file);
      return [...seen, removeTreeSync(at('a')), fs.readdirSync(root)];
    };
    const { point } = await share();
    const ask = spyOnDeputies();
    const expected = await exercise(fs.realpathSync(temporaryDirectory()));
    expect(ask).not.toHaveBeenCalled();
    expect(await exercise(point)).toEqual(expected);
    expect(ask.mock.calls.map(([{ name }]) => name)).toEqual(
      expect.arrayContaining(['fsync', 'read', 'readEntry', 'readFile', 'rmdir']),
    );
  });

  test('a share hangs while its server holds one request, and the work goes on afterwards', async () => {
    const { point, branch } = await share();
    const link = join(temporaryDirectory(), 'link');
    fs.symlinkSync(point, link);
    fs.writeFileSync(join(point, 'slow'), 'text');
    const release = await blockFile(join(branch, 'slow'));
    const reading = retryAfterSilence(
      () => fs.promises.readFile(join(link, 'slow'), 'utf8'),
      () => true,
    );
    await until('the share hangs', () => hangsAt(point));
    expect(() => fs.existsSync(join(link, 'other'))).toThrow(`${point} does not respond`);
    expect(fs.readlinkSync(link)).toBe(point);
    release();
    expect(await reading).toBe('text');
    expect(hangsAt(point)).toBe(false);
  });

  test('a look at a pool has the right result or none, whichever call is abandoned', async () => {
    const { point } = await share();
    const agentDirectory = fs.realpathSync(temporaryDirectory());
    const root = join(agentDirectory, 'volumes');
    fs.mkdirSync(join(point, 'volumes'));
    fs.symlinkSync(join(point, 'volumes'), root);
    const place = new Place({ name: 'default', root, agentDirectory, awaitsOrders: () => false });
    const directories = new VolumeDirectories(agentDirectory, place);
    const layout = new VolumeLayout(agentDirectory, place);
    const db = { name: 'db', uid: 'uid-db', epoch: 1 };
    await directories.create(db.name, (staged) => {
      fs.mkdirSync(join(staged, 'data/table'), { recursive: true });
      labelVersion(staged, '0123456789abcdef'.repeat(2));
      return Promise.resolve({ format: 1, uid: db.uid, epoch: db.epoch });
    });
    await layout.withScratch(async (directory) => {
      fs.mkdirSync(join(directory, 'data'));
      layout.keep(directory, { ...db, reason: 'replaced', time: new Date().toISOString() });
    });
    const inspector = new Inspector({ place, directories, layout, memory: join(agentDirectory, 'memory') });
    const look = async (): Promise<unknown> => {
      await Promise.resolve(); // The state of a place lasts until then.
      return [
        [place.report(), place.warning],
        inspector.inspect(db, ownMountPoints(), []),
        inspector.lineageOf(db),
        directories.list(),
        layout.kept(),
        [versionLabelIn(directories.pathOf(db.name)), realPathOf(join(root, db.name))],
      ];
    };
    await look();
    const original = Reflect.get(Deputy.prototype, 'ask');
    const ask = spyOnDeputies();
    const expected = await look();
    const calls = ask.mock.calls.length;
    expect(calls).toBeGreaterThan(30);

    const wrong = [];
    for (let abandoned = 0; abandoned < calls; abandoned += 1) {
      let count = 0;
      let name = '';
      ask.mockImplementation(function (this: Deputy, call, limitMs) {
        if (count === abandoned) name = `${call.name} ${String(call.args[0])}`;
        return count++ === abandoned ? undefined : original.call(this, call, limitMs);
      });
      const found = await look().catch(({ code }) => (code === silentCode ? expected : code));
      if (JSON.stringify(found) !== JSON.stringify(expected)) wrong.push({ name, found });
    }
    expect(wrong).toEqual([]);
  });
});
