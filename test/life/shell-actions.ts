// The actions that need root on a machine, and so real agents: a takeover, and a trip to Compose and back.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { present } from '../../src/lib/assert.ts';
import type { Volume } from '../../src/model/objects.ts';
import { app } from './app.ts';
import { writeFromHost } from './host-writes.ts';
import { Broken, failoverSeconds, type Reply, tokenIn, type User, within } from './user.ts';

const startSeconds = 120;

function succeeded({ ok, text }: Reply): string {
  if (!ok) throw new Broken('effect', `a command of the manual fails: ${text}`);
  return text;
}

/** One of two machines is off. If that was not the voter, the command must refuse. */
export async function takeOver(user: User): Promise<void> {
  const { diary, homelab } = user;
  const survivor = homelab.machines.find((name) => name !== diary.off);
  const hasLeader = (await homelab.get('nodes')) !== undefined;
  const reply = await user.orion('cluster takeover --yes', survivor);
  if (hasLeader) {
    if (reply.ok && !diary.mustRejoin) throw new Broken('effect', `a takeover from a leader: ${reply.text}`);
    return;
  }
  diary.mustRejoin = true;
  if (succeeded(reply).includes('cannot fail over') || diary.runs.has(false) || diary.mayNeedUser) return;
  if (!(await within(failoverSeconds, async () => (await homelab.page()) !== undefined)))
    throw new Broken('effect', 'the takeover has succeeded, but the app does not serve');
}

export async function rejoin(user: User, machine: string): Promise<void> {
  const token = tokenIn(succeeded(await user.orion('cluster invite')));
  succeeded(await user.orion(`cluster join ${token}`, machine));
  user.diary.mustRejoin = false;
}

/** `adopt` leaves a container whose policy it cannot turn off, and Podman before 5.1 cannot. */
function dropRestartPolicy(directory: string): void {
  for (const file of ['compose.yaml', 'compose.override.yaml'].map((name) => join(directory, name)))
    writeFileSync(file, readFileSync(file, 'utf8').replaceAll(/"?unless-stopped"?/g, '"no"'));
}

async function volumeNames({ homelab }: User): Promise<readonly string[]> {
  const { items } = present(await homelab.get<{ items: Volume[] }>('volumes'), 'the volumes are listed');
  return items.map(({ metadata }) => metadata.name);
}

/**
 * Ejects the app on `machine`, writes to it under Compose, adopts it there, and writes to it from the host. It must keep its version, edit and rows throughout.
 * The project gets another name, since the volumes of the app stay. It is then deleted, and the app starts again on those.
 */
export async function ejectAndAdopt(user: User, machine: string, hostStory: string): Promise<void> {
  const { diary, homelab } = user;
  const [page, data, volumes] = [await homelab.page(), await user.liveData(), await volumeNames(user)];
  const continues = async (where: string): Promise<void> => {
    if (!(await within(startSeconds, async () => isDeepStrictEqual(await homelab.page(machine), page))))
      throw new Broken('serves', `the app does not serve ${JSON.stringify(page)} ${where}`);
  };
  const project = `trip-${diary.lastRow}`;
  const directory = join(homelab.directory, project);
  succeeded(await user.orion(`eject ${app} ${directory}`, machine));
  dropRestartPolicy(directory);
  succeeded(await user.compose(`--project-name ${project} up --detach`, machine, directory));
  await continues('under Compose');
  const row = (diary.lastRow += 1);
  const rows = [...(data?.rows ?? []), ...((await homelab.write(row, machine)) ? [row] : [])];

  const adoption = succeeded(await user.orion(`adopt ${directory} --yes`, machine));
  if (!adoption.includes(`adopted: ${project}`)) throw new Broken('effect', `it is not adopted: ${adoption}`);
  await continues('after its adoption');
  const adopted = (await volumeNames(user)).filter((name) => !volumes.includes(name));
  const all = await Promise.all(adopted.map((name) => homelab.read('live', name)));
  const volume = adopted.find(
    (_name, at) =>
      all[at] !== undefined &&
      rows.every((each) => all[at]?.rows.includes(each)) &&
      all[at].created === page?.created,
  );
  if (volume === undefined)
    throw new Broken(
      'writes',
      `none of the adopted volumes ${adopted.join(' ')} has the rows ${rows.join(' ')}`,
    );
  const converted = {
    app: `app/${project}`,
    home: machine,
    directory: join(directory, 'data', user.dataVolume),
    volume,
  };
  await writeFromHost(user, converted, hostStory);

  succeeded(await user.orion(`delete app ${project} --yes`));
  succeeded(await user.compose(`--project-name ${project} down`, machine, directory));
  succeeded(await user.orion('adopt --yes', machine)); // It frees the port that the machine has kept for the project.
  for (const name of adopted) succeeded(await user.orion(`delete volume ${name} --yes`));
  succeeded(await user.orion(`start ${app} --wait --timeout 90s`));
}
