// A proxy takes over from one that runs as another user (courier-main.ts). That user may also run services, so the new proxy takes only its
// sockets. Its state comes from the agent's greeting.

import { assert } from '../lib/assert.ts';
import { offerSchema, toProxySchema } from '../protocol/agent/proxy-link.ts';
import type { Heir } from './replacement.ts';

/** `greeting`: the messages that the agent sends first on a link. */
export function adopt(heir: Heir, greeting: Promise<unknown>): Heir {
  return {
    prepare: async (estate) => {
      const { relayPort, tcp, udp } = offerSchema.parse(estate);
      const messages = toProxySchema.array().parse(await greeting);
      const [attachment] = messages;
      assert(attachment?.type === 'attach', 'a greeting begins with the attachment');
      const told = messages.map((message) => ({ attachment, message }));
      await heir.prepare({ version: attachment.version, relayPort, tcp, udp, told });
    },
    inherit: (key, socket) => heir.inherit(key, socket),
    takeOver: () => heir.takeOver(),
  };
}
