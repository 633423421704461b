// A program's replies to the ticks of its cluster.
import type { ClusterHost } from '#npm/host.js';
import type { Entry } from './messages.js';
import { post } from './output.js';

/** The length of a reply without reports. */
const EMPTY_REPLY_BYTES = 1;

/**
 * A program can end right after it has received an acknowledgement. Its last entry terminates the worker, so that entry
 * waits until the cluster has all reports. Otherwise the page would show those records as failed.
 */
export class Replies {
  readonly #host: ClusterHost;
  /** The cluster accepts one reply at the start, and one for each tick. */
  #isExpected = true;
  #ending: { replies: Uint8Array[]; last: Entry } | undefined;

  constructor(host: ClusterHost) {
    this.#host = host;
  }

  get hasEnded(): boolean {
    return this.#ending !== undefined;
  }

  /** Notes that a tick has arrived. */
  expect(): void {
    this.#isExpected = true;
  }

  send(): void {
    if (this.#isExpected) {
      this.#isExpected = false;
      const reply = this.#ending ? this.#ending.replies.shift() : this.#takeReports();
      if (reply) postMessage(reply);
    }
    if (this.#ending?.replies.length === 0) post(this.#ending.last);
  }

  end(last: Entry): void {
    const replies = [];
    for (let reply = this.#takeReports(); reply.length > EMPTY_REPLY_BYTES; reply = this.#takeReports()) {
      replies.push(reply);
    }
    this.#ending = { replies, last };
    this.send();
  }

  #takeReports(): Uint8Array {
    return this.#host.use((cluster) => cluster.takeReports());
  }
}
