/** Loads the unmodified registry client lazily, because it contains three large libraries. */
export function loadRegistryClient(): object {
  // Its HTTP library would use XMLHttpRequest, but only `fetch` leads to the cluster.
  const { configs } = require('mappersmith');
  configs.gateway = require('mappersmith/gateway/fetch').Fetch;
  return require('@kafkajs/confluent-schema-registry');
}
