// A stand-in for systemd on test machines (machine.ts): starts and stops units as far as those of orion go.
//
//   systemctl daemon-reload | enable UNIT… | disable [--now] UNIT… | start|restart|stop UNIT… | is-active UNIT… | boot

import { type ChildProcess, spawn } from 'node:child_process';
import {
  chownSync,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { identify, isAlive } from '../../agent/runtimes/process/process-table.ts';

const units = '/etc/systemd/system';
const enabled = join(units, 'multi-user.target.wants');
const running = '/run/units';
for (const directory of [enabled, running, '/var/log']) mkdirSync(directory, { recursive: true });

const valuesIn = (file: string): Map<string, string> =>
  new Map(
    [...readFileSync(file, 'utf8').matchAll(/^(\w+)=(.*)$/gm)].map(([, key = '', value = '']) => [
      key,
      value,
    ]),
  );

/** The process that keeps `unit` running. */
function supervisorOf(unit: string): number | undefined {
  const file = join(running, unit);
  if (!existsSync(file)) return undefined;
  const identity = JSON.parse(readFileSync(file, 'utf8'));
  return isAlive(identity) ? identity.pid : undefined;
}

async function stop(unit: string): Promise<void> {
  for (let pid = supervisorOf(unit); pid !== undefined; pid = supervisorOf(unit)) {
    process.kill(pid, 'SIGTERM');
    await sleep(50);
  }
}

function start(unit: string): void {
  if (supervisorOf(unit) !== undefined) return;
  const log = openSync(`/var/log/${unit}.log`, 'a');
  const file = process.argv[1] ?? '';
  const child = spawn(process.execPath, [file, 'supervise', unit], {
    detached: true,
    stdio: ['ignore', log, log],
  });
  writeFileSync(join(running, unit), JSON.stringify(identify(child.pid ?? 0)));
  child.unref();
}

/** Runs what the unit says as the user that it names, again and again. */
function supervise(unit: string): void {
  const service = valuesIn(join(units, unit));
  const [, , uid, gid] = readFileSync('/etc/passwd', 'utf8')
    .split('\n')
    .map((line) => line.split(':'))
    .find(([name]) => name === (service.get('User') ?? 'root')) as [string, string, string, string];
  const owner = { uid: Number(uid), gid: Number(gid) };
  const state = service.get('StateDirectory');
  if (state !== undefined) {
    mkdirSync(join('/var/lib', state), { recursive: true });
    chownSync(join('/var/lib', state), owner.uid, owner.gid);
  }
  const variables = valuesIn(service.get('EnvironmentFile') ?? '');
  const line = (service.get('ExecStart') ?? '').replace(
    /\$\{(\w+)\}/g,
    (_, name: string) => variables.get(name) ?? '',
  );
  const [command = '', ...args] = line.split(' ');
  let child: ChildProcess | undefined;
  let isStopping = false;
  const run = (): void => {
    // CONTAINER_HOST: agents of tests never find the containers of this machine.
    const { PATH, CONTAINER_HOST = 'unix:///nowhere/engine.sock' } = process.env;
    const env = { PATH, CONTAINER_HOST, ...Object.fromEntries(variables) };
    child = spawn(command, args, { ...owner, env, cwd: '/', stdio: 'inherit' });
    child.once('exit', () => {
      if (isStopping) process.exit();
      child = undefined;
      setTimeout(run, Number(service.get('RestartSec')) * 1_000);
    });
  };
  // `stop` repeats its signal. As with systemd, the unit has stopped only once its process has ended.
  process.on('SIGTERM', () => {
    if (child === undefined) process.exit();
    if (!isStopping) child.kill('SIGTERM');
    isStopping = true;
  });
  run();
}

const [verb, ...rest] = process.argv.slice(2);
const names = rest.filter((word) => !word.startsWith('--'));
switch (verb) {
  case '--version':
    process.stdout.write('systemd 255\n');
    break;
  case 'daemon-reload':
    break;
  case 'enable':
    for (const name of names) writeFileSync(join(enabled, name), readFileSync(join(units, name)));
    break;
  case 'disable':
    for (const name of names) rmSync(join(enabled, name), { force: true });
    if (rest.includes('--now')) for (const name of names) await stop(name);
    break;
  case 'restart':
    for (const name of names) await stop(name);
    for (const name of names) start(name);
    break;
  case 'start':
    names.forEach(start);
    break;
  case 'stop':
    for (const name of names) await stop(name);
    break;
  case 'is-active':
    process.exitCode = names.every((name) => supervisorOf(name) !== undefined) ? 0 : 3;
    break;
  case 'show': // Only ActiveState.
    process.stdout.write(supervisorOf(names.at(-1) ?? '') === undefined ? 'inactive\n' : 'active\n');
    break;
  case 'boot':
    readdirSync(enabled).forEach(start);
    break;
  case 'supervise':
    supervise(names[0] ?? '');
    break;
  default:
    process.stderr.write(`no such command here: ${verb}\n`);
    process.exitCode = 1;
}
