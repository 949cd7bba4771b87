// A plugin that acts on events: a node that went down takes no replicas until an operator uncordons it.
//
//   [[plugin]]
//   name = "cordon"
//   command = ["node", "cordon.mjs"]
//   events = [{ kind = "Node", type = "Warning", reason = "NodeDown" }]
//   role = "admin"
//   acknowledges = true

import { createInterface } from 'node:readline';

const send = (message) => console.log(JSON.stringify(message));

for await (const line of createInterface({ input: process.stdin })) {
  const { type, id, event, status } = JSON.parse(line);
  if (type === 'event') {
    // With the event's id as its key, the request is applied once even if the event comes twice.
    send({ type: 'request', id, key: id, method: 'POST', path: `/api/nodes/${event.regarding.name}/cordon` });
  } else if (type === 'response') {
    const isDone = status === 200 || status === 404;
    send(isDone ? { type: 'ack', id } : { type: 'error', message: `cordon failed with status ${status}` });
  }
}
