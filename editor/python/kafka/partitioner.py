import random

from _shore.records import murmur2


class Partitioner:
    def partition(self, topic, key, serialized_key, value, serialized_value, cluster):
        raise NotImplementedError


class DefaultPartitioner(Partitioner):
    def partition(self, topic, key, serialized_key, value, serialized_value, cluster):
        partitions = sorted(cluster.partitions_for_topic(topic))
        if serialized_key is None:
            return random.choice(sorted(cluster.available_partitions_for_topic(topic)) or partitions)
        return partitions[(murmur2(serialized_key) & 0x7FFFFFFF) % len(partitions)]
