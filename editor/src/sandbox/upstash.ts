import * as upstash from '@upstash/kafka';

/** Upstash's client, with a clear error for an invalid URL, such as the placeholder in a copied snippet. */
class Kafka extends upstash.Kafka {
  constructor(config: ConstructorParameters<typeof upstash.Kafka>[0]) {
    if (!/^https?:\/\//i.test(config?.url)) {
      const advice = "Here every address leads to the cluster on the stage, so write url: 'https://shore'.";
      throw new TypeError(`@upstash/kafka needs a URL, but url is ${JSON.stringify(config?.url)}. ${advice}`);
    }
    super(config);
  }
}

export const upstashModule = { ...upstash, Kafka };
