// Runs after two jobs, so its standard input is a JSON object with the output of each.

import { json } from 'node:stream/consumers';

const { total, frequent } = await json(process.stdin);
const words = frequent.match(/[a-z]+/g) ?? [];
console.log(`${Number(total)} words; most frequent: ${words.join(', ')}`);
