package kafkashore;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Selects records of a topic. Reading them needs no consumer group, and uses up no fault rule. It is immutable. */
public final class RecordQuery {
    private final ShoreProcess process;
    private final String topic;
    /** Null selects all partitions. */
    private final Integer onlyPartition;
    private final boolean includesUncommitted;

    RecordQuery(ShoreProcess process, String topic, Integer onlyPartition, boolean includesUncommitted) {
        this.process = process;
        this.topic = topic;
        this.onlyPartition = onlyPartition;
        this.includesUncommitted = includesUncommitted;
    }

    /** The selected records, by partition and offset. */
    public List<StoredRecord> records() {
        return Wait.whileUnavailable("the records of " + topic, new Reader()::read);
    }

    /** Waits up to 30 seconds for at least {@code count} records, and returns all. The topic need not exist yet. */
    public List<StoredRecord> waitForRecords(int count) {
        return waitForRecords(count, Wait.DEFAULT_TIMEOUT);
    }

    public List<StoredRecord> waitForRecords(int count, Duration timeout) {
        var reader = new Reader();
        String goal = count + (count == 1 ? " record in " : " records in ") + topic;
        return Wait.until(goal, timeout, () -> {
            List<StoredRecord> records = reader.read();
            if (records.size() < count) {
                throw new Wait.NotYet("It has " + records.size() + ".");
            }
            return records;
        });
    }

    public RecordQuery partition(int partition) {
        return new RecordQuery(process, topic, partition, includesUncommitted);
    }

    /** Includes the records of open and aborted transactions. */
    public RecordQuery uncommitted() {
        return new RecordQuery(process, topic, onlyPartition, true);
    }

    /** Reads the topic again and again, but each record only once. */
    private final class Reader {
        private final Map<Integer, Long> nextOffsets = new HashMap<>();
        private final List<StoredRecord> records = new ArrayList<>();

        List<StoredRecord> read() {
            if (onlyPartition != null) {
                readPartition(onlyPartition);
                return List.copyOf(records);
            }
            long partitionCount = readPartition(0);
            for (int partition = 1; partition < partitionCount; partition++) {
                readPartition(partition);
            }
            // The sort is stable, so the offsets stay in order.
            records.sort(Comparator.comparingInt(StoredRecord::partition));
            return List.copyOf(records);
        }

        /** Returns the number of the topic's partitions. */
        private long readPartition(int partition) {
            String path = "/records/" + ShoreProcess.encodeSegment(topic) + "/" + partition;
            long end = Long.MAX_VALUE;
            while (true) {
                long from = nextOffsets.getOrDefault(partition, 0L);
                Json page = process.get(path + "?uncommitted=" + includesUncommitted + "&from=" + from);
                for (Json fields : page.get("records").items()) {
                    records.add(new StoredRecord(topic, partition, fields));
                }
                long next = page.get("next").number();
                nextOffsets.put(partition, next);
                // A fast producer keeps moving the end, so the loop stops at the lowest end that it has seen.
                end = Math.min(end, page.get("end").number());
                if (next >= end) {
                    return page.get("partitions").number();
                }
            }
        }
    }
}
