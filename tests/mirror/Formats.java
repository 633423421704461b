package org.apache.kafka.connect.mirror;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.HexFormat;
import java.util.TreeSet;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * Reads the output of crates/sim/examples/mirror_records.rs with Apache Kafka's classes. It is in their package, because
 * OffsetSyncStore has no public constructor.
 */
public class Formats {
    private static final TopicPartition PARTITION = new TopicPartition("orders", 0);

    public static void main(String[] arguments) {
        var decoded = new TreeSet<String>();
        int histories = 0;
        for (String line : new BufferedReader(new InputStreamReader(System.in)).lines().toList()) {
            String[] words = line.split(" ");
            if (words[0].equals("history")) {
                checkHistory(words);
                histories++;
            } else {
                decoded.add(decode(words[0], record(HexFormat.of().parseHex(words[1]), HexFormat.of().parseHex(words[2]))));
            }
        }
        decoded.forEach(System.out::println);
        System.out.println(histories + " histories");
    }

    private static String decode(String kind, ConsumerRecord<byte[], byte[]> record) {
        if (kind.equals("sync")) {
            var sync = OffsetSync.deserializeRecord(record);
            return "sync " + sync.topicPartition() + " " + sync.upstreamOffset() + " " + sync.downstreamOffset();
        }
        if (kind.equals("checkpoint")) {
            var checkpoint = Checkpoint.deserializeRecord(record);
            return "checkpoint " + checkpoint.consumerGroupId() + " " + checkpoint.topicPartition() + " "
                + checkpoint.upstreamOffset() + " " + checkpoint.downstreamOffset();
        }
        var heartbeat = Heartbeat.deserializeRecord(record);
        var year = java.time.Instant.ofEpochMilli(heartbeat.timestamp()).toString().substring(0, 4);
        return "heartbeat " + heartbeat.sourceClusterAlias() + " " + heartbeat.targetClusterAlias() + " " + year;
    }

    private static void checkHistory(String[] words) {
        var store = new OffsetSyncStore();
        store.readToEnd = true;
        for (int index = 1; index < words.length; index++) {
            String[] pair = words[index].split("[:=]");
            long first = Long.parseLong(pair[0]);
            long second = Long.parseLong(pair[1]);
            if (words[index].contains(":")) {
                var sync = new OffsetSync(PARTITION, first, second);
                store.handleRecord(record(sync.recordKey(), sync.recordValue()));
            } else if (store.translateDownstream("group", PARTITION, first).orElse(-1) != second) {
                throw new AssertionError(words[index] + " differs from Kafka's translation in " + String.join(" ", words));
            }
        }
    }

    private static ConsumerRecord<byte[], byte[]> record(byte[] key, byte[] value) {
        return new ConsumerRecord<>("internal", 0, 0, key, value);
    }
}
