// With `--keep`, the daily benchmark writes scripts that enter its machines and repeat its rows, and waits for them.

import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { messageOf } from '../../src/lib/errors.ts';
import { quote } from '../../src/lib/shell.ts';
import { entranceOf } from '../homelab/isolated.ts';
import { profileOf, type Side } from './side.ts';

type Print = (text: string) => void;

function writeScript(path: string, command: readonly string[], args: string): void {
  writeFileSync(path, `#!/bin/sh\nexec ${command.map(quote).join(' ')} ${args}\n`, { mode: 0o700 });
}

/** Resolves when the user ends it. */
export async function keep(
  directory: string,
  sides: readonly Side[],
  measure: (args: readonly string[], print: Print) => Promise<unknown>,
): Promise<void> {
  for (const machine of sides.flatMap(({ machines }) => machines)) {
    const bash = ['bash', '-c', '. "$0"; eval "${*:-exec bash --rcfile $0}"', profileOf(machine)];
    writeScript(
      join(machine.directory, 'enter'),
      [entranceOf(directory), ...machine.entrance, ...bash],
      '"$@"',
    );
  }
  const socket = join(directory, 'socket');
  const curl = ['curl', '--silent', '--no-buffer', '--noproxy', '*', '--unix-socket', socket, 'http://daily'];
  writeScript(join(directory, 'daily'), curl, '--data-raw "$*"');

  async function obey([verb, ...args]: readonly string[], print: Print): Promise<void> {
    if (verb === 'run') await measure(args, print);
    else if (verb === 'restart') await Promise.all(sides.map((side) => side.restart(args)));
    else if (verb === 'end') server.close();
    else print('usage: daily run|restart|end\n');
  }
  const server = createServer((request, response) => {
    void text(request)
      .then((line) => obey(line.split(' '), (part) => void response.write(part)))
      .catch((error: unknown) => response.write(`${messageOf(error)}\n`))
      .finally(() => response.end());
  });
  await once(server.listen(socket), 'listening');
  const names = sides.map(
    ({ name, machines }) => `${name} has ${machines.map((one) => one.name).join(', ')}`,
  );
  process.stdout.write(`The machines keep running: ${names.join('; ')}. Their directories have their logs.
  ${directory}/node-1/enter [SCRIPT]
      runs Bash there, with the functions of bench/daily/shell.sh
  ${directory}/daily run ROW|GROUP... [--rounds COUNT]
  ${directory}/daily restart [NAME=VALUE|OPTION OF NODE]...
      restarts the peers and agents, as after a build, or with --cpu-prof --cpu-prof-dir=DIR
  ${directory}/daily end
`);
  await once(server, 'close');
}
