// Volumes whose changes are tracked, with the kernel's inotify: what a copy visits, and the writes that have no event.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { mappedInodesOf, openInodesOf } from '../../agent/volumes/pausing/processes.ts';
import { unmount } from './disks.ts';
import { ageStamps, awaitTick, differences, isRoot, newRig, overwrite, watchLookups } from './rig.ts';

async function trackedLibrary() {
  onTestFinished(ageStamps());
  const rig = newRig(undefined, { isTracked: true });
  const photos = Array.from({ length: 300 }, (_, at) => [`albums/${at % 10}/${at}.jpg`, `photo ${at}`]);
  const volume = rig.volume('library', { ...Object.fromEntries(photos), db: 'rows' });
  const holder = await rig.holder();
  /** Returns the photos that the owner has looked at up to the end of its pause. */
  const copy = async (): Promise<string[]> => {
    const visited = new Set<string>();
    const endWatch = (rig.writers.onResume = watchLookups((path) => visited.add(path)));
    const { warnings } = await rig.push([volume], [holder]).finally(endWatch);
    expect([...warnings, ...differences(volume.data, holder.dataOf(volume))]).toEqual([]);
    awaitTick(rig.root);
    return [...visited].filter((path) => path.endsWith('.jpg')).toSorted();
  };
  await copy();
  return { rig, holder, volume, copy, at: (path: string) => join(volume.data, path) };
}

const watcher = (): number => Number(execFileSync('pgrep', ['-n', '-P', String(process.pid), '-x', 'perl']));

/** Writes to a file through a mapping, and stays until its input ends. */
const mapper = `import mmap, sys
with open(sys.argv[1], 'r+b') as file: memory = mmap.mmap(file.fileno(), 0)
memory[0:5] = b'PHOTO'; print(flush=True); sys.stdin.read()`;

test('a copy visits only what has changed, also what changes just before its pause', async () => {
  const { rig, copy, at } = await trackedLibrary();
  expect(await copy()).toEqual([]);
  rig.writers.whileRunning = () => fs.appendFileSync(at('db'), 'row');
  rig.writers.onPause = () => {
    fs.mkdirSync(at('albums/new/day'), { recursive: true });
    fs.writeFileSync(at('albums/new/day/a.jpg'), 'new');
    fs.truncateSync(at('albums/1/1.jpg'), 2);
  };
  expect(await copy()).toEqual(['/albums/1/1.jpg', '/albums/new/day/a.jpg']);
  expect(rig.writers.pauses).toBe(1);
});

test('a write through a mapping is found after the mapping has ended, and while it lasts', async () => {
  const { rig, copy, at } = await trackedLibrary();
  execFileSync('python3', ['-c', mapper, at('albums/1/1.jpg')], { input: '' });
  expect(await copy()).toEqual(['/albums/1/1.jpg']);
  const pids: number[] = [];
  const pause = rig.writers.pause.bind(rig.writers);
  rig.writers.openInodes = async () => openInodesOf(pids);
  rig.writers.mappedInodes = async () => (fs.appendFileSync(at('db'), 'row'), mappedInodesOf(pids));
  rig.writers.pause = async () => {
    const child = spawn('python3', ['-c', mapper, at('albums/2/2.jpg')]);
    onTestFinished(() => void child.kill());
    pids.push(child.pid ?? 0);
    await once(child.stdout, 'data');
    return pause();
  };
  expect(await copy()).toEqual(['/albums/2/2.jpg']);
});

test.each(['an overflow of the queue', 'the death of the watcher'])(
  'after %s, all files are visited once',
  async (loss) => {
    const { copy, at } = await trackedLibrary();
    const pid = watcher();
    process.kill(pid, 'SIGSTOP');
    const queueMax = Number(fs.readFileSync('/proc/sys/fs/inotify/max_queued_events', 'utf8'));
    for (let event = 0; event <= queueMax; event++) overwrite(at('db'), 0, 'R');
    overwrite(at('albums/3/3.jpg'), 0, 'PHOTO');
    process.kill(pid, loss.includes('overflow') ? 'SIGCONT' : 'SIGKILL');
    expect(await copy()).toHaveLength(300);
    expect(await copy()).toEqual([]);
  },
);

test('a write is found although its events have a name that the file has lost', async () => {
  const { rig, copy, at } = await trackedLibrary();
  const file = fs.openSync(at('upload'), 'w');
  fs.linkSync(at('upload'), at('albums/new.jpg'));
  fs.rmSync(at('upload'));
  rig.writers.openInodes = async () => openInodesOf([process.pid]);
  await copy();
  fs.writeSync(file, 'photo');
  fs.closeSync(file);
  expect(await copy()).toEqual(['/albums/new.jpg']);
});

test('idle hard links are not visited, and a write through one name reaches the others', async () => {
  const { copy, at } = await trackedLibrary();
  fs.linkSync(at('albums/5/5.jpg'), at('best.jpg'));
  await copy();
  expect(await copy()).toEqual([]);
  overwrite(at('best.jpg'), 0, 'PHOTO');
  expect(await copy()).toEqual(['/albums/5/5.jpg', '/best.jpg']);
});

test.skipIf(!isRoot)('a mount that is replaced at its path is watched, too', async () => {
  const { rig, copy, at } = await trackedLibrary();
  fs.mkdirSync(at('disk'));
  for (const source of [rig.place(), rig.place()]) {
    fs.mkdirSync(join(source, 'album'), { recursive: true });
    execFileSync('mount', ['--bind', source, at('disk')]);
    try {
      await copy();
      fs.writeFileSync(at('disk/album/new.jpg'), source);
      expect(await copy()).toEqual(['/disk/album/new.jpg']);
    } finally {
      unmount(at('disk'));
    }
  }
});

test('the slow check finds a write through a name outside the volume', async () => {
  const { rig, copy, at } = await trackedLibrary();
  const outside = rig.place();
  fs.linkSync(at('albums/4/4.jpg'), outside);
  overwrite(outside, 0, 'PHOTO');
  fs.rmSync(outside);
  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + 3_600_000);
  expect(await copy().finally(() => clock.mockRestore())).toHaveLength(300);
});
