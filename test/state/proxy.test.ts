import { expect, test } from 'vitest';
import { Lab } from './lab.ts';

const problem = 'service web cannot have TCP port 3000 on this machine: another program listens there.';

test('a node shows its proxy and what that cannot serve, also after its agent has registered again', () => {
  const lab = new Lab();
  const tell = (proxy: object): void =>
    void lab.run({ kind: 'node.proxy', fence: { term: lab.term }, node: 'node1', proxy });
  lab.register('node1');
  const proxy = { port: 7_000, dns: '127.53.0.1', problems: [problem] };
  tell(proxy);
  lab.register('node1');
  const { status } = lab.node('node1');
  expect(status.proxy).toEqual(proxy);
  expect(status.conditions).toContainEqual(
    expect.objectContaining({ type: 'Proxy', status: 'False', message: problem }),
  );
  tell({ port: 7_000 });
  expect(lab.node('node1').status).toMatchObject({ proxy: { port: 7_000 }, conditions: [{ type: 'Ready' }] });
});
