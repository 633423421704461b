// Write a Kafka Streams topology with `builder`, or paste a whole program.
