// A choice of the user that this browser remembers. Where storage is blocked, it lasts as long as the page.

import { Signal } from '../signal.ts';

export function preference(name: string, initial: string): Signal<string> {
  const key = `orion.${name}`;
  const signal = new Signal(initial);
  try {
    signal.set(localStorage.getItem(key) ?? initial);
    signal.subscribe((value) => localStorage.setItem(key, value));
  } catch {
    // storage is blocked
  }
  return signal;
}
