export * from 'kafka-shore';
