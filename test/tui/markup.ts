// The demo's objects with markup and terminal escapes in every text that users or programs choose.

import { demoObjects } from './demo.ts';

export const tags = '{bold}<b>';

/** It would set the title, clear the screen, hide text and turn the writing direction. */
export const markup = `${tags}\u001b]0;title\u0007\u001b[2J\u009b8m\r\u202e`;

/** Matches a character that a terminal obeys. */
export const obeyed = /[^\P{Cc}\n\t]|\u202e/u;

const freeTexts = new Set(['message', 'reason', 'data', 'owner', 'entry', 'address', 'path']);

export const markedObjects = JSON.parse(JSON.stringify(demoObjects), (key, value: unknown) => {
  if (key === 'labels' || key === 'env') return { ...(value as object), [markup]: markup };
  if (value === 'api') return `api${markup}`; // the name of a service
  return freeTexts.has(key) && typeof value === 'string' ? markup + value : value;
}) as typeof demoObjects;
