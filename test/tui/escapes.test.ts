import { expect, test } from 'vitest';
import type { OrionObject } from '../../src/model/objects.ts';
import { demoObjects } from './demo.ts';
import { Driver } from './driver.ts';

const markup = '<b>{red-fg}';
const text = `${markup}\u001B[2J\u009B\u202E`;

const items = JSON.parse(JSON.stringify(demoObjects), (key, value: unknown) => {
  if (key === 'labels') return { odd: text };
  return key === 'message' ? text : value;
}) as readonly OrionObject[];

test.for(['pulse', 'services', 'nodes', 'events', 'timeline', 'describe pi-1'])(
  ':%s shows markup and escapes in labels and messages as text',
  (view) => {
    const driver = Driver.live({ width: 150 });
    driver.take({ kind: 'reset', items, resourceVersion: '20000' });
    driver.type(`:${view}`);
    expect(driver.text()).toContain(markup);
    expect(driver.text()).not.toMatch(/(?!\n)[\p{Cc}\u202E]/u);
  },
);
