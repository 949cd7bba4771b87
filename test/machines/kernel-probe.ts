// A service with limits and a volume on the first machine, and what that machine's kernel does to it.
// The service is a shell that reads its commands from a FIFO, so a process and a container run the same ones.

import assert from 'node:assert/strict';
import type { Event, Volume } from '../../src/model/objects.ts';
import { until } from '../e2e/until.ts';
import { apply, dataOf, first, replicasOf, second } from './fleet.ts';

export const tasksMax = 40;
const limits = { cpu: 0.2, memory: 48 * 1024 ** 2 };
const periodUs = 100_000;

/** The numbers of a cgroup's file of `KEY VALUE` lines. */
async function countersIn(file: string): Promise<(key: string) => number> {
  const text = await first.root(`cat ${file}`);
  return (key) => Number(new RegExp(`^${key} (\\d+)$`, 'm').exec(text)?.[1] ?? assert.fail(text));
}

/** Runs a command, and prints whether the kernel announced a change of a file meanwhile. Polling could miss a short pause. */
const watcher = `const [, file, command, ...args] = process.argv;
  let hasChanged = false;
  const watch = fs.watch(file, () => (hasChanged = true));
  child_process.execFile(command, args, (error) => {
    if (error) throw error;
    watch.close();
    console.log(hasChanged);
  });`;

export class Probe {
  readonly name: 'process' | 'container';
  readonly #fifo: string;
  readonly #data: string;

  constructor(name: Probe['name']) {
    this.name = name;
    this.#fifo = `/srv/probes/${name}`;
    this.#data = `${dataOf(first)}/agent/volumes/${name}/data`;
  }

  async start(): Promise<void> {
    const { name } = this;
    await first.root(`mkdir -p /srv/probes; mkfifo -m 666 ${this.#fifo}`);
    const runtime = {
      process: { mounts: [{ volume: name }] },
      container: {
        image: 'localhost/postgres',
        container: { pull: 'never' },
        env: { ORION_VOLUME_CONTAINER: '/data' },
        mounts: [
          { volume: name, target: '/data' },
          { source: '/srv/probes', target: '/srv/probes' },
        ],
      },
    }[name];
    const command = ['/bin/sh', '-c', `exec /bin/sh -s ${name} <> ${this.#fifo}`];
    const service = { name, command, resources: { limits }, ...runtime };
    await apply(service, { volumes: [{ name, everySeconds: 3_600, pauseSeconds: 60 }] });
    await this.untilLimited();
  }

  /** Returns the directory of its cgroup. */
  untilLimited(): Promise<string> {
    return until(`the ${this.name} runs with its limits`, async () => {
      const group = await this.#cgroup();
      assert.deepEqual(
        (await first.root(`cd ${group}; cat cpu.max memory.max memory.swap.max`)).split('\n'),
        [`${limits.cpu * periodUs} ${periodUs}`, String(limits.memory), '0'],
      );
      return group;
    });
  }

  async assertThrottled(): Promise<void> {
    const file = `${await this.#cgroup()}/cpu.stat`;
    const before = await countersIn(file);
    await this.#run('while :; do :; done &');
    await until('a busy loop is throttled to its share', async () => {
      const now = await countersIn(file);
      const added = (key: string): number => now(key) - before(key);
      const cores = added('usage_usec') / (added('nr_periods') * periodUs);
      assert.ok(added('nr_throttled') >= 20 && cores < limits.cpu * 1.5, `it used ${cores} cores`);
      return true;
    });
    await this.#run('kill $!; wait');
  }

  async assertForkFails(): Promise<void> {
    const group = await this.#cgroup();
    const limited = this.name === 'process' ? '/sys/fs/cgroup/system.slice/orion-replicas.service' : group;
    assert.equal(await first.root(`cat ${limited}/pids.max`), String(tasksMax));
    const shell = await this.#pid();
    // The subshell exits when a fork fails.
    await this.#run(`(i=0; while [ $((i += 1)) -le ${2 * tasksMax} ]; do sleep 600 & done)`);
    // Depending on its version, the kernel counts a refusal in the cgroup that forks, or in the one with the limit.
    await until('the kernel has refused a fork', async () =>
      /^max [1-9]/m.test(await first.root(`find ${limited} -name pids.events -exec cat {} +`)),
    );
    const tasks = Number(await first.root(`cat ${limited}/pids.current`));
    assert.ok(tasks > tasksMax / 2 && tasks <= tasksMax, `${tasks} tasks`);
    await first.root(`grep -vx ${shell} ${group}/cgroup.procs | xargs kill || true`);
  }

  async assertKilled(): Promise<void> {
    const before = await this.#cgroup();
    await this.#run('text=x; while :; do text=$text$text; done');
    await until('the kernel has killed it at the limit of its cgroup', async () =>
      (await first.root('dmesg')).includes(`oom_memcg=${before.replace('/sys/fs/cgroup', '')},`),
    );
    await until('an event reports that', async () => {
      const { items } = JSON.parse(await first.type('orion get events -o json')) as { items: Event[] };
      return items.some(
        ({ spec }) => spec.reason === 'OutOfMemory' && spec.message.includes(` of ${this.name} `),
      );
    });
    await until('it runs again', async () => (await replicasOf(this.name))[0]?.status.state === 'running');
    assert.notEqual(await this.untilLimited(), before);
  }

  /** It appends to two files in turn. A copy that reads them at different moments shows a gap. */
  async assertFrozenForCopy(): Promise<void> {
    const { name } = this;
    const group = await this.#cgroup();
    await until(
      'the volume has a copy',
      async () => (await this.#volume()).status.copies?.[0]?.epoch !== undefined,
    );
    await this.#run(`cd $ORION_VOLUME_${name.toUpperCase()}; while :; do echo >> a; echo >> z; done &`);
    await this.#untilLongerThan(0);
    // Since the cgroup stays populated, only the freezer changes this file.
    const watch = `/opt/orion-releases/*/bin/node -e '${watcher}' ${group}/cgroup.events`;
    assert.equal(await first.type(`${watch} orion volume copy ${name}`), 'true', 'its cgroup was frozen');
    const { metadata, status } = await this.#volume();
    assert.equal(status.pause?.method, 'pause');
    const sizes = await second.root(
      `cd ${dataOf(second)}/agent/volumes/.copies/${metadata.uid}/data; stat -c %s a z`,
    );
    const [a = 0, z = 0] = sizes.split('\n').map(Number);
    assert.ok(z > 0 && (a === z || a === z + 1), `the copy has ${a} and ${z} lines`);
    await this.#untilLongerThan(await this.#lines());
    assert.equal(await this.#cgroup(), group, 'it was not restarted');
    await this.#run('kill $!');
  }

  #pid(): Promise<string> {
    return first.root(`pgrep -oxf '/bin/sh -s ${this.name}'`);
  }

  async #cgroup(): Promise<string> {
    return `/sys/fs/cgroup${await first.root(`cut -d: -f3 /proc/${await this.#pid()}/cgroup`)}`;
  }

  /** Does not wait for the line to end. */
  async #run(line: string): Promise<void> {
    await first.root(`echo '${line}' > ${this.#fifo}`);
  }

  async #volume(): Promise<Volume> {
    return JSON.parse(await first.type(`orion get volume ${this.name} -o json`)) as Volume;
  }

  async #lines(): Promise<number> {
    return Number(await first.root(`stat -c %s ${this.#data}/z`));
  }

  #untilLongerThan(lines: number): Promise<unknown> {
    return until('it writes', async () => (await this.#lines()) > lines);
  }
}
