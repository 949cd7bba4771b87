// Runs a benchmark: `npm run bench -- NAME [COUNT] [COUNT]`. Prints tables and then one JSON line per row to standard
// output, and progress to standard error.

import { benchAddress } from './address.ts';
import { benchAgents } from './agents.ts';
import { benchApi } from './api.ts';
import { benchAppFailover } from './app-failover.ts';
import { benchCatchUp } from './catch-up.ts';
import { benchChecks } from './checks.ts';
import { benchCli } from './cli.ts';
import { benchCost } from './cost/cost.ts';
import { benchCrossing } from './crossing.ts';
import { benchDaily, dailyUsage } from './daily/daily.ts';
import { benchFailover } from './failover.ts';
import { benchFlood } from './flood.ts';
import { benchHomelab } from './homelab/homelab.ts';
import { benchIdle } from './idle.ts';
import { benchLocked } from './locked.ts';
import { benchLostBox } from './lost-box.ts';
import { benchModels } from './models.ts';
import { benchLoss, benchOutages } from './outages/outages.ts';
import { benchPlug } from './plug/plug.ts';
import { benchPm2, benchPm2Start } from './pm2.ts';
import { benchPorts } from './ports/ports.ts';
import { benchProxy } from './proxy.ts';
import { benchPurge } from './purge.ts';
import { benchPush } from './push.ts';
import { benchReads } from './reads.ts';
import { benchScheduler } from './scheduler.ts';
import { benchSites } from './sites.ts';
import { benchStartUp } from './start-up.ts';
import { benchSteady } from './steady.ts';
import { stealMeter } from './steal.ts';
import { benchStorage } from './storage.ts';
import { benchSync } from './sync.ts';
import { benchTuiHeap } from './tui-heap.ts';
import { benchTui } from './tui.ts';
import { benchVolumes } from './volumes/volumes.ts';
import { benchWakeWasm } from './wake-wasm.ts';
import { benchWake } from './wake.ts';
import { benchWatch } from './watch.ts';
import { benchWear } from './wear.ts';
import { benchWebLink } from './web-link.ts';
import { benchWeb } from './web.ts';
import { benchWrites } from './writes/writes.ts';

const count = (byDefault: number, at = 3): number => Number(process.argv[at] ?? byDefault);

const benches: Readonly<
  Record<string, { readonly usage: string; readonly run: () => Promise<void> | void }>
> = {
  address: { usage: 'address [RUNS]', run: () => benchAddress(count(10)) },
  agents: {
    usage: 'agents [RUNS] [NODES]',
    run: () => benchAgents(count(3), process.argv[4] === undefined ? [10, 100, 500] : [count(0, 4)]),
  },
  api: { usage: 'api [VALUES OF EACH KEY] [ROUNDS]', run: () => benchApi(count(3), count(1, 4)) },
  'app-failover': {
    usage: 'app-failover [ROUNDS] [BUILD...]',
    run: () => benchAppFailover(count(3), process.argv.slice(4)),
  },
  'catch-up': {
    usage: 'catch-up [MEGABYTES] [SECONDS BETWEEN HAND-OVERS]',
    run: () => benchCatchUp(count(160), count(0, 4)),
  },
  checks: { usage: 'checks [REPLICAS] [PAIRS]', run: () => benchChecks(count(1_000), count(5, 4)) },
  cli: { usage: 'cli [ROUNDS] [BUILD...]', run: () => benchCli(count(20), process.argv.slice(4)) },
  cost: {
    usage: 'cost [PAIRS] [CONNECTIONS] [MAIN.JS OF ANOTHER BUILD]',
    run: () => benchCost(count(5), count(64, 4), process.argv[5]),
  },
  crossing: { usage: 'crossing', run: benchCrossing },
  daily: { usage: dailyUsage, run: () => benchDaily(process.argv.slice(3)) },
  failover: { usage: 'failover [RUNS]', run: () => benchFailover(count(50)) },
  flood: { usage: 'flood [SECONDS]', run: () => benchFlood(count(20)) },
  homelab: {
    usage:
      'homelab [rest] [boot] [plug] [--apps COUNT] [--seconds SECONDS] [--release VERSION] | homelab slow',
    run: () => benchHomelab(process.argv.slice(3)),
  },
  idle: { usage: 'idle [SECONDS] [BUILD...]', run: () => benchIdle(count(120), process.argv.slice(4)) },
  locked: { usage: 'locked [PAIRS] [FAILOVERS]', run: () => benchLocked(count(5), count(20, 4)) },
  loss: {
    usage: 'loss [ROUNDS] [PERCENT] [MAIN.JS...]',
    run: () => benchLoss(count(10), count(30, 4), process.argv.slice(5)),
  },
  'lost-box': { usage: 'lost-box [RUNS]', run: () => benchLostBox(count(20)) },
  models: { usage: 'models [PAIRS]', run: () => benchModels(count(200)) },
  outages: { usage: 'outages [ROUNDS]', run: () => benchOutages(count(3)) },
  plug: {
    usage: 'plug [SECONDS] [DIRECTORY OF ANOTHER BUILD]',
    run: () => benchPlug(count(300), process.argv[4]),
  },
  pm2: { usage: 'pm2 [SERVICES] [RESTARTS]', run: () => benchPm2(count(50), count(20, 4)) },
  'pm2-start': {
    usage: 'pm2-start [ROUNDS] [BUILD...]',
    run: () => benchPm2Start(count(5), process.argv.slice(4)),
  },
  ports: { usage: 'ports [PAIRS] [SECONDS]', run: () => benchPorts(count(3), count(2, 4)) },
  proxy: {
    usage: 'proxy [ROUNDS] [SECONDS] [PROXY OR BUILD...]',
    run: () => benchProxy(count(3), count(5, 4), process.argv.slice(5)),
  },
  purge: { usage: 'purge [ROUNDS] [MAIN.JS...]', run: () => benchPurge(count(3), process.argv.slice(4)) },
  push: { usage: 'push [PAIRS] [FILES]', run: () => benchPush(count(10), count(200, 4)) },
  reads: { usage: 'reads', run: benchReads },
  scheduler: {
    usage: 'scheduler [RUNS] [NODES]',
    run: () => benchScheduler(count(5), process.argv[4] === undefined ? [10, 100, 1_000] : [count(0, 4)]),
  },
  sites: { usage: 'sites [SITES] [MAIN.JS...]', run: () => benchSites(count(10), process.argv.slice(4)) },
  'start-up': {
    usage: 'start-up [OBJECTS] [MAIN.JS...]',
    run: () => benchStartUp(count(100_000), process.argv.slice(4)),
  },
  steady: { usage: 'steady [MINUTES]', run: () => benchSteady(count(10)) },
  storage: { usage: 'storage [ENTRIES]', run: () => benchStorage(count(1_000_000)) },
  sync: { usage: 'sync [RUNS]', run: () => benchSync(count(3)) },
  tui: { usage: 'tui [SECONDS]', run: () => benchTui(count(20)) },
  'tui-heap': { usage: 'tui-heap [THOUSANDS]', run: () => benchTuiHeap(count(2_000)) },
  volumes: { usage: 'volumes [COPIES] [PART...]', run: () => benchVolumes(count(5), process.argv.slice(4)) },
  wake: { usage: 'wake [PAIRS] [START DELAY MS]', run: () => benchWake(count(10), count(0, 4)) },
  'wake-wasm': {
    usage: 'wake-wasm [ROUNDS] [COMPONENT] [BUILD...]',
    run: () => benchWakeWasm(process.argv[4] ?? 'examples/wasm/app.wasm', count(5), process.argv.slice(5)),
  },
  watch: { usage: 'watch', run: benchWatch },
  wear: { usage: 'wear [IDLE MINUTES]', run: () => benchWear(count(5)) },
  web: { usage: 'web [SECONDS]', run: () => benchWeb(count(20)) },
  'web-link': {
    usage: 'web-link [LOADS] [MAIN.JS...]',
    run: () => benchWebLink(count(5), process.argv.slice(4)),
  },
  writes: { usage: 'writes [ROUNDS] [MAIN.JS...]', run: () => benchWrites(count(3), process.argv.slice(4)) },
};

const bench = benches[process.argv[2] ?? ''];
if (bench === undefined) {
  const usages = Object.values(benches).map(({ usage }) => usage);
  process.stderr.write(`usage: npm run bench -- ${usages.join(' | ')}\n`);
  process.exitCode = 2;
} else {
  const stolenShare = stealMeter();
  await bench.run();
  const percent = Math.round(stolenShare() * 100);
  if (percent > 0)
    process.stderr.write(`The host of this machine withheld ${percent} % of the CPU time (steal).\n`);
}
