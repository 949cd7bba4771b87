// Reads request bodies into memory: the model's name may come last, and a retry sends the body again.
// Owns: the memory budget. A buffer grows as data arrives, so a large Content-Length alone reserves nothing.

import type { Exchange } from '../http/exchange.ts';
import { bodyTooLarge } from '../http/pages.ts';
import { ModelError, overloaded } from './errors.ts';
import { gatewayLimits } from './limits.ts';

export class Bodies {
  #freeBytes: number = gatewayLimits.bodiesBytesMax;

  /** The body counts against the budget until `closed` aborts. */
  async read(exchange: Exchange, routeBytesMax: number | undefined, closed: AbortSignal): Promise<Buffer> {
    const { body, bodyLength } = exchange;
    const bytesMax = Math.min(routeBytesMax ?? gatewayLimits.bodyBytesMax, gatewayLimits.bodiesBytesMax);
    const tooLarge = (): ModelError => new ModelError(413, 'request_too_large', bodyTooLarge(bytesMax));
    if ((bodyLength ?? 0) > bytesMax) throw tooLarge();
    let buffer = Buffer.alloc(0);
    if (body === undefined) return buffer;
    exchange.continue();
    return new Promise((resolve, reject) => {
      const stop = (error: unknown): void => {
        clearTimeout(timer);
        body.off('data', onData);
        this.#freeBytes += buffer.length;
        buffer = Buffer.alloc(0);
        reject(error);
      };
      const onData = (data: Buffer): void => {
        const length = exchange.bytesIn + data.length;
        if (length > bytesMax) return stop(tooLarge());
        if (length > buffer.length) {
          const capacity = Math.min(length * 2, bodyLength ?? bytesMax);
          if (capacity - buffer.length > this.#freeBytes) return stop(overloaded());
          this.#freeBytes -= capacity - buffer.length;
          const larger = Buffer.allocUnsafe(capacity);
          buffer.copy(larger, 0, 0, exchange.bytesIn);
          buffer = larger;
        }
        exchange.bytesIn += data.copy(buffer, exchange.bytesIn);
      };
      const timer = setTimeout(
        () => stop(new ModelError(408, 'request_timeout', 'Timed out waiting for the request body.')),
        gatewayLimits.uploadMs,
      );
      closed.addEventListener('abort', () => stop(closed.reason));
      body.on('data', onData).once('end', () => {
        clearTimeout(timer);
        resolve(buffer.subarray(0, exchange.bytesIn));
      });
    });
  }
}
