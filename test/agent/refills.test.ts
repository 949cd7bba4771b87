// What keeps an original from overwriting newer data in its volume. test/apps/compose-files.test.ts has the whole journey.

import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { checksumOf, findEdit, seal } from '../../agent/volumes/conversion/edits.ts';
import { Surveyor } from '../../agent/volumes/conversion/survey.ts';
import { HostPaths } from '../../agent/volumes/host-paths/host-paths.ts';
import { ask, type Wish } from '../../agent/volumes/host-paths/request.ts';
import { reviewIdleVolumes } from '../../src/cli/commands/services/protect/idle-volumes.ts';
import type { SurveyBody } from '../../src/model/volumes/conversion-schema.ts';
import { quickTool } from '../../src/platform/process/run.ts';
import { removeTestDirectory } from '../e2e/leftovers.ts';
import { until } from '../e2e/until.ts';

/** A node with the converted path of an app that does not exist. */
function machine() {
  const root = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'orion-refills-')));
  onTestFinished(() => removeTestDirectory(root));
  const [agentDirectory, path, data] = [
    join(root, 'agent'),
    join(root, 'notes/data'),
    join(root, 'agent/volumes/data/data'),
  ];
  const [name, uid, app, node] = ['data', 'u1', 'notes', 'n1'];
  const order = { name, uid, app, node, path, isFile: false, view: 'volume', isUsed: false } as const;
  const orders = { current: { paths: [{ ...order, isUsed: false }] } };
  const volume: { uid: string; operation?: { id: string } } = { uid };
  const readAt = new Date().toISOString();
  for (const file of [join(path, 'rows'), join(data, 'rows')]) {
    fs.mkdirSync(dirname(file), { recursive: true });
    fs.writeFileSync(file, 'january');
  }

  /** `more`: further options. */
  function hostPaths(more: object = {}): HostPaths {
    const parts = {
      orders,
      ownership: {
        groupOf: () => ({ volumes: [volume] }),
        has: () => true,
        awaitsPromotion: () => false,
        isHandedOver: () => false,
      },
      faults: { faultOf: () => undefined },
      directories: { hasData: () => true, isOnDevice: () => false, dataOf: () => data },
    };
    const options = {
      directory: agentDirectory,
      lease: { file: join(root, 'lease') },
      isUsed: () => false,
      assigned: () => [],
      ...more,
    };
    const paths = new HostPaths(parts as never, options as never);
    onTestFinished(() => paths.close());
    return paths;
  }

  function surveyorOf(paths: HostPaths): Surveyor {
    const site = { root, obstacle: () => undefined };
    const layout = { entriesOf: () => [], sites: { named: () => site, present: () => [] } };
    return new Surveyor(
      { agentDirectory, nodeId: node, engine: { ask: async () => [] } } as never,
      { place: { root }, layout, paths } as never,
    );
  }

  /** What the next start does with the volume. */
  async function review(): Promise<{ refills: number; conflicts: readonly string[] }> {
    const surveyor = surveyorOf(hostPaths());
    const survey = async (_: string, body: SurveyBody): Promise<unknown> => ({
      ...(await surveyor.survey(body)),
      spareBytes: Infinity,
    });
    const draft = {
      name: app,
      services: [],
      data: { volumes: new Set([name]), composeServices: [], converted: new Map() },
    };
    const original = { app, node, source: { kind: 'path', path }, readAt, view: 'volume', stage: 'returned' };
    const { plan, conflicts } = await reviewIdleVolumes(
      { client: { survey }, draft, nodes: [] } as never,
      {
        home: {},
        plan: { rows: [], conversions: [] },
        volumes: [{ metadata: { name }, spec: {}, status: { original, usedBy: [] } }],
      } as never,
    );
    return { refills: plan.conversions.length, conflicts };
  }

  const request = (wish: Wish): Promise<unknown> => ask({ agentDirectory, uid, order, wish });
  return { agentDirectory, path, data, volume, orders, hostPaths, surveyorOf, review, request };
}

/** File times lag behind the clock. */
async function write(directory: string, text: string): Promise<void> {
  const [file, beforeMs] = [join(directory, 'rows'), Date.now()];
  await until('the file is newer', () => {
    fs.writeFileSync(file, text);
    return fs.statSync(file).ctimeMs > beforeMs + 1;
  });
}

test.skipIf(process.platform !== 'linux')(
  'a write is found although the clock was ahead at the conversion',
  async () => {
    const { agentDirectory, path } = machine();
    const moment = { agentDirectory, path, time: new Date(Date.now() + 86_400_000).toISOString() };
    seal(moment, await checksumOf(path, quickTool));
    expect(await findEdit(moment, quickTool)).toEqual({});
    await write(path, 'february');
    expect(await findEdit(moment, quickTool)).toEqual({ edited: path });
    // An import has read it again.
    const time = new Date(Date.now() + 60_000).toISOString();
    expect(await findEdit({ ...moment, time }, quickTool)).toEqual({});
  },
);

describe.skipIf(process.platform !== 'linux')('the path of a deleted app', () => {
  test('fills its volume again only if it has got all files of that volume', async () => {
    const { path, data, review, request } = machine();
    const refusal = { refills: 0, conflicts: [expect.stringContaining('may lack data that the volume has')] };
    await write(path, 'february');
    expect(await review()).toEqual(refusal);

    await request({ kind: 'return', data, isDeleted: false });
    await write(path, 'march');
    expect(await review()).toEqual({ refills: 1, conflicts: [] });

    // The app has run again, and the changed path could not show the volume.
    await write(data, 'april');
    expect(await review()).toEqual(refusal);
  });

  test.for([
    { wish: 'show', isCovered: undefined, phase: undefined },
    { wish: 'hide', isCovered: true, phase: 'covered' },
  ])(
    'is surveyed after the request to $wish it that began before the deletion',
    async ({ wish, isCovered, phase }) => {
      const { path, orders, hostPaths, surveyorOf } = machine();
      const setUsed = (isUsed: boolean): void => {
        orders.current.paths = orders.current.paths.map((one) => Object.assign({}, one, { isUsed }));
      };
      const paths = hostPaths({
        isUsable: () => wish === 'show',
        supervisor: () => ({ statuses: [], running: [] }),
        runtimes: { container: { engine: { ask: async () => [] } } },
        onChange: () => {},
      });
      setUsed(true);
      paths.review();
      paths.close(); // No later review returns the path.
      setUsed(false);
      const { findings } = await surveyorOf(paths).survey({
        originals: [{ source: { kind: 'path', path } }],
      });
      await until('the request has ended', () => !paths.isChanging('data'));
      expect([findings[0]?.isCovered, paths.recordAt(path)?.phase]).toEqual([isCovered, phase]);
    },
  );

  test('passes no late writes on to the data of a later restore', () => {
    const { volume, hostPaths } = machine();
    const paths = hostPaths();
    paths.onLastCopy(volume.uid, 'conversion');
    const hasLateWritesIn = (id: string): boolean => {
      volume.operation = { id };
      paths.review();
      return paths.isChanging('data');
    };
    expect(['conversion', 'restore'].map(hasLateWritesIn)).toEqual([true, false]);
  });
});
