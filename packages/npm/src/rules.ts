import type { ClusterHost } from './host.js';
import type { Fault } from './types.js';

interface Rule {
  /** The last count from the core, which forgets its rules when the nodes stop. */
  hits: number;
  /** What `takeUnused` returns if the rule has no hits. Cleared by `remove` and `takeUnused`. */
  description: string | undefined;
}

/** The rules that fail, delay or drop the requests of one cluster. */
export class Rules {
  readonly #host: ClusterHost;
  readonly #byName = new Map<string, Rule>();

  constructor(host: ClusterHost) {
    this.#host = host;
  }

  /** Executes the action that creates the rule `name`. The result stays valid after the cluster has stopped. */
  add(name: string, action: string, description?: string): Fault {
    this.#host.act(action);
    const rule = { hits: 0, description };
    this.#byName.set(name, rule);
    const refreshHits = () => this.#refreshHits(name, rule);
    return {
      get hits() {
        refreshHits();
        return rule.hits;
      },
      remove: () => this.remove(name),
    };
  }

  remove(name: string): void {
    const rule = this.#byName.get(name);
    if (rule) rule.description = undefined;
    const isInCore = this.#host.ruleHits(name) !== undefined;
    if (isInCore) this.#host.act(`remove-rule name=${name}`);
  }

  /** Describes the rules that have no hits and were not removed. Each is returned only once. */
  takeUnused(): string[] {
    const unused = [];
    for (const [name, rule] of this.#byName) {
      this.#refreshHits(name, rule);
      if (rule.description && rule.hits === 0) unused.push(rule.description);
      rule.description = undefined;
    }
    return unused;
  }

  /** Must be called before the nodes are discarded. */
  saveFinalHits(): void {
    for (const [name, rule] of this.#byName) {
      this.#refreshHits(name, rule);
      if (!rule.description) this.#byName.delete(name);
    }
  }

  #refreshHits(name: string, rule: Rule): void {
    rule.hits = this.#host.ruleHits(name) ?? rule.hits;
  }
}
