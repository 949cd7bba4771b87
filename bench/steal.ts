// How much CPU time the host of a virtual machine withheld from it. Such time slows down whatever is measured.

import { existsSync, readFileSync } from 'node:fs';

const statFile = '/proc/stat';

/** Starts to count. The function gives the stolen share of the time that programs wanted since, from 0 to 1; 0 where it is not known. */
export function stealMeter(): () => number {
  if (!existsSync(statFile)) return () => 0;
  const before = ticksNow();
  return () => {
    const { used, stolen } = ticksNow();
    return (stolen - before.stolen) / Math.max(1, used - before.used + stolen - before.stolen);
  };
}

function ticksNow(): { readonly used: number; readonly stolen: number } {
  const ticks = readFileSync(statFile, 'latin1').split(/\s+/, 9).slice(1).map(Number);
  const [user = 0, nice = 0, system = 0, _idle, _ioWait, irq = 0, softIrq = 0, stolen = 0] = ticks;
  return { used: user + nice + system + irq + softIrq, stolen };
}
