export default { test: { setupFiles: ['kafka-shore/register'], testTimeout: 60_000 } };
