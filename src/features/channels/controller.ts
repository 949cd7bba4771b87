// On the leader: delivers the alerts of the state, and sends the heartbeats. Both pause while it cannot commit.

import type { Channel } from '../../model/objects.ts';
import type { Controller } from '../../server/control/leader-loop.ts';
import type { Peer } from '../../server/peer/peer.ts';
import { Delivery, type DeliveryOptions } from './delivery.ts';
import { testMessage } from './message.ts';

interface DeliveryController extends Controller {
  /** Sends a test message and records the result. Resolves to the reason of a failure. */
  readonly test: (channel: Channel) => Promise<string | undefined>;
}

export function deliveryController(
  peer: Pick<Peer, 'controlTerm' | 'quorumProblem' | 'proposeAsLeader'>,
  options: DeliveryOptions,
): DeliveryController {
  const { view, clock, send, onError } = options;
  let term = 0;
  const report = (
    { metadata: { name, resourceVersion } }: Channel,
    error: string | undefined,
  ): Promise<unknown> =>
    peer.proposeAsLeader(term, {
      kind: 'channel.report',
      fence: { term },
      name,
      resourceVersion,
      ...(error !== undefined && { error }),
    });
  const delivery = new Delivery(options, {
    sent: ({ metadata }, messages) =>
      peer.proposeAsLeader(term, {
        kind: 'alert.sent',
        fence: { term },
        channel: metadata.name,
        messages: messages.map(({ alert, id, state }) => ({ alert, id, state })),
      }),
    report,
  });
  return {
    start: (started) => void (term = started),
    stop: () => void (term = 0),
    test: async (channel) => {
      const { error, detail } =
        (await send(channel, [testMessage(channel.metadata.name, clock.wallMs())])) ?? {};
      if (error !== channel.status.failure?.message) await report(channel, error).catch(onError);
      return detail === undefined ? error : `${error}; the receiver says "${detail}"`;
    },
    tick: () => {
      const channels = view.table('channel');
      if (channels.size === 0 || peer.controlTerm() !== term || peer.quorumProblem() !== undefined) return;
      const incidents = [...view.table('alert').values()].flatMap(({ metadata, status }) =>
        status.incidents.map((incident) => ({ alert: metadata.name, incident })),
      );
      delivery.run([...channels.values()], incidents);
    },
  };
}
